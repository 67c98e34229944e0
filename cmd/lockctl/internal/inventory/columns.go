package inventory

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"lockd/cmd/lockctl/internal/lazyregexp"
	"lockd/gate"
)

// secretKey matches the columns of an export that become labels only if Columns choose them.
var secretKey = lazyregexp.New(`(^|[-_.])(password|passwd|secret|token)$`)

// Columns choose and rename the columns of a table, or the keys of YAML entries.
type Columns []column

type column struct {
	label, heading string
	isName         bool
}

// nameKeys are the headings that stand for the reference. The first that a file has counts.
var nameKeys = []string{"ref", "reference", "resource", "name"}

var (
	validKey    = lazyregexp.New(`^[a-z][a-z0-9._-]*$`)
	punctuation = lazyregexp.New(`[^\pL\pM\pN.-]+`)
)

// keyOf returns the label for a heading such as "Serial Number" or "Position (U)". It may be no valid label.
func keyOf(heading string) string {
	key := strings.ToLower(strings.Join(strings.Fields(heading), "_"))
	if key == "#" {
		return "number"
	}
	if validKey().MatchString(key) {
		return key
	}
	return cmp.Or(strings.Trim(punctuation().ReplaceAllString(key, "_"), "_.-"), key)
}

// ParseColumns reads lists such as "name=Hostname,os". Each item is LABEL=HEADING or HEADING.
func ParseColumns(lists ...string) (columns Columns, err error) {
	var labels, renamed []string
	for item := range strings.SplitSeq(strings.Join(lists, ","), ",") {
		label, heading, isRenamed := strings.Cut(item, "=")
		if isRenamed {
			renamed = append(renamed, keyOf(label))
		} else {
			heading = label
		}
		c := column{label: keyOf(label), heading: strings.TrimSpace(heading)}
		switch {
		case c.label == "" || c.heading == "":
			return nil, errors.New("write a list of HEADING or LABEL=HEADING, such as name=Hostname,os")
		case !validKey().MatchString(c.label):
			return nil, fmt.Errorf("a label begins with a letter and has only a-z0-9._-; write LABEL=%s", c.heading)
		case slices.Contains(labels, c.label):
			return nil, fmt.Errorf("%s appears twice", c.label)
		}
		labels = append(labels, c.label)
		columns = append(columns, c)
	}
	if at := nameAmong(renamed); at >= 0 {
		columns[slices.Index(labels, renamed[at])].isName = true
	} else if at := nameAmong(labels); at >= 0 {
		columns[at].isName = true
	}
	return columns, nil
}

// findHeading returns the place of wanted, or of a heading that differs only in case and punctuation, or -1.
func findHeading(headings []string, wanted string) int {
	if at := slices.Index(headings, wanted); at >= 0 {
		return at
	}
	key := keyOf(wanted)
	return slices.IndexFunc(headings, func(h string) bool { return keyOf(h) == key })
}

// nameAmong returns the place of the heading that stands for the reference, or -1. Forms mark it with a star.
func nameAmong(headings []string) int {
	for _, key := range nameKeys {
		isKey := func(h string) bool { return strings.EqualFold(strings.Trim(h, "* "), key) }
		if at := slices.IndexFunc(headings, isKey); at >= 0 {
			return at
		}
	}
	return -1
}

// nameHeading returns the heading that was chosen for the names, or "".
func (columns Columns) nameHeading() string {
	for _, c := range columns {
		if c.isName {
			return c.heading
		}
	}
	return ""
}

// findName returns the place of the names, or -1.
func (columns Columns) findName(headings []string) int {
	if chosen := columns.nameHeading(); chosen != "" {
		return findHeading(headings, chosen)
	}
	return nameAmong(headings)
}

// check returns an error if a chosen column is not among headings.
func (columns Columns) check(headings []string) error {
	for _, c := range columns {
		if findHeading(headings, c.heading) < 0 {
			return fmt.Errorf("--columns names %q, and the file has only %.60q", c.heading, headings)
		}
	}
	return nil
}

// places returns the places of the headings that must be read. That is all of them if no label is chosen, or if a
// chosen column is missing, because the messages about those cases list the others.
func (columns Columns) places(headings []string, nameAt int) (places []int) {
	hasLabel := slices.ContainsFunc(columns, func(c column) bool { return !c.isName })
	readsAll := !hasLabel || columns.check(headings) != nil
	chosen := []string{headings[nameAt]}
	for _, c := range columns {
		if at := findHeading(headings, c.heading); at >= 0 {
			chosen = append(chosen, headings[at])
		}
	}
	for i, heading := range headings {
		if readsAll || slices.Contains(chosen, heading) {
			places = append(places, i)
		}
	}
	return places
}

// choose returns the fields that become labels. nameAt is the place of the name, or -1.
func (columns Columns) choose(e entry, nameAt int) (chosen []field) {
	if columns == nil {
		return slices.Concat(e.fields[:max(nameAt, 0)], e.fields[nameAt+1:])
	}
	headings := e.headings()
	for _, c := range columns {
		at := findHeading(headings, c.heading)
		if at < 0 || c.isName {
			continue
		}
		for _, f := range e.fields {
			if f.heading == headings[at] {
				chosen = append(chosen, field{c.label, f.value, f.err})
			}
		}
	}
	return chosen
}

// headings returns the heading of each field.
func (e entry) headings() (headings []string) {
	for _, f := range e.fields {
		headings = append(headings, f.heading)
	}
	return headings
}

// headingsOf returns the distinct headings of entries.
func headingsOf(entries ...entry) (headings []string) {
	seen := map[string]bool{"": true}
	for _, e := range entries {
		for _, f := range e.fields {
			if !seen[f.heading] {
				seen[f.heading] = true
				headings = append(headings, f.heading)
			}
		}
	}
	return headings
}

// likelyName guesses the heading of the names, only for the example in an error.
func likelyName(headings []string) string {
	for _, pattern := range []string{`^host_?(name)?$`, `^(device|asset|node|server)_?(name)?$`, `name$`, `.`} {
		like := regexp.MustCompile(pattern)
		if at := slices.IndexFunc(headings, func(h string) bool { return like.MatchString(keyOf(h)) }); at >= 0 {
			return headings[at]
		}
	}
	return ""
}

// usableColumns is suggestColumns for the fields whose values can be stored. nameAt is the place of the name, or -1.
func (e entry) usableColumns(nameAt int) string {
	name, headings := "", []string(nil)
	for i, f := range e.fields {
		_, err := labelsOf([]field{{heading: "a", value: f.value}})
		if i == nameAt {
			name = f.heading
		} else if err == nil && f.err == nil {
			headings = append(headings, f.heading)
		}
	}
	return suggestColumns(name, headings)
}

// suggestColumns returns a flag that reads as many of headings as a resource can have. name may be empty.
func suggestColumns(name string, headings []string) string {
	var items []string
	for i, heading := range headings {
		if len(items) == gate.MaxLabels {
			break
		}
		switch key := keyOf(heading); {
		case heading == name, !hasText(key), secretKey().MatchString(key), slices.Contains(items, key):
		case validKey().MatchString(key) && len(key) <= gate.MaxKeyBytes && !slices.Contains(nameKeys, key):
			items = append(items, key)
		default:
			items = append(items, fmt.Sprintf("label%d=%s", i+1, key))
		}
	}
	if punctuation().MatchString(name) { // a shell would need quotes
		name = keyOf(name)
	}
	if name != "" {
		items = slices.Insert(items, 0, "name="+name)
	}
	return "--columns " + cmp.Or(strings.Join(items, ","), "LABEL=HEADING,...")
}
