package inventory

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"lockd/api"
	"lockd/gate"
)

// An entry is a resource as it is written. Its name is among the pairs.
type entry struct {
	line  int
	pairs [][2]string
}

// keyOf returns the label for a heading such as "Serial Number".
func keyOf(heading string) string { return strings.ToLower(strings.Join(strings.Fields(heading), "_")) }

// nameAmong returns the place of the heading that stands for the reference, or -1.
func nameAmong(headings []string) int {
	for _, word := range []string{"ref", "reference", "resource", "name"} {
		if i := slices.IndexFunc(headings, func(h string) bool { return keyOf(h) == word }); i >= 0 {
			return i
		}
	}
	return -1
}

// Parse returns the labels of each reference in a text. Names that are not below the reference below are put there.
func Parse(text []byte, below string) (map[string]api.Labels, error) {
	plain := bytes.Split(text, []byte("\n"))
	for i, line := range plain {
		if !utf8.Valid(line) {
			return nil, fmt.Errorf("line %d is not UTF-8; save the file as UTF-8", i+1)
		} else if bytes.HasPrefix(line, []byte("```")) { // copied from Markdown
			plain[i] = nil
		}
	}
	text = bytes.Join(plain, []byte("\n"))
	entries, isTable, err := parseCSV(string(text))
	if !isTable {
		entries, err = parseYAML(text)
	}
	if err == nil && len(entries) == 0 {
		err = errors.New("it lists no resource")
	}
	resources, lines := make(map[string]api.Labels), make(map[string]int)
	for _, e := range entries {
		ref, labels, wrong := e.resource(below)
		if old, found := resources[ref]; wrong == nil && found && !maps.Equal(old, labels) {
			wrong = fmt.Errorf("%s has other labels in line %d", ref, lines[ref])
		}
		if wrong != nil {
			return nil, fmt.Errorf("line %d: %w", e.line, wrong)
		}
		resources[ref], lines[ref] = labels, e.line
	}
	if len(resources) > gate.MaxResources {
		err = fmt.Errorf("it lists %d resources, and a cluster stores at most %d", len(resources), gate.MaxResources)
	}
	return resources, err
}

func (e entry) resource(below string) (ref string, labels api.Labels, err error) {
	var headings []string
	for _, pair := range e.pairs {
		headings = append(headings, pair[0])
	}
	at, labels := nameAmong(headings), make(api.Labels)
	for i, pair := range e.pairs {
		switch key, value := keyOf(pair[0]), strings.TrimSpace(pair[1]); {
		case i == at:
			ref = value
		case value == "":
		case key == "":
			return "", nil, fmt.Errorf("%q is in a column without a heading", value)
		case labels[key] != "":
			return "", nil, fmt.Errorf("the label %s is there twice", key)
		default:
			labels[key] = value
		}
	}
	if ref == "" {
		return "", nil, errors.New("the resource has no ref or name")
	} else if slices.Contains([]string{"total", "totals", "sum", "grand_total"}, keyOf(ref)) {
		return "", nil, fmt.Errorf("%q looks like a sum; delete the row, or write the whole reference", ref)
	}
	if below != "" && !strings.HasPrefix(ref, below+"/") {
		ref = below + "/" + ref
	}
	name, err := gate.ParseReference(ref)
	if err == nil && gate.GroupOf(name) == "" {
		err = fmt.Errorf("no job could select %q; write it as lab/%[1]s, or add --below lab", ref)
	}
	parsed, wrong := gate.ParseLabels(labels)
	return name.Text, maps.Collect(parsed.All), cmp.Or(err, wrong)
}
