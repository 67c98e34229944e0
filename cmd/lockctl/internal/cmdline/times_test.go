package cmdline

import (
	"strings"
	"testing"
	"time"
)

func localTime(t *testing.T, zoneName, text string) time.Time {
	t.Helper()
	zone, err := time.LoadLocation(zoneName)
	if err != nil {
		t.Fatal(err)
	}
	at, err := time.ParseInLocation("2006-01-02 15:04", text, zone)
	if err != nil {
		t.Fatal(err)
	}
	return at
}

func TestParseTime(t *testing.T) {
	now := localTime(t, "Europe/Helsinki", "2026-03-10 12:00") // a Tuesday, 10:00 UTC
	for wantInUTC, texts := range map[string][]string{
		"03-10 10:00": {"now", "0s", "@1773136800", "Tue 12:00"},
		"03-03 10:00": {"7d", "1w", "1 week ago", "7 days"},
		"02-07 23:30": {"1 month ago"},
		"03-10 09:30": {"30min", "30 min", "-30min", " 30  Minutes ago", "1800sec"},
		"03-10 08:30": {"-90m", "+90m", "1.5h", "1h30m", "1h 30min ago", "1 hour 30 minutes ago"},
		"03-10 00:13": {"02:13", "2:13", "02:13:20", "today 02:13", "00:13 UTC", "00:13utc"},
		"03-10 16:00": {"18:00"},
		"03-09 06:00": {"Mon 08:00", "monday 8:00", "yesterday 08:00"},
		"03-03 12:05": {
			"2026-03-03 14:05", "2026-03-03T14:05", "2026-03-03 14:05:00.123", "2026-03-03T12:05:00Z", "Tue 14:05",
			"2026-03-03T13:05:00+01:00", "2026-03-03T07:05:00-0500", "2026-03-03 12:05 UTC", "Mar 03 14:05:00",
			"Tue 2026-03-03 14:05:00 EET", "2026-03-03 15:05 EEST", "2026-03-03 21:05 Asia/Tokyo",
		},
		"03-08 22:00 to 03-09 21:59": {"yesterday", "Yesterday", "2026-03-09", "2026-3-9", "Mon", "Mar 9"},
		"03-09 22:00 to 03-10 21:59": {"today", "tuesday"},
		"03-11 00:00 to 03-11 23:59": {"tomorrow UTC", "2026-03-11 UTC"},
		"03-28 22:00 to 03-29 20:59": {"2026-03-29"},
		"10-25 00:30 to 10-25 01:30": {"2026-10-25 03:30"},
		"refused": {
			"", " ", "7", "-", "ago", "UTC", "@", "@5m", "5M", "1h30", "1..5h", "-2h ago", "25:00", "8:00 pm", "8am",
			"2026-02-30", "Feb 30", "03/04/2026", "Mon 2026-03-03", "08:00 EST", "08:00 Mars/Base", "someday 08:00",
		},
	} {
		for _, text := range texts {
			first, last, err := ParseTime(text, now)
			got := first.UTC().Format("01-02 15:04")
			if err != nil {
				got = "refused"
			} else if !last.Equal(first) {
				got += " to " + last.UTC().Format("01-02 15:04")
			}
			if got != wantInUTC {
				t.Errorf("%q: %s, want %s", text, got, wantInUTC)
			}
		}
	}
}

func TestParseEnd(t *testing.T) {
	const berlin, newYork, friday = "Europe/Berlin", "America/New_York", "2026-03-20 16:00"
	for _, c := range []struct{ zone, now, text, want string }{
		{berlin, friday, "Mon 08:00", "in 64h0m"},
		{berlin, "2026-03-27 16:00", "Mon 08:00", "in 63h0m"},
		{berlin, "2026-10-23 16:00", "Mon 08:00", "in 65h0m"},
		{newYork, "2026-03-06 16:00", "Mon 08:00", "in 63h0m"},
		{newYork, "2026-10-30 16:00", "Mon 08:00", "in 65h0m"},
		{"UTC", "2026-03-27 15:00", "Mon 08:00 Europe/Berlin", "in 63h0m"},
		// The clocks skip these times.
		{berlin, "2026-03-29 00:00", "02:30", "in 2h30m"},
		{newYork, "2026-03-08 00:00", "02:30", "in 2h30m"},
		{"America/Santiago", "2026-09-05 12:00", "today", "in 11h59m"},
		// They show these twice.
		{berlin, "2026-10-25 00:00", "02:30", "in 3h30m"},
		{newYork, "2026-11-01 00:00", "01:30", "in 2h30m"},

		{berlin, friday, "18:00", "in 2h0m"},
		{berlin, friday, "08:00", "in 16h0m"},
		{berlin, friday, "Fri 17:00", "in 1h0m"},
		{berlin, friday, "Fri 16:00", "in 168h0m"},
		{berlin, friday, "tomorrow", "in 31h59m"},
		{berlin, friday, "30min", "in 30m"},
		{berlin, friday, "+2h", "in 2h0m"},
		{berlin, "2026-12-31 08:00", "Jan 2 08:00", "in 48h0m"},
		{berlin, friday, "Mar 20 09:00", "in the past"},
		{berlin, "2027-01-01 08:00", "Dec 30", "in the past"},
		{berlin, "2026-12-31 08:00", "Dec 1", "in the past"},
		{"UTC", friday, "Jan 2 16:00", "in 6912h0m"},
		{berlin, friday, "now", "in the past"},
		{berlin, friday, "-2h", "in the past"},
		{berlin, friday, "2 hours ago", "in the past"},
		{berlin, friday, "today 08:00", "in the past"},
		{berlin, friday, "2026-03-19", "in the past"},
		{berlin, friday, "", "write a time"},
	} {
		now := localTime(t, c.zone, c.now)
		end, err := ParseEnd(c.text, now)
		got := "in " + end.Sub(now).String()
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%q at %v: %s, want %s", c.text, now, got, c.want)
		}
	}
}
