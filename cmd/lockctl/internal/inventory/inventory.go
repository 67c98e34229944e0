package inventory

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockd/api"
	"lockd/cmd/lockctl/internal/lazyregexp"
	"lockd/gate"
)

// Options say how to read a file.
type Options struct {
	// File is its name. The extension tells the format.
	File string
	// Below, unless it is empty, is put before the names that are not below it.
	Below string
	// Columns are the only columns to read, or nil for all.
	Columns Columns
}

// A Warning is about a line that was skipped, or may not mean what was read.
type Warning struct {
	Line int
	Text string
	// MayOmitResource says that the line was skipped, and may be the only mention of a resource.
	MayOmitResource bool
}

// An entry is a resource as it is written.
type entry struct {
	line int
	// name is empty if it is among the fields.
	name   string
	fields []field
}

// A field is a cell of a table with its heading, or a pair of a YAML mapping.
type field struct {
	heading, value string
	// err says why the field cannot be a label. It does not count if Columns leave the field out.
	err error
}

// A resource is an entry that has passed all checks.
type resource struct {
	line int
	// name is ref as it is written.
	name, ref string
	labels    api.Labels
}

// A parser reads one file.
type parser struct {
	Options
	warnings []Warning
	// isWarned contains the warnings. Each use of a YAML template would repeat those about its lines.
	isWarned map[Warning]bool
}

func (p *parser) addWarning(w Warning) {
	if !p.isWarned[w] {
		p.isWarned[w] = true
		p.warnings = append(p.warnings, w)
	}
}

func (p *parser) warn(line int, format string, args ...any) {
	p.addWarning(Warning{Line: line, Text: fmt.Sprintf(format, args...)})
}

// warnOfOmission is warn for a skipped line that may be a resource.
func (p *parser) warnOfOmission(line int, format string, args ...any) {
	p.addWarning(Warning{Line: line, Text: fmt.Sprintf(format, args...), MayOmitResource: true})
}

// Parse returns the labels of each reference in a UTF-8 text. The warnings are sorted by line, and may explain an
// error.
func Parse(text []byte, options Options) (map[string]api.Labels, []Warning, error) {
	p := &parser{Options: options, isWarned: make(map[Warning]bool)}
	resources, err := p.resources(string(text))
	p.warnOfOutliers(resources)
	slices.SortStableFunc(p.warnings, func(a, b Warning) int { return a.Line - b.Line })
	labels := make(map[string]api.Labels)
	for _, x := range resources {
		labels[x.ref] = x.labels
	}
	return labels, p.warnings, err
}

func (p *parser) resources(text string) (resources []resource, err error) {
	entries, err := p.entries(text)
	if err != nil {
		return nil, err
	}
	if len(entries) == 0 {
		return nil, errors.New("it lists no resource")
	}
	headings := headingsOf(entries...)
	if err := p.Columns.check(headings); err != nil {
		return nil, err
	}
	if len(p.Columns) == 1 && p.Columns.nameHeading() != "" && len(headings) > 1 {
		p.warn(entries[0].line, "no labels are read, because --columns lists only the name")
	}
	seen := make(map[string]resource)
	for _, e := range entries {
		x, err := p.resource(e)
		switch old, isRepeat := seen[x.ref]; {
		case err != nil:
			return nil, fmt.Errorf("line %d: %w", e.line, err)
		case !isRepeat:
			seen[x.ref] = x
			resources = append(resources, x)
		case maps.Equal(old.labels, x.labels):
			p.warn(e.line, "skipped %q, which repeats line %d", x.name, old.line)
		default:
			return nil, fmt.Errorf("line %d: %s has other labels in line %d; rename one, "+
				"or choose a column of unique names with --columns name=HEADING", e.line, x.ref, old.line)
		}
	}
	if n := len(resources); n > gate.MaxResources {
		return nil, fmt.Errorf("it lists %d resources, and a cluster stores at most %d", n, gate.MaxResources)
	}
	return resources, nil
}

func (p *parser) resource(e entry) (x resource, err error) {
	x = resource{line: e.line, name: e.name}
	at := -1
	if e.name == "" || p.Columns.nameHeading() != "" {
		at = p.Columns.findName(e.headings())
		if at < 0 {
			return x, p.noName(e)
		}
		if x.name = e.fields[at].value; x.name == "" {
			return x, fmt.Errorf("the resource has no ref or name; fill in %q, or delete the row", e.fields[at].heading)
		}
	}
	if x.ref, err = p.reference(x.name); err != nil {
		return x, err
	}
	fields := p.Columns.choose(e, at)
	for _, f := range fields {
		if f.err != nil {
			return x, f.err
		}
		if p.Columns == nil && f.value != "" && secretKey().MatchString(keyOf(f.heading)) {
			return x, fmt.Errorf("anyone who can read %s would see its %q; list the columns to store, as with %s",
				x.ref, f.heading, e.usableColumns(at))
		}
	}
	if x.labels, err = labelsOf(fields); err != nil {
		return x, fmt.Errorf("%w; correct that, or choose and rename the columns, as with %s", err, e.usableColumns(at))
	}
	return x, nil
}

// noName refuses an entry without a field for the name.
func (p *parser) noName(e entry) error {
	advice := "write it as `- {name: pixel, os: android}`"
	at := slices.Index(e.headings(), likelyName(e.headings()))
	if at >= 0 && e.fields[at].value != "" {
		advice += ", or add " + e.usableColumns(at)
	}
	return fmt.Errorf("the resource has no %s; %s", cmp.Or(p.Columns.nameHeading(), "ref or name"), advice)
}

// sumRow matches the name in the last row of a report.
var sumRow = lazyregexp.New(`(?i)^((grand|sub)[ _]*)?(totals?|sum)(:.*| \(.*)?$`)

// reference returns the canonical reference for a name. A slash before the name says that it needs no group.
func (p *parser) reference(name string) (string, error) {
	if sumRow().MatchString(name) {
		return "", fmt.Errorf("%q looks like a sum; delete the row, or write the whole reference", name)
	}
	text := name
	if p.Below != "" && !strings.HasPrefix(name, p.Below+"/") && name != "/"+p.Below {
		text = p.Below + "/" + name
	}
	ref, err := gate.ParseReference(text)
	if err == nil && gate.GroupOf(ref) == "" && !strings.HasPrefix(text, "/") {
		err = fmt.Errorf("no job could select %q; write it as lab/%[1]s, or add --below lab", name)
	}
	return ref.Text, err
}

func labelsOf(fields []field) (api.Labels, error) {
	labels := make(api.Labels)
	for _, f := range fields {
		if f.value == "" {
			continue
		}
		switch key := keyOf(f.heading); {
		case key == "":
			return nil, fmt.Errorf("%q is in a column without a heading", f.value)
		case labels[key] != "":
			return nil, fmt.Errorf("the label %s appears twice", key)
		default:
			labels[key] = f.value
		}
	}
	parsed, err := gate.ParseLabels(labels)
	return maps.Collect(parsed.All), err
}
