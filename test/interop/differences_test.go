package interop

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// differencesFile describes its own format.
const differencesFile = "testdata/differences.txt"

// An entry allows the differences of one case that match its pattern.
type entry struct {
	line    int
	name    string
	pattern *regexp.Regexp
	// coversRest also allows the later differences of a script.
	coversRest bool
	// isOccasional says that the case may also pass.
	isOccasional bool
	// hangs says that the case would wait for ever, and so must not run.
	hangs      bool
	hasMatched bool
}

// isAbout reports whether the entry is for the named case. That of a scenario may leave out the language.
func (e *entry) isAbout(name string) bool {
	return name == e.name || strings.HasPrefix(name, e.name+"/")
}

var (
	headingLine = regexp.MustCompile(`^== (scripts|scenarios) in (.+)$`)
	entryLine   = regexp.MustCompile(`^(\S+)( sometimes)?( and the rest)?: (.+)$`)
	hangsLine   = regexp.MustCompile(`^(\w+) hangs$`)
)

// readDifferences returns the entries by PAIRING/SUITE. A heading may name only the given pairings.
func readDifferences(t *testing.T, pairings []string) map[string][]*entry {
	entries := make(map[string][]*entry)
	var keys []string
	hasReason := false
	for i, line := range strings.Split(read(t, ".", differencesFile), "\n") {
		heading, fields := headingLine.FindStringSubmatch(line), entryLine.FindStringSubmatch(line)
		switch {
		case line == "", strings.HasPrefix(line, "#"):
			hasReason = line != ""
		case heading != nil:
			keys, hasReason = nil, false
			for name := range strings.FieldsSeq(heading[2]) {
				if !slices.Contains(pairings, name) {
					t.Fatalf("%s:%d: there is no pairing %s", differencesFile, i+1, name)
				}
				keys = append(keys, name+"/"+heading[1])
			}
		case hangsLine.MatchString(line) && keys != nil && hasReason:
			for _, key := range keys {
				entries[key] = append(entries[key], &entry{line: i + 1, name: strings.Fields(line)[0], hangs: true})
			}
		case fields != nil && keys != nil && hasReason:
			pattern, err := regexp.Compile(fields[4])
			must(t, err)
			for _, key := range keys {
				entries[key] = append(entries[key], &entry{
					line: i + 1, name: fields[1], pattern: pattern,
					isOccasional: fields[2] != "", coversRest: fields[3] != "",
				})
			}
		default:
			t.Fatalf("%s:%d: want \"CASE: PATTERN\", below a heading and a reason", differencesFile, i+1)
		}
	}
	return entries
}

// findEntry returns the entry that allows a difference of the named case, or nil.
func findEntry(entries []*entry, name, difference string) *entry {
	for _, e := range entries {
		if e.isAbout(name) && !e.hangs && e.pattern.MatchString(difference) {
			return e
		}
	}
	return nil
}

// unlisted returns the differences of a case that no entry allows, and marks the entries that match.
func unlisted(name string, differences []string, entries []*entry) (rest []string) {
	for _, text := range differences {
		e := findEntry(entries, name, text)
		if e == nil {
			rest = append(rest, text)
			continue
		}
		e.hasMatched = true
		if e.coversRest {
			break
		}
	}
	return rest
}

// stale returns the entries that have not matched although their case has run. If the run is complete,
// it also returns those whose case does not exist.
func stale(entries []*entry, results []result, isComplete bool) (found []*entry) {
	for _, e := range entries {
		exists := slices.ContainsFunc(results, func(r result) bool { return e.isAbout(r.name) })
		hasRun := slices.ContainsFunc(results, func(r result) bool { return e.isAbout(r.name) && r.action != "skip" })
		isGone := isComplete && !exists && !e.hangs
		isUnused := hasRun && !e.hasMatched && !e.isOccasional
		if isGone || isUnused {
			found = append(found, e)
		}
	}
	return found
}

var (
	commandStart = regexp.MustCompile(`(?m)^> `)
	indentation  = regexp.MustCompile(`(?m)^ +`)
	failureLine  = regexp.MustCompile(`(?m)^FAIL: .*`)
	// outputCheck matches a command that leaves the output of the previous one in place.
	outputCheck = regexp.MustCompile(`^(! )?(stdout|stderr|grep|cmp|exists) `)
)

// differences returns each failed line of a script, after the command whose output it checks. For any other
// failure, it returns the whole output. If the script is a release's, a check of a message counts as reworded.
func (r result) differences(isOld bool) (differences, reworded []string) {
	if r.action != "fail" {
		return nil, nil
	}
	checked := ""
	for _, command := range commandStart.Split(indentation.ReplaceAllString(r.output, ""), -1)[1:] {
		if !outputCheck.MatchString(command) {
			checked = ""
		}
		at := failureLine.FindStringIndex(command)
		switch {
		case at == nil:
		case isOld && strings.HasPrefix(command, "stderr ") && strings.Contains(checked, "\n[stderr]\n"):
			reworded = append(reworded, checked+"> "+command[:at[1]])
		default:
			differences = append(differences, checked+"> "+command[:at[1]])
		}
		if checked == "" {
			checked = "> " + failureLine.ReplaceAllString(command, "")
		}
	}
	if differences == nil && reworded == nil {
		return []string{r.output}, nil
	}
	return differences, reworded
}
