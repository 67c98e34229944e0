package interop

import (
	"regexp"
	"testing"
)

// What testscript logs for three lines that fail.
const (
	otherMessage = "> exits 1 lockctl a\n[stderr]\nnew words\n> stderr old\nFAIL: a.txtar:2: no match for `old`\n"
	noMessage    = "> exec lockctl b\n> stderr warning\nFAIL: a.txtar:4: no match for `warning`\n"
	otherCode    = "> exits 75 lockctl c\n[stderr]\ntoo old\nFAIL: a.txtar:5: exit code 64, not 75\n"
)

func TestOnlyAListedDifferenceOrARewordedMessageIsAllowed(t *testing.T) {
	for _, c := range []struct {
		about, output string
		isOld         bool
		// pattern is that of the only entry.
		pattern         string
		coversRest      bool
		unlisted, stale int
	}{
		{about: "a release's message", output: otherMessage, isOld: true, pattern: "none", stale: 1},
		{about: "today's message", output: otherMessage, pattern: "none", unlisted: 1, stale: 1},
		{about: "no message", output: otherMessage + noMessage, isOld: true, pattern: "none", unlisted: 1, stale: 1},
		{about: "a listed line", output: otherCode, pattern: "too old"},
		{about: "a line after a listed one", output: otherCode + noMessage, pattern: "too old", unlisted: 1},
		{about: "the listed rest", output: otherCode + noMessage, pattern: "too old", coversRest: true},
		{about: "a line before it", output: noMessage + otherCode, pattern: "too old", coversRest: true, unlisted: 1},
		{about: "a failed harness", output: "no leader", isOld: true, pattern: "too old", unlisted: 1, stale: 1},
	} {
		r := result{name: "a", action: "fail", output: c.output}
		entries := []*entry{{name: "a", pattern: regexp.MustCompile(c.pattern), coversRest: c.coversRest}}
		differences, _ := r.differences(c.isOld)
		if got := unlisted(r.name, differences, entries); len(got) != c.unlisted {
			t.Errorf("%s: want %d unlisted differences, got %q", c.about, c.unlisted, got)
		}
		if got := stale(entries, []result{r}, true); len(got) != c.stale {
			t.Errorf("%s: %d entries are stale, want %d", c.about, len(got), c.stale)
		}
	}
}

func TestAnEntryIsStaleIfItsCasePassesOrIsGone(t *testing.T) {
	for _, c := range []struct {
		name, action        string
		isComplete, isStale bool
	}{
		{"a", "pass", false, true},
		{"a/Go", "pass", false, true},
		{"a", "skip", true, false},
		{"ab", "pass", false, false},
		{"ab", "pass", true, true},
	} {
		found := stale([]*entry{{name: "a"}}, []result{{name: c.name, action: c.action}}, c.isComplete)
		if (len(found) > 0) != c.isStale {
			t.Errorf("%+v: %d entries are stale", c, len(found))
		}
	}
}
