package cmdline

import (
	"testing"
	"time"
)

func TestParseTime(t *testing.T) {
	now := time.Date(2026, 3, 10, 12, 0, 0, 0, time.FixedZone("east", 2*3600))
	for text, want := range map[string]string{
		"7d": "03 10:00 to 03 10:00", "-90m": "10 08:30 to 10 08:30", "2026-03-03": "02 22:00 to 03 21:59",
		"2026-03-03 14:05": "03 12:05 to 03 12:05", "2026-03-03T14:05:00Z": "03 14:05 to 03 14:05",
		"7": "refused", "": "refused", "tuesday": "refused", "2026-02-30": "refused",
	} {
		got := "refused"
		if first, last, err := ParseTime(text, now); err == nil {
			got = first.UTC().Format("02 15:04") + " to " + last.UTC().Format("02 15:04")
		}
		if got != want {
			t.Errorf("%q: %s, want %s", text, got, want)
		}
	}
}
