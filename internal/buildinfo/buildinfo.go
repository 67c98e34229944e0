package buildinfo

import (
	"fmt"
	"runtime/debug"
	"time"
)

// Version is the version of this source. It ends in "-dev" between releases. "make version" reads this
// line, and version_test.go compares the files that repeat it.
const Version = "0.11.0-dev"

// Describe returns number with the commit that Go has recorded in the program, and the date of
// that commit: "0.1.0 (commit 1a2b3c4d5e6f, 2026-12-24)". A build outside a clone has only number.
func Describe(number string) string {
	settings := buildSettings()
	if settings["vcs.revision"] == "" {
		return number
	}
	changes := ""
	if settings["vcs.modified"] == "true" {
		changes = " with changes"
	}
	return fmt.Sprintf("%s (commit %.12s%s, %.10s)", number, settings["vcs.revision"], changes, settings["vcs.time"])
}

// CommitTime returns the time of that commit. It is zero for a build outside a clone.
func CommitTime() time.Time {
	at, _ := time.Parse(time.RFC3339, buildSettings()["vcs.time"])
	return at
}

func buildSettings() map[string]string {
	settings := make(map[string]string)
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			settings[s.Key] = s.Value
		}
	}
	return settings
}
