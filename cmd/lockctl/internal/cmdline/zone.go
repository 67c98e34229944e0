package cmdline

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"time"
	_ "time/tzdata" // containers often lack the zones
)

// utcNames are the values of TZ that mean UTC, and that package time does not load.
var utcNames = []string{"", "UTC", "UTC0", "UTC+0", "UTC-0"}

// checkLocalZone returns an error if text depends on the zone of now, and that zone is UTC only because TZ cannot be
// loaded. Package time does not report that.
func checkLocalZone(text string, now time.Time) error {
	tz := os.Getenv("TZ")
	isFallback := now.Location() == time.Local && time.Local.String() == "UTC"
	if !isFallback || slices.Contains(utcNames, strings.TrimPrefix(tz, ":")) {
		return nil
	}
	text = strings.Join(strings.Fields(text), " ")
	_, isRelative := parseRelative(text, past)
	_, _, zone := splitCalendar(text, now)
	hasZone := zone != "" && parseZone(zone, now) != nil
	if isRelative || hasZone || strings.HasPrefix(text, "@") {
		return nil
	}
	return fmt.Errorf("%q: TZ=%q is not a known time zone. Set TZ to a name such as Europe/Berlin, "+
		"or write a zone after the time", text, tz)
}
