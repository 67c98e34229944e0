package cmdline

import (
	"slices"
	"strings"
	"time"

	"lockd/cmd/lockctl/internal/lazyregexp"
)

// This file reads "[DAY] [TIME OF DAY] [ZONE]". It calculates with dates in UTC, where each day has 24 hours, and
// applies the zone last.

// aroundClock splits a text into what precedes its time of day, that time, and what follows.
var aroundClock = lazyregexp.New(`^(?:(.+?)[ T])?(\d\d?:\d\d(?::[\d.,]+)?) ?(.*)$`)

// daysFromToday holds the days that have a word of their own.
var daysFromToday = map[string]int{"yesterday": -1, "today": 0, "tomorrow": 1}

// recurringDays are the layouts of a day that recurs within a year.
var recurringDays = []string{"Mon", "Monday", "Jan 2", "Jan 02"}

// mostDaysAhead keeps a date of the past month from meaning next year.
const mostDaysAhead = 365 - 31

func parseCalendar(text string, now time.Time, toward direction) (period, bool) {
	day, clock, zoneName := splitCalendar(text, now)
	zone := parseZone(zoneName, now)
	timeOfDay, isClock := parseLayouts(clock, "15:04", time.TimeOnly)
	hasBadClock := clock != "" && !isClock
	if text == "" || zone == nil || hasBadClock {
		return period{}, false
	}
	on := func(date time.Time) period {
		if clock == "" {
			return wholeDay(date, zone)
		}
		return inZone(date.Add(timeOfDay.Sub(dateOf(timeOfDay))), zone)
	}
	today := dateOf(now.In(zone))
	if day == "" && toward == past { // "--since 09:00 --until 18:00" must work at noon
		return on(today), true
	}
	if date, ok := parseDate(day, today); ok {
		return on(date), true
	}
	for days := range 367 {
		date := today.AddDate(0, 0, days*int(toward))
		if isRecurrence(date, day) && on(date).reaches(toward, now) {
			if toward == future && days > mostDaysAhead {
				date = date.AddDate(-1, 0, 0)
			}
			return on(date), true
		}
	}
	return period{}, false
}

// splitCalendar returns "" for each part that text lacks.
func splitCalendar(text string, now time.Time) (day, clock, zone string) {
	if parts := aroundClock().FindStringSubmatch(text); parts != nil {
		return parts[1], parts[2], parts[3]
	}
	if at := strings.LastIndex(text, " "); at >= 0 && parseZone(text[at+1:], now) != nil {
		return text[:at], "", text[at+1:]
	}
	return text, "", ""
}

// parseZone returns nil for an unknown name. Abbreviations are ambiguous, so it knows only those of now's zone.
func parseZone(name string, now time.Time) *time.Location {
	switch strings.ToUpper(name) {
	case "":
		return now.Location()
	case "UTC", "GMT", "Z":
		return time.UTC
	}
	if at, ok := parseLayouts(name, "-07:00", "-0700", "-07"); ok {
		return time.FixedZone(at.Zone())
	}
	for months := range 12 {
		if abbreviation, offset := now.AddDate(0, months, 0).Zone(); name == abbreviation {
			return time.FixedZone(name, offset)
		}
	}
	if zone, err := time.LoadLocation(name); err == nil && strings.Contains(name, "/") {
		return zone
	}
	return nil
}

// parseDate reads a day that occurs only once. A weekday before a date must be the right one.
func parseDate(day string, today time.Time) (time.Time, bool) {
	if days, ok := daysFromToday[strings.ToLower(day)]; ok {
		return today.AddDate(0, 0, days), true
	}
	if date, ok := parseLayouts(day, "Mon 2006-1-2", "Monday 2006-1-2"); ok {
		return date, strings.EqualFold(day[:3], date.Format("Mon"))
	}
	return parseLayouts(day, "2006-1-2")
}

func parseLayouts(text string, layouts ...string) (time.Time, bool) {
	for _, layout := range layouts {
		if at, err := time.Parse(layout, text); err == nil {
			return at, true
		}
	}
	return time.Time{}, false
}

// isRecurrence reports whether date matches a day such as "Mon". Every date matches "".
func isRecurrence(date time.Time, day string) bool {
	matches := func(layout string) bool { return strings.EqualFold(day, date.Format(layout)) }
	return day == "" || slices.ContainsFunc(recurringDays, matches)
}

// reaches reports whether a part of p lies on that side of now.
func (p period) reaches(side direction, now time.Time) bool {
	if side == future {
		return p.last.After(now)
	}
	return !p.first.After(now)
}

func dateOf(t time.Time) time.Time {
	return time.Date(t.Year(), t.Month(), t.Day(), 0, 0, 0, 0, time.UTC)
}

func wholeDay(date time.Time, zone *time.Location) period {
	nextDay := inZone(date.Add(oneDay), zone).first
	return period{inZone(date, zone).first, nextDay.Add(-time.Millisecond)}
}

// inZone returns when the clocks of zone show wall. If they skip it, it counts as if they had not changed yet, so
// 02:30 becomes 03:30. time.Date leaves both changes of the clocks undefined, and could end a freeze an hour early.
func inZone(wall time.Time, zone *time.Location) period {
	offsetAt := func(t time.Time) time.Duration {
		_, seconds := t.In(zone).Zone()
		return time.Duration(seconds) * time.Second
	}
	oldOffset, newOffset := offsetAt(wall.Add(-oneDay)), offsetAt(wall.Add(oneDay))
	byOld, byNew := wall.Add(-oldOffset).In(zone), wall.Add(-newOffset).In(zone)
	switch {
	case offsetAt(byNew) != newOffset:
		return period{byOld, byOld}
	case offsetAt(byOld) != oldOffset:
		return period{byNew, byNew}
	}
	return period{byOld, byNew}
}
