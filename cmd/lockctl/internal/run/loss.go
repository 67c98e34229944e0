package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/render"
	"lockd/internal/joblease"
)

// errOverdue says why the supervisor has killed CMD although the lease still lasts.
var errOverdue = errors.New("lockctl was paused or got no processor time for most of --ttl, " +
	"so its supervisor process had to treat the lock as lost. Choose a longer --ttl")

// lost says that the lock was lost and what happened to CMD.
func (x *execution) lost(killed bool) error {
	cause := x.guard.Err()
	x.status.lost(cause)
	signal := x.StopSignal
	if killed {
		signal = unix.SIGKILL
	}
	end := ""
	switch margin := int64(*x.status.MarginMS); {
	case !errors.Is(cause, client.ErrLeaseExpired):
	case margin > 0:
		end = "It ended " + render.Span(margin) + " before another run could get the lock"
	default:
		end = "That was late: another run may have held the lock for " + render.Span(-margin)
	}
	x.sayLoss(fmt.Sprintf("%s was ended by %s because the lock was lost", x.Command[0], unix.SignalName(signal)),
		cause, end)
	return exit.Silent(exit.Lost)
}

// sayLoss says what has happened and why. more is another sentence, or empty.
func (x *execution) sayLoss(what string, cause error, more string) {
	because, remedy := x.whyLost(cause)
	if more != "" {
		because += ". " + more
	}
	x.Out.Say("%s: %s%s", what, because, remedy)
}

// whyLost explains an error that wraps client.ErrLost. remedy is empty, or begins a new line.
func (x *execution) whyLost(cause error) (because, remedy string) {
	remedy = "\nTo survive a longer %s, choose a --ttl above " + ttlText(x.TTL)
	switch {
	case errors.Is(cause, joblease.ErrPaused): // the cluster may have noticed first, and ended the session
		return "this process was paused or got no processor time, and could not renew it", fmt.Sprintf(remedy, "pause")
	case errors.Is(cause, client.ErrTaken):
		return x.whyTaken(), ""
	case errors.Is(cause, client.ErrSessionEnded):
		return "the cluster has ended the session", ""
	case !errors.Is(cause, client.ErrLeaseExpired):
		return render.ErrorText(cause), ""
	case x.warnings.isRefusedSince(time.Now().Add(-x.TTL)):
		return "the cluster refused to renew it within --ttl " + ttlText(x.TTL), ""
	}
	silence := (x.TTL - x.margin()).Round(100 * time.Millisecond)
	if x.usesOnlySocket() {
		return fmt.Sprintf("%s did not renew it for %v", x.peer(), silence), x.routeHint()
	}
	return fmt.Sprintf("the cluster did not respond for %v", silence), x.routeHint() + fmt.Sprintf(remedy, "outage")
}

// usesOnlySocket reports whether the job depends on one node. Over a Unix socket, it learns no other.
func (x *execution) usesOnlySocket() bool {
	addrs := x.cluster.Addrs()
	return len(addrs) == 1 && strings.HasPrefix(addrs[0], "unix:")
}

// peer names what the job talks to, for a message about its silence.
func (x *execution) peer() string {
	if x.usesOnlySocket() {
		return "the node at " + x.cluster.Addrs()[0]
	}
	return "the cluster"
}

// routeHint names, on a new line, what may have failed although the cluster works. It may be empty.
func (x *execution) routeHint() string {
	if x.usesOnlySocket() {
		return "\nThis job uses only this node, which may be down or cut off while the cluster works. " +
			"To let it use all nodes, give it credentials (lockctl user add) in LOCKD_CREDENTIALS"
	}
	return advice.ProxyHint(x.cluster.Addrs())
}

// whyTaken asks the cluster who has taken the lock away. Do not call it while CMD has yet to be stopped.
func (x *execution) whyTaken() string {
	names, tokens := x.grants()
	return cmp.Or(advice.WhyTaken(context.Background(), x.cluster, x.Kind, names, tokens),
		"the hold was released, broken or moved")
}

// ttlText returns ttl as users write it.
func ttlText(ttl time.Duration) string {
	return strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(ttl.String())
}
