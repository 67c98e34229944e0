package config

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"
	"go.yaml.in/yaml/v4"

	"lockd/internal/textfile"
)

// A configFile is the decoded text of a configuration file.
type configFile struct {
	path, text string
	// keys are the settings that the file may contain.
	keys []string
}

// An entry is a key of the file with its value.
type entry struct {
	key   string
	value *yaml.Node
	line  int
}

// maxKeys bounds the keys and aliases of a file, and is several times the number of settings. The YAML decoder
// compares each key of a mapping with each other, and makes an error for each pair that is equal.
const maxKeys = 200

// maxItems bounds the commas and the lines of a file, because the parser takes up to a kilobyte for an item.
const maxItems = 50_000

// blankLine matches a line that looks empty. YAML refuses it if it has a tab or a non-breaking space.
var blankLine = regexp.MustCompile(`(?m)^[\t\p{Zs}]+$`)

// setFromFile sets each setting that has no value yet from the configuration file. A list of values is
// joined with commas.
func (l *Loader) setFromFile(c *cli.Context) error {
	text, err := textfile.ReadFile(l.file)
	if err != nil {
		return fmt.Errorf("--config: %w", err)
	}
	f := &configFile{
		path: l.file, text: blankLine.ReplaceAllString(string(text), ""),
		keys: slices.DeleteFunc(slices.Clone(l.settings), func(name string) bool { return name == "config" }),
	}
	entries, err := f.entries()
	if err != nil {
		return err
	}
	if warning := f.ignoredPart(); warning != "" {
		l.config.Warnings = append(l.config.Warnings, warning)
	}
	for _, e := range entries {
		value, isFlat := textOf(e.value)
		switch {
		case !slices.Contains(f.keys, e.key):
			return f.errorAt(e.line, fmt.Sprintf("unknown key %q: the keys are %s", e.key, strings.Join(f.keys, ", ")))
		case !isFlat:
			return f.errorAt(e.line, "expected one value or a list of values for "+e.key)
		}
		if err := l.set(c, e.key, value, origin{place: f.place(e.line), typo: typoIn(e)}); err != nil {
			return err
		}
	}
	return nil
}

func (f *configFile) place(line int) string { return fmt.Sprintf("%s:%d", f.path, line) }

func (f *configFile) errorAt(line int, message string) error {
	return fmt.Errorf("%s: %s", f.place(line), message)
}

// entries returns the settings of the first YAML document, in the order of their lines.
func (f *configFile) entries() ([]entry, error) {
	if max(strings.Count(f.text, ","), strings.Count(f.text, "\n")) > maxItems {
		return nil, fmt.Errorf("%s has more than %d commas or lines", f.path, maxItems)
	}
	var document yaml.Node
	if err := yaml.Unmarshal([]byte(f.text), &document); err != nil {
		return nil, f.parserError(err)
	}
	keyLines := make(map[string]int)
	for _, root := range document.Content {
		if root.Kind == yaml.ScalarNode && root.Tag == "!!null" {
			continue
		}
		if root.Kind != yaml.MappingNode { // the parser's error would quote the text
			return nil, f.errorAt(root.Line, `expected settings such as "name: n1"`)
		}
		for pair := range slices.Chunk(root.Content, 2) {
			keyLines[pair[0].Value] = pair[0].Line
		}
	}
	if countKeys(&document) > maxKeys {
		return nil, fmt.Errorf("%s has more than %d keys and aliases: write each setting once", f.path, maxKeys)
	}
	var values map[string]yaml.Node // unlike document, it has merge keys resolved
	if err := yaml.Unmarshal([]byte(f.text), &values); err != nil {
		return nil, f.parserError(err)
	}
	var entries []entry
	for _, key := range slices.Sorted(maps.Keys(values)) {
		entries = append(entries, entry{key, new(values[key]), cmp.Or(keyLines[key], values[key].Line)})
	}
	slices.SortStableFunc(entries, func(a, b entry) int { return cmp.Compare(a.line, b.line) })
	return entries, nil
}

// countKeys counts the keys and the aliases in node, at any depth.
func countKeys(node *yaml.Node) (count int) {
	switch node.Kind {
	case yaml.MappingNode:
		count = len(node.Content) / 2
	case yaml.AliasNode:
		count = 1
	}
	for _, child := range node.Content {
		count += countKeys(child)
	}
	return count
}

// parserError adds the file to an error of the YAML parser. It leaves out messages that quote a value,
// because --config may name a secret file by mistake.
func (f *configFile) parserError(err error) error {
	failure, ok := errors.AsType[*yaml.LoadError](err)
	if !ok {
		return fmt.Errorf("%s: %w", f.path, err)
	}
	message := failure.Message
	switch {
	case failure.Stage == yaml.ComposerStage || failure.Stage == yaml.ResolverStage:
		message = "invalid alias or tag: put a value in quotes if it begins with * or !"
	case failure.ContextMsg != "" && failure.ContextMark.Line != failure.Mark.Line:
		message += fmt.Sprintf(" (%s in line %d)", failure.ContextMsg, failure.ContextMark.Line)
	}
	if failure.Mark.Line == 0 {
		return fmt.Errorf("%s: %s", f.path, message)
	}
	return f.errorAt(failure.Mark.Line, message)
}

// textOf returns a value, or a list of values joined with commas. isFlat is false for other nodes.
func textOf(node *yaml.Node) (text string, isFlat bool) {
	switch node.Kind {
	case yaml.ScalarNode:
		if node.Tag == "!!null" {
			return "", true
		}
		return node.Value, true
	case yaml.SequenceNode:
		var parts []string
		for _, item := range node.Content {
			if item.Kind != yaml.ScalarNode {
				return "", false
			}
			parts = append(parts, item.Value)
		}
		return strings.Join(parts, ","), true
	}
	return "", false
}

// ignoredPart returns a warning if more than comments follow the first YAML document. Nodes run with
// such files. To refuse them would keep those nodes from restarting, and to apply the rest could give
// them another data directory or turn TLS off.
func (f *configFile) ignoredPart() string {
	decoder := yaml.NewDecoder(strings.NewReader(f.text))
	var first yaml.Node
	if decoder.Decode(&first) != nil {
		return ""
	}
	for {
		var next yaml.Node
		err := decoder.Decode(&next)
		if errors.Is(err, io.EOF) {
			return ""
		}
		if err == nil && next.Content[0].Tag == "!!null" {
			continue
		}
		for i, line := range strings.Split(f.text, "\n") {
			if marker := documentMarker.FindString(line); marker != "" && i+1 > first.Line {
				return fmt.Sprintf("%s: the settings after this %q are ignored, because it ends the YAML document: "+
					"delete the line to use them", f.place(i+1), strings.TrimSpace(marker))
			}
		}
		return f.path + ": the text after the first YAML document is ignored"
	}
}

var documentMarker = regexp.MustCompile(`^(---|\.\.\.)(\s|$)`)
