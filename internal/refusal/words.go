package refusal

import (
	"strconv"
	"strings"
	"time"

	"lockd/api"
)

// Name quotes a name if a reader could not tell it from another.
func Name(name string) string {
	isHidden := func(r rune) bool { return !strconv.IsPrint(r) }
	if strings.TrimSpace(name) != name || strings.ContainsFunc(name, isHidden) {
		return strconv.Quote(name)
	}
	return name
}

// Span formats milliseconds for people.
func Span(ms int64) string {
	d := time.Duration(ms) * time.Millisecond
	switch {
	case d < time.Second:
		return d.String()
	case d < time.Minute:
		return d.Round(100 * time.Millisecond).String()
	}
	return d.Round(time.Second).String()
}

// By says which user did something, and from where. Each may be unknown.
func By(user, from string) string {
	if user == "" || from == "" {
		return user + from
	}
	return user + " from " + from
}

// Client says which program on which machine holds or waits.
func Client(c api.Client) string {
	text := c.Name + c.Host
	if c.Name != "" && c.Host != "" {
		text = c.Name + "@" + c.Host
	}
	if c.PID != 0 {
		text += " (pid " + strconv.FormatUint(uint64(c.PID), 10) + ")"
	}
	return text
}

// Reason returns the reason of a hold, and the failure after which it is kept.
func Reason(h *api.Hold) string {
	if !h.Kept || h.Failure == "" {
		return h.Reason
	}
	if kept := "kept after a failure: " + h.Failure; h.Reason != kept {
		return h.Reason + " (" + kept + ")"
	}
	return h.Reason
}
