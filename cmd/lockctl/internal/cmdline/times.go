package cmdline

import (
	"fmt"
	"strings"
	"time"

	"lockd/internal/duration"
)

// A direction says on which side of now a text such as "2h" or "Mon 08:00" lies.
type direction int

const (
	past   direction = -1
	future direction = 1
)

const oneDay = 24 * time.Hour

// A period is the first and the last millisecond that a text can mean. They differ for a whole day, and for a time
// that occurs twice because the clocks go back.
type period struct{ first, last time.Time }

// ParseTime reads a time as journalctl does (systemd.time(7)), by default in the zone of now. A duration counts back
// from now, and a weekday is the most recent one. It returns the first and the last millisecond that text can mean.
func ParseTime(text string, now time.Time) (first, last time.Time, err error) {
	if err := checkLocalZone(text, now); err != nil {
		return first, last, err
	}
	p, ok := parsePeriod(text, now, past)
	if !ok {
		return first, last, fmt.Errorf("%q: write a duration such as 2h or 7d, or a time such as yesterday, %s or %q",
			text, now.Format("15:04"), now.Format("2006-01-02 15:04"))
	}
	return p.first, p.last, nil
}

// ParseEnd is ParseTime for a time that must be after now. A duration counts forward, and a weekday or a time of day
// is the next one. It returns the last millisecond that text can mean.
func ParseEnd(text string, now time.Time) (time.Time, error) {
	if err := checkLocalZone(text, now); err != nil {
		return time.Time{}, err
	}
	p, ok := parsePeriod(text, now, future)
	if !ok {
		return time.Time{}, fmt.Errorf(`%q: write a time such as 18:00, "Mon 08:00" or %q`,
			text, now.Add(oneDay).Format("2006-01-02 15:04"))
	}
	if !p.last.After(now) {
		return time.Time{}, fmt.Errorf("%q is in the past: it is now %s", text, now.Format(time.DateTime+" MST"))
	}
	return p.last, nil
}

func parsePeriod(text string, now time.Time, toward direction) (period, bool) {
	text = strings.Join(strings.Fields(text), " ")
	if digits, isUnix := strings.CutPrefix(text, "@"); isUnix {
		sinceEpoch, err := time.ParseDuration(digits + "s")
		at := time.Unix(0, 0).Add(sinceEpoch)
		return period{at, at}, err == nil && isNumber(digits)
	}
	if offset, ok := parseRelative(text, toward); ok {
		at := now.Add(offset)
		return period{at, at}, true
	}
	return parseCalendar(text, now, toward)
}

// parseRelative returns how long after now a text such as "30min" or "2 hours ago" is.
func parseRelative(text string, toward direction) (time.Duration, bool) {
	if strings.EqualFold(text, "now") {
		return 0, true
	}
	switch {
	case strings.HasSuffix(text, " ago"):
		text, toward = strings.TrimSuffix(text, " ago"), past
	case strings.HasPrefix(text, "-"):
		text, toward = text[1:], past
	case strings.HasPrefix(text, "+"): // unlike journalctl, lockctl reads "--since +2h" as two hours ago
		text = text[1:]
	}
	span, ok := duration.ParseSum(text)
	return span * time.Duration(toward), ok
}
