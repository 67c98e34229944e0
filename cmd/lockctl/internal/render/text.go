package render

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"lockd/api"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/internal/refusal"
)

// words are the sentences of the nodes, with local times.
var words = refusal.Style{Local: true}

// Span formats milliseconds for people.
func Span(ms int64) string { return refusal.Span(ms) }

// OptionalSpan is Span, or empty for nil.
func OptionalSpan(ms *int64) string {
	if ms == nil {
		return ""
	}
	return Span(*ms)
}

// Time is empty for the zero time.
func Time(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.Local().Format(time.DateTime)
}

// By says which user did something, and from where. Each may be unknown.
func By(user, from string) string { return refusal.By(user, from) }

// Client says which program on which machine holds or waits.
func Client(c api.Client) string { return refusal.Client(c) }

// OptionalClient is Client, or otherwise for nil.
func OptionalClient(c *api.Client, otherwise string) string {
	if c == nil {
		return otherwise
	}
	return Client(*c)
}

// Run names the holder in a table. Call RewordIfBlocked after a row whose hold may have ended.
func Run(run string) string { return cmp.Or(run, "(closed)") }

// Mode returns the mode of a hold, with its scope if it has one.
func Mode(h api.Hold) string {
	if h.Scope == "" {
		return string(h.Mode)
	}
	return string(h.Mode) + "/" + string(h.Scope)
}

// Limit is empty unless limit allows other holders.
func Limit(limit uint32) string {
	if limit <= 1 {
		return ""
	}
	return fmt.Sprint(limit)
}

// Slot is empty unless the hold has a limit that allows other holders.
func Slot(h api.Hold) string {
	if h.Slot == nil || h.Limit <= 1 {
		return ""
	}
	return fmt.Sprint(*h.Slot)
}

// Token is empty for zero.
func Token(token uint64) string {
	if token == 0 {
		return ""
	}
	return fmt.Sprint(token)
}

// Behind names the runs and the freezes for which a request waits. It is empty if there are none.
func Behind(b api.Blockers) string {
	runs := b.BlockedBy
	for _, ref := range b.FrozenBy {
		runs = append(slices.Clip(runs), "(freeze of "+ref+")")
	}
	if b.Hidden {
		runs = append(slices.Clip(runs), "(hidden)")
	}
	if len(runs) == 0 {
		return ""
	}
	text := "behind " + strings.Join(runs, " ")
	if b.MoreBlockers {
		text += " ..."
	}
	return text
}

// WaitsBehind is Behind for the request w, which may be a duplicate.
func WaitsBehind(w api.Wait) string {
	if w.SameRun {
		return "behind the same run elsewhere"
	}
	return Behind(w.Blockers)
}

// Hold says in one line who holds, since when, where and why.
func Hold(h api.Hold) string { return words.Hold(&h) }

// Reason returns the reason of a hold, and the failure after which it is kept.
func Reason(h api.Hold) string { return refusal.Reason(&h) }

// Conflict says who holds a name that was refused.
func Conflict(name string, holders []api.Hold) string { return words.Conflict(name, holders) }

// TreeAbove returns the subject of a sentence about the tree that covers ref.
func TreeAbove(ref, tree string) string { return refusal.TreeAbove(ref, tree) }

// Wanted names what a request asks for. count is its --any, or zero.
func Wanted(names []string, count uint32, separator string) string {
	if count == 0 {
		return strings.Join(names, separator)
	}
	return fmt.Sprintf("any %d of %s", count, strings.Join(names, separator))
}

// Requested is Wanted for a waiting request.
func Requested(r *api.RunRequest, separator string) string {
	if r.Where != nil {
		return strings.Join(append([]string{fmt.Sprintf("any %d below %s", r.Any, r.Refs[0].Ref)}, r.Where...), " ")
	}
	return Wanted(locks.Requested(r), r.Any, separator)
}

// Labels returns the pairs in order, as words for a shell.
func Labels(labels api.Labels) string {
	pair := func(key string) string { return key + "=" + Pasteable(labels[key]) }
	return JoinFunc(slices.Sorted(maps.Keys(labels)), " ", pair)
}

// Pool describes the pool of a waiting request, if it has one.
func Pool(w api.Wait) string {
	text := fmt.Sprintf("%d of %d", w.Any, w.PoolSize)
	if w.Any == 0 {
		return ""
	} else if w.Where != nil {
		text = strings.Join(append([]string{fmt.Sprint("any ", w.Any)}, w.Where...), " ")
	}
	if w.Parked {
		text += ", parked"
	}
	return text
}

// Parked explains why a request for count references of a pool is parked.
func Parked(count uint32) string {
	return fmt.Sprintf("parked: fewer than %d of them are in service, so others may take the free ones", count)
}

// Joined is strings.Join for values of any type.
func Joined[T any](values []T, separator string) string {
	return JoinFunc(values, separator, func(v T) string { return fmt.Sprint(v) })
}

// JoinFunc joins the text of each value.
func JoinFunc[T any](values []T, separator string, text func(T) string) string {
	words := make([]string, len(values))
	for i, v := range values {
		words[i] = text(v)
	}
	return strings.Join(words, separator)
}

// MaxShown bounds the items of a list in a message.
const MaxShown = 20

// Shown returns the part of a list that is shown to a person.
func Shown[T any](list []T) []T { return list[:min(len(list), MaxShown)] }
