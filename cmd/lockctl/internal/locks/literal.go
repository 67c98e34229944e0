package locks

import (
	"slices"
	"strings"
	"unicode"
)

// People write names as they would for a shell: 'prod/*', "$list", 'prod/$APP'. All of these are valid, and none does
// what it seems to do, so lockctl takes them only with --literal. docs/lockctl/mistakes.md lists the rules.

// RuleForAll returns why no command takes name without --literal, or "".
func RuleForAll(name string) string {
	if strings.Contains(name, "*") {
		return "contains *, but there are no wildcards"
	}
	return ""
}

// RuleForNew is RuleForAll for a name that is to be locked or frozen.
func (k Kind) RuleForNew(name string) string {
	lacksSlash := func(word string) bool { return !strings.Contains(word, "/") }
	switch words := ListWords(name); {
	case strings.ContainsAny(name, "${}"):
		return "contains $, { or }, like a variable that was not expanded"
	case k == Reference && strings.Contains(name+"/", "/.../"):
		return "contains /..., but there are no wildcards"
	case k == Reference && len(words) > 1 && !slices.ContainsFunc(words, lacksSlash):
		return "is one name, not a list"
	}
	return RuleForAll(name)
}

// ListWords splits an argument at commas and white space.
func ListWords(arg string) []string {
	return strings.FieldsFunc(arg, func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
}
