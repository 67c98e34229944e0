package duration

import (
	"strconv"
	"strings"
	"time"
)

const (
	day = 24 * time.Hour
	// Max stands for every longer sum, so that two durations can be added.
	Max = 100 * 365 * day
)

// Parse reads what time.ParseDuration or ParseSum does, except months and years, whose length varies.
func Parse(text string) (time.Duration, bool) {
	if d, err := time.ParseDuration(text); err == nil {
		return d, true
	}
	d, ok := sumOf(text, exactUnit)
	return d, ok && d < Max
}

// ParseSum reads a sum such as "30min", "1h30m" or "1 day 2 hours". Each part needs a unit, because a bare number
// could be seconds, days, a year or a Unix time.
func ParseSum(text string) (time.Duration, bool) { return sumOf(text, anyUnit) }

// sumOf needs a unitOf that returns 0 for an unknown name.
func sumOf(text string, unitOf func(name string) time.Duration) (time.Duration, bool) {
	const digits = "0123456789."
	var sum float64
	for rest := text; rest != ""; {
		rest = strings.TrimPrefix(rest, " ")
		after := strings.TrimLeft(rest, digits)
		count, err := strconv.ParseFloat(rest[:len(rest)-len(after)], 64)
		name := strings.TrimPrefix(after, " ")
		if rest = ""; strings.ContainsAny(name, digits+" ") {
			end := strings.IndexAny(name, digits+" ")
			name, rest = name[:end], name[end:]
		}
		unit := unitOf(name)
		if err != nil || unit == 0 {
			return 0, false
		}
		sum += count * float64(unit)
	}
	return time.Duration(min(sum, float64(Max))), text != ""
}

// anyUnit gives months and years their average length, as systemd does.
func anyUnit(name string) time.Duration {
	const year = 365*day + 6*time.Hour
	switch strings.ToLower(name) {
	case "month", "months":
		return year / 12
	case "y", "year", "years":
		return year
	}
	return exactUnit(name)
}

func exactUnit(name string) time.Duration {
	if name == "M" {
		return 0 // systemd reads months, but many people mean minutes
	}
	switch strings.ToLower(name) {
	case "ns":
		return time.Nanosecond
	case "us", "µs", "μs", "usec":
		return time.Microsecond
	case "ms", "msec":
		return time.Millisecond
	case "s", "sec", "secs", "second", "seconds":
		return time.Second
	case "m", "min", "mins", "minute", "minutes":
		return time.Minute
	case "h", "hr", "hrs", "hour", "hours":
		return time.Hour
	case "d", "day", "days":
		return day
	case "w", "week", "weeks":
		return 7 * day
	}
	return 0
}
