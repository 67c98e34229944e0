package advice

import (
	"regexp"
	"slices"
	"strings"

	"lockd/cmd/lockctl/internal/exit"
	"lockd/fsm/access"
)

// ruleMistakes are patterns that are valid, because a name may contain almost anything, and are rarely meant.
var ruleMistakes = []struct{ pattern, advice string }{
	{`(?i)^keys?[ =/]|^keys:|^key: |^(kye|ky|ke|kay):|^--key`, "a key is written key:NAME"},
	{`(?i)^(refs?|reference|tree|path|prefix|pool|lock)[:=]`, "a reference is written without a prefix"},
	{`[,;|\s]`, "it is for one name, so give each name an --allow of its own"},
	{`["'‘’“”]`, "the quotes are part of the name"},
	{`[?\[\]{}^$%\\]|\.\+|/\.\.\.$`, "it is taken literally, and the only wildcard is a * at the end"},
	{`(?i)^(all|any|everything)$`, "write * for all names"},
	{`^[!-]`, "rules only allow, and have no options"},
}

// CheckRules returns a usage error for the first of the rules that looks mistyped.
func CheckRules(rules []string) error {
	for _, rule := range rules {
		_, pattern, _ := strings.Cut(strings.TrimSpace(rule), " ")
		for _, m := range ruleMistakes {
			if regexp.MustCompile(m.pattern).MatchString(strings.TrimSpace(pattern)) {
				return exit.Usagef("the rule %q looks mistyped: %s.\nIf it is right, add --literal.", rule, m.advice)
			}
		}
	}
	return nil
}

// SameRules reports whether the rules that a person has typed are those that the cluster has stored, in any order.
func SameRules(stored, typed []string) bool {
	var canonical []string
	for _, text := range typed {
		rule, err := access.ParseRule(text)
		if err != nil {
			return false
		}
		canonical = append(canonical, rule.String())
	}
	slices.Sort(canonical)
	return slices.Equal(slices.Compact(canonical), slices.Sorted(slices.Values(stored)))
}
