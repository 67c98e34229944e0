package advice

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"lockd/api"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// SayReplacedFreeze says what got has taken from old, which may be nil. A repeat or an extension takes nothing.
func SayReplacedFreeze(out *render.Printer, old *api.Freeze, got *api.FreezeAnswer) {
	if !got.Replaced {
		return
	}
	f := got.Freeze
	if old == nil {
		if f.FrozenMS > time.Minute.Milliseconds() { // otherwise a retry, or the same cron line on another machine
			out.Say("warning: this replaced the freeze %s, whose expiry and reason lockctl could not read", f.ID)
		}
		return
	}
	was := fmt.Sprintf("the freeze %s, which had %s (%s: %s)",
		f.ID, endText(old.EndsAt), render.By(old.User, old.Client.Host), old.Reason)
	switch {
	case isShortened(old.EndsAt, f.EndsAt):
		out.Say("warning: this replaced %s. It now ends earlier, at %s. To keep both, give each its own --id",
			was, render.Time(f.EndsAt))
	case old.Reason != f.Reason, old.EndsAt.IsZero() != f.EndsAt.IsZero():
		out.Say("this replaced %s. It now has %s", was, endText(f.EndsAt))
	}
}

// SayReplacedHold is SayReplacedFreeze for "hold --extend". An empty reason keeps the old one.
func SayReplacedHold(out *render.Printer, old api.Hold, got api.LockGrant, reason string) {
	if locks.HasEnded(old) || old.Session != "" {
		return
	}
	if isShortened(old.EndsAt, got.EndsAt) || old.EndsAt.IsZero() != got.EndsAt.IsZero() {
		out.Say("the hold on %s had %s, and now has %s", render.Name(got.Ref), endText(old.EndsAt), endText(got.EndsAt))
	}
	if reason != "" && old.Reason != "" && reason != old.Reason {
		out.Say("this replaced the reason of the hold on %s: %s", render.Name(got.Ref), old.Reason)
	}
}

// isShortened compares two ends, of which zero means never. Machines that ask for the same end differ a little.
func isShortened(old, end time.Time) bool {
	if end.IsZero() {
		return false
	}
	slack := min(time.Minute, time.Until(end).Abs()/10)
	return old.IsZero() || old.Sub(end) > slack
}

func endText(end time.Time) string {
	if end.IsZero() {
		return "no expiry"
	}
	return "an expiry at " + render.Time(end)
}

// SayLostRules lists the rules of old that are not among those typed.
func SayLostRules(out *render.Printer, old *api.User, typed []string) {
	lost := slices.DeleteFunc(slices.Clone(old.Allow), func(stored string) bool {
		return slices.ContainsFunc(typed, func(rule string) bool { return SameRules([]string{stored}, []string{rule}) })
	})
	if len(lost) > 0 {
		out.Say("this removed these rules of %s: %s", old.Name, strings.Join(lost, "; "))
	}
}
