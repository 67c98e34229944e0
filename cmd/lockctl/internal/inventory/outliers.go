package inventory

import (
	"maps"
	"slices"
	"strings"
	"unicode"

	"lockd/cmd/lockctl/internal/lazyregexp"
)

var (
	// settingsName matches the names under which files keep what is no resource.
	settingsName = lazyregexp.New(
		`(?i)^(defaults?|common|templates?|vars|all|globals?|meta(data)?|settings|config|n/a|none|null|tbd|[-?]+)$`)
	// damagedCell matches what a spreadsheet makes of a long number, or of a formula that fails.
	damagedCell = lazyregexp.New(`^(\d([.,]\d+)?E\+\d+|#N/A|#[A-Z/0]+[!?]|=".*")$`)
)

// isWholeReference reports whether a name has its group. No title or template is written so.
func isWholeReference(name string) bool { return strings.Contains(name, "/") }

func isInvisible(r rune) bool { return unicode.Is(unicode.Cf, r) || r == '\u00a0' }

// warnOfOutliers reports the resources that do not look like the others. They are stored all the same.
func (p *parser) warnOfOutliers(resources []resource) {
	uses, labelled, spaced := make(map[string]int), 0, 0
	echoes := make(map[string][]int) // the lines in which a label has its own heading as the value
	for _, x := range resources {
		for key, value := range x.labels {
			uses[key]++
			if keyOf(value) == key {
				echoes[key] = append(echoes[key], x.line)
			}
		}
		labelled += min(len(x.labels), 1)
		spaced += min(strings.Count(x.name, " "), 1)
	}
	isShared := func(key string) bool { return uses[key] > 1 }
	for _, x := range resources {
		keys := slices.Collect(maps.Keys(x.labels))
		isHeading := func(key string) bool { return isShared(key) && slices.Equal(echoes[key], []int{x.line}) }
		oddity := ""
		switch {
		case settingsName().MatchString(x.name), damagedCell().MatchString(x.name):
			oddity = "does not look like a name"
		case strings.ContainsAny(x.name, "=,;|[]{}*"):
			oddity = "looks like a pattern or several values"
		case strings.ContainsFunc(x.name, isInvisible):
			oddity = "contains an invisible character"
		case p.Below != "" && !strings.HasPrefix(x.ref+"/", p.Below+"/"):
			oddity = "is not below " + p.Below
		case strings.Contains(x.name, " ") && 2*spaced <= len(resources):
			oddity = "contains a space, unlike other names"
		case isWholeReference(x.name):
		case slices.ContainsFunc(keys, isHeading):
			oddity = "looks like a row of headings"
		case len(x.labels) == 0 && labelled > 0:
			oddity = "has no labels, unlike others"
		case labelled > 1 && !slices.ContainsFunc(keys, isShared):
			oddity = "has no label in common with the others"
		}
		if oddity != "" {
			p.warn(x.line, "%q is read as a resource, but %s", x.name, oddity)
		}
	}
	p.warnOfSpellings(resources)
}

// warnOfSpellings reports names and values that a person takes for the same, and the cluster does not.
func (p *parser) warnOfSpellings(resources []resource) {
	type spelling struct {
		text string
		line int
	}
	first := make(map[string]spelling)
	compare := func(text string, line int) {
		folded := strings.ToLower(text)
		if old, found := first[folded]; !found {
			first[folded] = spelling{text, line}
		} else if old.text != text {
			p.warn(line, "%q differs only in case from %q in line %d", text, old.text, old.line)
		}
	}
	for _, x := range resources {
		compare(x.ref, x.line)
		for _, key := range slices.Sorted(maps.Keys(x.labels)) {
			pair := key + "=" + x.labels[key]
			compare(pair, x.line)
			if damagedCell().MatchString(x.labels[key]) {
				p.warn(x.line, "%q looks as if a spreadsheet has changed it", pair)
			} else if strings.ContainsFunc(pair, isInvisible) {
				p.warn(x.line, "%q contains an invisible character", pair)
			}
		}
	}
}
