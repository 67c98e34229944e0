package inventory

import (
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
)

func newReader(text string, separator rune) *csv.Reader {
	r := csv.NewReader(strings.NewReader(text))
	r.Comma, r.Comment, r.FieldsPerRecord, r.TrimLeadingSpace = separator, '#', -1, separator != '\t'
	return r
}

// parseCSV looks for the row of headings, which also tells the separator. isTable says that there is one.
func parseCSV(text string) (entries []entry, isTable bool, err error) {
	lines := strings.SplitAfter(text, "\n")
	for i, line := range lines {
		var headings []string
		var best rune
		for _, separator := range ",;\t|" {
			if row, _ := newReader(line, separator).Read(); nameAmong(row) >= 0 && len(row) > len(headings) {
				headings, best = row, separator
			}
		}
		if headings != nil {
			entries, err = readRows(newReader(strings.Repeat("\n", i)+strings.Join(lines[i:], ""), best), headings)
			return entries, true, err
		}
	}
	return nil, false, nil
}

func readRows(r *csv.Reader, headings []string) (entries []entry, err error) {
	for {
		row, err := r.Read()
		if errors.Is(err, io.EOF) {
			return entries, nil
		} else if err != nil {
			return nil, err
		}
		if strings.TrimSpace(strings.Join(row, "")) == "" || slices.Equal(row, headings) {
			continue
		}
		var e entry
		e.line, _ = r.FieldPos(0)
		for i, value := range row {
			e.pairs = append(e.pairs, [2]string{strings.Join(headings[min(i, len(headings)):min(i+1, len(headings))], ""), value})
		}
		entries = append(entries, e)
	}
}

// parseYAML takes a list of resources or a mapping from their names, also below the key resources.
func parseYAML(text []byte) (entries []entry, err error) {
	for decoder := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var document yaml.Node
		if err := decoder.Decode(&document); errors.Is(err, io.EOF) {
			return entries, nil
		} else if err != nil {
			return nil, fmt.Errorf("it is no CSV with a column ref or name, and no YAML: %w", err)
		}
		top := document.Content[0]
		var named map[string]yaml.Node
		if top.Decode(&named) == nil && named["resources"].Kind != 0 {
			top, named = new(named["resources"]), nil
		}
		var list []yaml.Node
		if top.Kind == yaml.ScalarNode && top.Value != "" {
			return nil, errors.New("it is no CSV with a column ref or name, and no YAML with a list or a mapping")
		} else if top.Kind == yaml.SequenceNode {
			err = top.Decode(&list)
		} else {
			err = top.Decode(&named)
		}
		add := func(node *yaml.Node, pairs ...[2]string) {
			labels, wrong := pairsOf(node)
			entries, err = append(entries, entry{node.Line, append(pairs, labels...)}), errors.Join(err, wrong)
		}
		for _, node := range list {
			if node.Kind == yaml.ScalarNode {
				add(&yaml.Node{Line: node.Line}, [2]string{"ref", node.Value})
			} else {
				add(&node)
			}
		}
		for name, node := range named {
			add(&node, [2]string{"ref", name})
		}
		if err != nil {
			return nil, err
		}
	}
}

// pairsOf returns the values as they are written, so that 007, 1.10 and no stay what they are.
func pairsOf(node *yaml.Node) (pairs [][2]string, err error) {
	var values map[string]yaml.Node
	if err := node.Decode(&values); err != nil {
		return nil, fmt.Errorf("line %d: write the labels as KEY: VALUE, each once: %w", node.Line, err)
	}
	for key, value := range values {
		var text string
		if key == "labels" && (value.Kind != yaml.ScalarNode || value.Tag == "!!null") {
			labels, err := pairsOf(&value)
			if pairs = append(pairs, labels...); err != nil {
				return nil, err
			}
		} else if value.Decode(&text) != nil {
			return nil, fmt.Errorf("line %d: the label %s needs one value", value.Line, key)
		} else {
			pairs = append(pairs, [2]string{key, text})
		}
	}
	return pairs, nil
}
