package duration

import (
	"testing"
	"time"
)

func TestUnitsMayBeSpelledOutIfTheirLengthIsFixed(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"30min": 30 * time.Minute, "1h30m": 90 * time.Minute, "1 day 2 hours": 26 * time.Hour, "-5s": -5 * time.Second,
	} {
		if got, ok := Parse(text); !ok || got != want {
			t.Errorf("%q: %v, %v, want %v", text, got, ok, want)
		}
	}
	for _, text := range []string{"", "30", "min", "1y", "2 months", "1M", "1h30", "5 mins ago", "99999w"} {
		if got, ok := Parse(text); ok {
			t.Errorf("%q: read as %v", text, got)
		}
	}
}
