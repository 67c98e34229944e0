package inventory

import (
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"lockd/cmd/lockctl/internal/lazyregexp"
)

const shapeAdvice = "write a line such as `pixel: {os: android}` for each resource"

var (
	// templateName matches the names under which people keep anchors, as in GitLab CI and Compose.
	templateName = lazyregexp.New(`(?i)^([._]|x-\pL)|(^|[-_ ])(defaults?|common|templates?|anchors)$`)
	// membersKey matches the keys under which a group lists its resources.
	membersKey = lazyregexp.New(`(?i)^(hosts|children|members|devices|nodes|machines|servers|resources)$`)
	// wordsKey matches the keys under which a resource usually lists its properties.
	wordsKey = lazyregexp.New(`(?i)^(labels|tags|features|capabilities|caps|roles|ports)$`)
)

// A yamlReader collects the entries of all documents in a file.
type yamlReader struct {
	*parser
	mappings
	found []yamlEntry
}

type yamlEntry struct {
	line  int
	name  string
	pairs []pair
}

func (p *parser) readYAML(documents []*yaml.Node) (entries []entry, err error) {
	if err := checkExpansion(documents); err != nil {
		return nil, err
	}
	y := &yamlReader{parser: p, mappings: make(mappings)}
	for _, top := range documents {
		if top, err = y.unwrap(top); err != nil {
			return nil, err
		}
		if err := y.addAll(resolved(top)); err != nil {
			return nil, err
		}
	}
	hasValue, uses := make(map[string]bool), make(map[string]int)
	for _, e := range y.found {
		for _, x := range e.pairs {
			hasValue[x.key] = hasValue[x.key] || !isNull(x.value)
			uses[x.key]++
		}
	}
	for _, e := range y.found {
		if err := y.checkNoGroup(e, hasValue, uses); err != nil {
			return nil, err
		}
		var fields []field
		for _, x := range e.pairs {
			fields = append(fields, y.fieldOf(x))
		}
		entries = append(entries, entry{e.line, e.name, fields})
	}
	return entries, nil
}

// unwrap returns the part of a document that lists the resources: the value of the key "resources", or the only
// list of mappings, or else all of it.
func (y *yamlReader) unwrap(top *yaml.Node) (*yaml.Node, error) {
	if !isMapping(top) {
		return top, nil
	}
	pairs, err := y.pairsOf(top)
	if err != nil {
		return nil, err
	}
	at := slices.IndexFunc(pairs, func(x pair) bool { return x.key == "resources" })
	if at < 0 {
		at = onlyList(pairs)
	}
	if at < 0 {
		return top, nil
	}
	for i, x := range pairs {
		if i != at && !hasAnchor(x.value) {
			y.warnOfOmission(x.line, "skipped %q, which is not below %q", x.key, pairs[at].key)
		}
	}
	return pairs[at].value, nil
}

// onlyList returns the place of a list of mappings that has only scalars and templates beside it, or -1.
func onlyList(pairs []pair) int {
	at := -1
	for i, x := range pairs {
		switch {
		case !isCollection(x.value), x.isTemplate():
		case at < 0 && isList(x.value) && slices.ContainsFunc(x.value.Content, isMapping):
			at = i
		default:
			return -1
		}
	}
	return at
}

func (x pair) isTemplate() bool {
	return hasAnchor(x.value) && templateName().MatchString(x.key) && !isWholeReference(x.key)
}

// addAll takes a list of resources, or a mapping from their names.
func (y *yamlReader) addAll(top *yaml.Node) error {
	if isList(top) {
		return y.addList(top.Content)
	}
	if !isMapping(top) && !isNull(top) {
		return fmt.Errorf("line %d: it is not a YAML list or mapping; %s, or name a table *.csv", top.Line, shapeAdvice)
	}
	pairs, err := y.pairsOf(top)
	for _, x := range pairs {
		if x.isTemplate() {
			y.warnOfOmission(x.line, "skipped the template %q; if it is a resource, write its whole reference", x.key)
			continue
		}
		if err := y.add(x); err != nil {
			return err
		}
		if x.value.Anchor != "" && !isWholeReference(x.key) {
			y.warn(x.line, "%q is read as a resource; if it is only a template, call it %q", x.key, "."+x.key)
		}
	}
	return err
}

func (y *yamlReader) addList(items []*yaml.Node) error {
	for _, item := range items {
		if !isCollection(item) {
			y.found = append(y.found, yamlEntry{line: item.Line, name: textOf(item)})
		} else if err := y.add(pair{line: item.Line, value: item}); err != nil {
			return err
		}
		if item.Anchor != "" {
			y.warn(item.Line, "&%s is read as a resource; if it is only a template, move it above `resources:`",
				item.Anchor)
		}
	}
	return nil
}

// add takes one resource. The key of named is empty for the item of a list.
func (y *yamlReader) add(named pair) error {
	if !isMapping(named.value) && !isNull(named.value) {
		return fmt.Errorf("line %d: write the labels as KEY: VALUE, as in `pixel: {os: android, tags: [usb, wifi]}`, "+
			"or put all resources below the key `resources:`", named.line)
	}
	pairs, err := y.pairsOf(named.value)
	e := yamlEntry{line: named.line, name: named.key}
	for _, x := range pairs {
		if x.key != "labels" || isList(x.value) || textOf(x.value) != "" {
			e.pairs = append(e.pairs, x)
			continue
		}
		labels, err := y.pairsOf(x.value)
		if err != nil {
			return err
		}
		e.pairs = append(e.pairs, labels...)
	}
	y.found = append(y.found, e)
	return err
}

// checkNoGroup refuses an entry whose keys or values are rather the names of resources, and warns if they may be.
// hasValue contains the keys that have a value anywhere in the file, and uses counts the entries with each key.
func (y *yamlReader) checkNoGroup(e yamlEntry, hasValue map[string]bool, uses map[string]int) error {
	all := func(is func(pair) bool) bool {
		return len(e.pairs) > 0 && !slices.ContainsFunc(e.pairs, func(x pair) bool { return !is(x) })
	}
	isMember := func(x pair) bool {
		isInAll := uses[x.key] >= max(len(y.found), 2)
		isBare := !hasValue[x.key] && !isInAll
		return isBare || isMapping(x.value)
	}
	mayBeGroup := e.name != "" && !isWholeReference(e.name)
	if mayBeGroup && all(isMember) {
		return fmt.Errorf("line %d: %q looks like a group; %s, at the top or directly below `resources:`, "+
			"or write `%[2]s: {}` if it is a resource", e.line, e.name, shapeAdvice)
	}
	if y.Columns != nil { // the user has said what the labels are
		return nil
	}
	for _, x := range e.pairs {
		if isList(x.value) && membersKey().MatchString(x.key) {
			return fmt.Errorf("line %d: %q looks like the members of a group; %s, or choose the labels with --columns",
				x.line, x.key, shapeAdvice)
		}
		const skipped = "skipped %q, which has no value anywhere in the file"
		switch {
		case hasValue[x.key]:
		case uses[x.key] == 1: // it may be a resource that is indented too far
			y.warnOfOmission(x.line, skipped, x.key)
		default:
			y.warn(x.line, skipped, x.key)
		}
	}
	if mayBeGroup && all(func(x pair) bool { return isList(x.value) && !wordsKey().MatchString(x.key) }) {
		y.warn(e.line, "%q is read as one resource, and its lists as labels", e.name)
	}
	return nil
}

// fieldOf turns a list into words with spaces between them, which is what the condition LABEL~=WORD reads.
func (y *yamlReader) fieldOf(x pair) field {
	items := resolved(x.value).Content
	if isMapping(x.value) || slices.ContainsFunc(items, isCollection) {
		return field{heading: x.key, err: fmt.Errorf("the label %s needs a value or a list, such as `%[1]s: [a, b]`; "+
			"%s, or choose the other labels with --columns", x.key, shapeAdvice)}
	}
	words := []string{textOf(x.value)}
	for _, item := range items {
		word := textOf(item)
		if strings.ContainsAny(word, " ,") {
			y.warn(item.Line, "%q counts as several words of %s; join them with - to make one", word, x.key)
		}
		words = append(words, word)
	}
	words = slices.DeleteFunc(words, func(word string) bool { return word == "" })
	return field{heading: x.key, value: strings.Join(words, " ")}
}
