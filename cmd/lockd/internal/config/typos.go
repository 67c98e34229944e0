package config

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"

	"lockd/cluster/datadir"
)

// typoIn describes a character in the value of e that only looks like ASCII, or returns "". YAML accepts
// such a value, so a data-dir in curly quotes would silently name another directory. Between real
// quotes, every character counts as meant.
func typoIn(e entry) string {
	for _, node := range slices.Concat([]*yaml.Node{e.value}, e.value.Content) {
		if node.Kind != yaml.ScalarNode || node.Style != 0 {
			continue
		}
		for _, r := range node.Value {
			if name := lookalike(r); name != "" {
				return fmt.Sprintf("the value of %s contains %s (%U), which YAML takes as part of it: "+
					"type the value again, or put it in plain quotes if the character is intended", e.key, name, r)
			}
		}
	}
	return ""
}

// lookalike names a character that word processors and web pages put in place of ASCII. It returns ""
// for other characters.
func lookalike(r rune) string {
	switch {
	case r < utf8.RuneSelf:
		return ""
	case strings.ContainsRune("“”„«»‘’‚", r):
		return "a curly quote"
	case unicode.Is(unicode.Zs, r):
		return "a non-breaking or typographic space"
	case unicode.Is(unicode.Pd, r) || r == '−':
		return "a typographic dash"
	case r == '：':
		return "a full-width colon"
	case unicode.Is(unicode.Cf, r):
		return "an invisible character"
	}
	return ""
}

// checkTypos deals with the values that passed all checks although they contain a curly quote or the
// like. It refuses those with which no node can have run, and warns of the others.
func (l *Loader) checkTypos() error {
	c := &l.config
	paths := c.paths()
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
