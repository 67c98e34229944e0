package cmdline

import (
	"fmt"
	"time"
)

var timeLayouts = []string{time.RFC3339, time.DateTime, "2006-01-02 15:04", "2006-01-02T15:04:05", "2006-01-02T15:04"}

// ParseTime reads a duration before now, a time, or a date, in the zone of now. It returns the first and the last
// millisecond of what the text names. They differ only for a date.
func ParseTime(text string, now time.Time) (first, last time.Time, err error) {
	// A bare number could be seconds, days, a year or a Unix time.
	if d, err := time.ParseDuration(usualDuration(text)); err == nil && !isNumber(text) {
		at := now.Add(-d.Abs())
		return at, at, nil
	}
	if day, err := time.ParseInLocation(time.DateOnly, text, now.Location()); err == nil {
		return day, day.AddDate(0, 0, 1).Add(-time.Millisecond), nil
	}
	for _, layout := range timeLayouts {
		if at, err := time.ParseInLocation(layout, text, now.Location()); err == nil {
			return at, at, nil
		}
	}
	return first, last, fmt.Errorf("%q: write a duration such as 2h or 7d, or a time such as %s or %q",
		text, now.Format(time.DateOnly), now.Format("2006-01-02 15:04"))
}
