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

	"lockd/cluster/datadir"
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
		case !isFlat:
			return f.errorAt(f.explainNesting(e))
		case !slices.Contains(f.keys, e.key):
			return f.errorAt(e.line, f.explainKey(e.key))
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
	var document yaml.Node
	if err := yaml.Unmarshal([]byte(f.text), &document); err != nil {
		return nil, f.explainSyntax(err)
	}
	written := make(map[string]entry)
	for _, root := range document.Content {
		for _, e := range entriesOf(root) {
			if first, found := written[e.key]; found {
				return nil, f.errorAt(e.line, explainDuplicate(first, e))
			}
			written[e.key] = e
		}
	}
	var values map[string]yaml.Node // unlike document, it has merge keys resolved
	if err := yaml.Unmarshal([]byte(f.text), &values); err != nil {
		return nil, f.explainSyntax(err)
	}
	var entries []entry
	for _, key := range slices.Sorted(maps.Keys(values)) {
		entries = append(entries, entry{key, new(values[key]), cmp.Or(written[key].line, values[key].Line)})
	}
	slices.SortStableFunc(entries, func(a, b entry) int { return cmp.Compare(a.line, b.line) })
	return entries, nil
}

// entriesOf returns the entries of a mapping, and none for another node.
func entriesOf(node *yaml.Node) (entries []entry) {
	if node.Kind == yaml.MappingNode {
		for pair := range slices.Chunk(node.Content, 2) {
			entries = append(entries, entry{pair[0].Value, pair[1], pair[0].Line})
		}
	}
	return entries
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

// checkTypos deals with the values that passed all checks although they contain a curly quote or the
// like. It refuses those with which no node can have run, and warns of the others.
func (l *Loader) checkTypos() error {
	c := &l.config
	paths := map[string]string{
		"data-dir": c.DataDir, "cluster-key": c.ClusterKey, "tls-cert": c.Client.TLSCert, "tls-key": c.Client.TLSKey,
	}
	for _, name := range l.settings {
		from := c.Source.origins[name]
		if from.typo == "" {
			continue
		}
		path, isPath := paths[name]
		isListener := name == "listen" || name == "peer-listen" || name == "peer-advertise" && c.Peer.Listen == ""
		if isListener || isPath && !datadir.Exists(path) {
			return refuse(name, "%s", from.typo)
		}
		c.Warnings = append(c.Warnings, from.place+": "+from.typo)
	}
	return nil
}
