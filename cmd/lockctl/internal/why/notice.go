package why

import (
	"context"
	"fmt"
	"sync"
	"time"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
	"lockd/internal/chans"
)

const (
	// firstNotice is how long a command waits before it says for whom.
	firstNotice = 100 * time.Millisecond
	// noticeInterval is how often it then looks whether that has changed.
	noticeInterval = 3 * time.Second
)

// Notify passes the text of notice to say, and again whenever the situation has changed, until stop is
// called. The situation is the same as long as only time has passed. An empty text is not passed on.
func Notify(ctx context.Context, say func(string, ...any), notice func(context.Context) (text, situation string),
) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var done sync.WaitGroup
	done.Go(func() {
		last := ""
		for pause := firstNotice; chans.Sleep(ctx, pause); pause = noticeInterval {
			reading, cancel := context.WithTimeout(ctx, noticeInterval)
			text, situation := notice(reading)
			if cancel(); ctx.Err() == nil && text != "" && situation != last {
				last = situation
				say("%s", text)
			}
		}
	})
	return func() {
		cancel()
		done.Wait()
	}
}

// QueueNotice is the notice of the request r of run, which waits for names. note continues its first line, or is empty.
func QueueNotice(ctx context.Context, cluster *client.Client, run *api.RunState, r *api.RunRequest, names, note string,
) (text, situation string) {
	if r != run.Request {
		return duplicateNotice(ctx, cluster, run, r, names, note)
	}
	lines, situation := obstacles(ctx, cluster, r)
	if r.Position > 1 && wentAhead(r.Attributes, r.PromotedBy, r.Reason) == "" {
		n := &locks.Entry{Kind: kindOf(r), Name: locks.Requested(r)[0]}
		lines += advice.Indented(advice.InTheWay{Name: n, Behind: api.Wait{Request: r.Request}}.Lines())
	}
	return fmt.Sprintf("waiting for %s, place %d in the queue%s%s", names, r.Position, note, lines),
		fmt.Sprint(r.Position, " ", situation)
}

// HoldNotice is the notice of a "hold" that waits as run. A person who wants to stop work must learn how much
// of it is going to run before the hold.
func HoldNotice(ctx context.Context, cluster *client.Client, run string) (text, situation string) {
	own, err := cluster.RunGet(ctx, run, client.Most(render.MaxShown))
	if err != nil {
		return "", ""
	}
	r := locks.RequestIn(ctx, cluster, own, "")
	if r == nil {
		return "", ""
	}
	names := render.Name(render.Requested(r, ", "))
	if r != own.Request {
		return duplicateNotice(ctx, cluster, own, r, names, "")
	}
	text = "waiting for " + names
	count, isPart := countAhead(ctx, cluster, r)
	if count > 0 && wentAhead(r.Attributes, r.PromotedBy, r.Reason) == "" {
		behind := fmt.Sprintf("%d waiting requests, which run", count)
		if count == 1 {
			behind = "1 waiting request, which runs"
		}
		if isPart {
			behind = "at least " + behind
		}
		text += ", behind " + behind + " before this hold. To go ahead, start it again with --first"
	}
	lines, situation := obstacles(ctx, cluster, r)
	return text + lines, fmt.Sprint(count, " ", situation)
}

// countAhead counts the ordinary requests that came before r and are in its way. isPart says that it
// has not seen all.
func countAhead(ctx context.Context, cluster *client.Client, r *api.RunRequest) (count int, isPart bool) {
	ahead := make(map[uint64]bool)
	for _, want := range r.Refs {
		add := func(waiters ...api.Wait) {
			for _, w := range waiters {
				competes := want.Mode != api.Shared || w.Mode != api.Shared || max(w.Limit, r.Limit) > 1
				if competes && w.Request < r.Request && !w.Parked && !w.SameRun {
					ahead[w.Request] = true
				}
			}
		}
		if list, err := cluster.ResourceList(ctx, want.Ref, r.Where, client.Most(1)); err == nil {
			for _, w := range list.Waiters {
				add(w.Wait)
			}
			isPart = isPart || list.WaiterCount > len(list.Waiters)
		}
		state, err := cluster.LockGet(ctx, want.Ref, client.Most(api.MaxListed))
		if err != nil {
			return max(len(ahead), int(r.Position)-1), true
		}
		add(state.Waiters...)
		for _, w := range state.WaitingAbove {
			add(w.Wait)
		}
		if isPart = isPart || state.Next != ""; want.Scope == api.Tree {
			isPart = !addWaitersBelow(ctx, cluster, want.Ref, add) || isPart
		}
	}
	return max(len(ahead), int(r.Position)-1), isPart // Position includes later requests that went ahead
}

// addWaitersBelow calls add for the requests below a reference, and reports whether those are all.
func addWaitersBelow(ctx context.Context, cluster *client.Client, ref string, add func(...api.Wait)) bool {
	list, err := cluster.LockList(ctx, client.Page{Prefix: ref + "/", Limit: api.MaxListed})
	if err != nil {
		return false
	}
	isAll := list.Next == ""
	for _, l := range list.Locks {
		add(l.Waiters...)
		isAll = isAll && len(l.Waiters) == l.WaiterCount
	}
	return isAll
}

// wentAhead says why a request stands before the ordinary ones, or returns "".
func wentAhead(a api.Attributes, promotedBy *api.BrokenBy, reason string) string {
	switch {
	case a.Through != "":
		return "goes through " + render.JoinFunc(a.AllThrough(), ", ", render.Name) + ": " + reason
	case a.First:
		return "went first: " + reason
	case promotedBy == nil:
		return ""
	}
	from := render.OptionalClient(promotedBy.Client, promotedBy.Address)
	return "was promoted by " + render.By(promotedBy.User, from) + ": " + promotedBy.Reason
}
