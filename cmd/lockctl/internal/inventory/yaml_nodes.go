package inventory

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
)

// This file walks YAML nodes. Decoding them would lose the order and the lines of keys, and put Go types into errors.

// decodeYAML returns the top node of each document that is not empty.
func decodeYAML(text string) (documents []*yaml.Node, err error) {
	if max(strings.Count(text, ","), strings.Count(text, "\n")) > maxYAMLItems {
		return nil, fmt.Errorf("it has more than %d commas or lines, which is too many for YAML or JSON", maxYAMLItems)
	}
	for decoder := yaml.NewDecoder(strings.NewReader(text)); ; {
		var document yaml.Node
		if err := decoder.Decode(&document); errors.Is(err, io.EOF) {
			return documents, nil
		} else if err != nil {
			return nil, fmt.Errorf("it is not valid YAML: %w; %s", err, shapeAdvice)
		}
		if top := document.Content[0]; !isNull(top) {
			documents = append(documents, top)
		}
	}
}

// hasStructure reports whether a document is a list or a mapping. To YAML, most CSV is one long text.
func hasStructure(documents []*yaml.Node) bool {
	return slices.ContainsFunc(documents, isCollection)
}

func resolved(node *yaml.Node) *yaml.Node {
	if node.Kind == yaml.AliasNode {
		return node.Alias
	}
	return node
}

func isNull(node *yaml.Node) bool       { return resolved(node).ShortTag() == "!!null" }
func isMapping(node *yaml.Node) bool    { return resolved(node).Kind == yaml.MappingNode }
func isList(node *yaml.Node) bool       { return resolved(node).Kind == yaml.SequenceNode }
func isCollection(node *yaml.Node) bool { return isMapping(node) || isList(node) }

func hasAnchor(node *yaml.Node) bool {
	return node.Anchor != "" || slices.ContainsFunc(node.Content, hasAnchor)
}

// textOf returns a scalar as it is written, so that 007, 1.10 and no stay what they are.
func textOf(node *yaml.Node) string {
	if isNull(node) {
		return ""
	}
	return strings.TrimSpace(resolved(node).Value)
}

// A pair belongs to a mapping. Its value may be an alias.
type pair struct {
	line  int
	key   string
	value *yaml.Node
}

// mappings remembers the pairs of each mapping, so that merges of merges stay cheap. They are nil while it is read.
type mappings map[*yaml.Node][]pair

// pairsOf returns the pairs of a mapping or of null, followed by those that it merges with "<<".
func (m mappings) pairsOf(node *yaml.Node) ([]pair, error) {
	node = resolved(node)
	if pairs, found := m[node]; pairs != nil {
		return pairs, nil
	} else if found {
		return nil, fmt.Errorf("line %d: &%s is merged into itself", node.Line, node.Anchor)
	}
	m[node] = nil
	pairs, lines := []pair{}, make(map[string]int)
	var merged []*yaml.Node
	for both := range slices.Chunk(node.Content, 2) {
		x := pair{both[0].Line, strings.TrimSpace(resolved(both[0]).Value), both[1]}
		switch {
		case isCollection(both[0]):
			return nil, fmt.Errorf("line %d: a key is not a string; put quotes around brackets and braces", x.line)
		case lines[x.key] != 0:
			return nil, fmt.Errorf("line %d: %q is already in line %d; write it once", x.line, x.key, lines[x.key])
		case x.key != "<<":
			pairs = append(pairs, x)
		case isList(x.value):
			merged = resolved(x.value).Content
		default:
			merged = both[1:]
		}
		lines[x.key] = x.line
	}
	for _, source := range merged {
		if !isMapping(source) {
			return nil, fmt.Errorf("line %d: only a mapping can be merged, as with <<: *defaults", source.Line)
		}
		more, err := m.pairsOf(source)
		if err != nil {
			return nil, err
		}
		for _, x := range more {
			if lines[x.key] == 0 {
				lines[x.key] = x.line
				pairs = append(pairs, x)
			}
		}
	}
	m[node] = pairs
	return pairs, nil
}
