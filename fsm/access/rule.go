package access

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"lockd/gate"
)

// Verb is what a rule allows. Each verb includes all lower ones.
type Verb uint8

const (
	// Read looks, lists and watches.
	Read Verb = 1
	// Lock acquires, with every option, and releases.
	Lock Verb = 2
	// Break takes locks from others.
	Break Verb = 3
	// Admin is everything, the cluster and backups included.
	Admin Verb = 4
)

// String returns the word for the verb in a rule, or "" if there is no such verb.
func (v Verb) String() string {
	switch v {
	case Read:
		return "read"
	case Lock:
		return "lock"
	case Break:
		return "break"
	case Admin:
		return "admin"
	}
	return ""
}

// ParseVerb is the inverse of String. The error lists the verbs.
func ParseVerb(word string) (Verb, error) {
	for v := Read; v <= Admin; v++ {
		if v.String() == word {
			return v, nil
		}
	}
	return 0, fmt.Errorf("%q is not a permission: use read, lock, break or admin, in lower case", word)
}

// Rule allows a verb on the names that match its pattern. Rules are made by ParseRule.
type Rule struct {
	Verb Verb
	// Name is the pattern: a key, or a reference with all below it. With Prefix it is how the
	// names begin. Kind 0, with Prefix and no text, matches everything.
	Name   gate.Name
	Prefix bool
}

// keyPrefix begins the patterns for keys.
const keyPrefix = "key:"

// hasKeyPrefix reports whether text begins with keyPrefix, in any case.
func hasKeyPrefix(text string) bool {
	return len(text) >= len(keyPrefix) && strings.EqualFold(text[:len(keyPrefix)], keyPrefix)
}

// String returns the rule in the form that ParseRule reads.
func (r Rule) String() string {
	if r.Verb == Admin {
		return "admin"
	}
	return r.Verb.String() + " " + r.pattern()
}

func (r *Rule) pattern() string {
	text := r.Name.Text
	switch {
	case r.Name.Kind == gate.Key:
		text = keyPrefix + text
	case hasKeyPrefix(text):
		text = "/" + text
	}
	if r.Prefix {
		text += "*"
	}
	return text
}

// ParseRule reads a rule such as "lock prod/*" and makes its name canonical. The error says
// what to write instead.
//
// A space within the pattern is part of the name. A reference that begins with "key:" is written
// with a slash before it. A name that has a "*", or a space at its end, cannot be a pattern by
// itself, but a shorter beginning with "*" matches it.
func ParseRule(text string) (Rule, error) {
	word, pattern, _ := strings.Cut(strings.TrimSpace(text), " ")
	pattern = strings.TrimSpace(pattern)
	verb, err := ParseVerb(word)
	switch {
	case err != nil:
		return Rule{}, fmt.Errorf("a rule is a permission and a pattern, such as `lock prod`: %w", err)
	case verb == Admin && pattern != "":
		return Rule{}, fmt.Errorf("admin allows everything and takes no pattern: write `admin`, or `break %s` for "+
			"the locks alone", pattern)
	case verb != Admin && pattern == "":
		return Rule{}, fmt.Errorf("%s what? Write `%[1]s prod` for prod and all below it, `%[1]s key:deploy` for a key, or `%[1]s *` for everything", verb)
	case verb == Admin || pattern == "*":
		return Rule{Verb: verb, Prefix: true}, nil
	}
	r := Rule{Verb: verb}
	if r.Name, r.Prefix, err = parsePattern(pattern); err != nil {
		return Rule{}, fmt.Errorf("the pattern %q: %w", pattern, err)
	}
	if strings.TrimSpace(r.pattern()) != r.pattern() {
		return Rule{}, fmt.Errorf("the pattern %q: a leading or trailing space would be lost: write a shorter prefix "+
			"and `*`", pattern)
	}
	return r, nil
}

// parsePattern reads every pattern but "*".
func parsePattern(pattern string) (name gate.Name, prefix bool, err error) {
	key, isKey := strings.CutPrefix(pattern, keyPrefix)
	switch {
	case isKey && key == "":
		return name, false, errors.New("write the key after `key:`, or `key:*` for all keys")
	case isKey:
		name, err = gate.ParseKey(key)
	case hasKeyPrefix(pattern):
		return name, false, fmt.Errorf("write `key:` in lower case, or `/%s` for a reference", pattern)
	default:
		// The "*" counts as a part of the name, so that "a//b/*" begins with "a/b/".
		name, err = gate.ParseReference(pattern)
	}
	if err != nil {
		return name, false, err
	}
	name.Text, prefix = strings.CutSuffix(name.Text, "*")
	switch {
	case strings.Contains(name.Text, "*"):
		before, _, _ := strings.Cut(pattern, "*")
		return name, false, fmt.Errorf("`*` is allowed only at the end: write a rule for each name, or use `%s*`, "+
			"which allows more", before)
	case prefix && strings.HasSuffix("/"+name.Text, "/."):
		return name, false, errors.New("patterns are not regular expressions: `*` alone matches any text")
	case !isKey && name.Text == "":
		return name, false, errors.New("there is nothing before the slash: write `*` for everything")
	}
	return name, prefix, nil
}

// valid reports whether ParseRule can have returned the rule. It does not ask whether the name is
// canonical, because that depends on the Go release. If it is not, the rule matches nothing.
func (r *Rule) valid() bool {
	if r.Verb < Read || r.Verb > Admin {
		return false
	}
	if r.Name == (gate.Name{}) {
		return r.Prefix
	}
	// References follow the rules for keys, too.
	_, err := gate.ParseKey(r.Name.Text)
	allKeys := r.Name == gate.Name{Kind: gate.Key} && r.Prefix
	return r.Verb != Admin && (r.Name.Kind == gate.Key || r.Name.Kind == gate.Reference) && (err == nil || allKeys)
}

// matches reports whether the rule is for a name. The zero name stands for the whole cluster.
func (r *Rule) matches(name gate.Name) bool {
	if r.Name.Kind != 0 && r.Name.Kind != name.Kind {
		return false
	}
	rest, found := strings.CutPrefix(name.Text, r.Name.Text)
	return found && (r.Prefix || rest == "" || name.Kind == gate.Reference && rest[0] == '/')
}

// Rules are all that a user may do. Their order means nothing.
type Rules []Rule

// Allows reports whether a rule allows verb on name, which is in canonical form, and returns
// that rule. A tree lock on a name covers only what the same rule allows. The zero name stands
// for the whole cluster: it needs `admin`, or a rule with the pattern `*`.
func (rules Rules) Allows(verb Verb, name gate.Name) (Rule, bool) {
	for i := range rules {
		if r := &rules[i]; verb >= Read && verb <= r.Verb && r.matches(name) {
			return *r, true
		}
	}
	return Rule{}, false
}

// Sees reports whether a hold or a request on name is shown: it covers a name that the rules
// allow to read. So a tree lock on prod is shown to a user who may read only prod/api, whom it
// can keep out.
func (rules Rules) Sees(name gate.Name, scope gate.Scope) bool {
	if _, ok := rules.Allows(Read, name); ok {
		return true
	}
	if scope != gate.Tree || name.Kind != gate.Reference {
		return false
	}
	return slices.ContainsFunc(rules, func(r Rule) bool {
		rest, found := strings.CutPrefix(r.Name.Text, name.Text)
		return found && r.Name.Kind == gate.Reference && strings.HasPrefix(rest, "/")
	})
}

// NextReadable returns the first name at or after from, in the order of kind and text, that the
// rules allow to read. With it a list skips any number of hidden names in one step.
func (rules Rules) NextReadable(from gate.Name) (next gate.Name, found bool) {
	if _, ok := rules.Allows(Read, from); ok {
		return from, true
	}
	before := func(a, b gate.Name) bool { return a.Kind < b.Kind || a.Kind == b.Kind && a.Text < b.Text }
	for _, r := range rules {
		// Other names, such as prod-2, stand between prod and the names below it.
		for _, n := range []gate.Name{r.Name, {Kind: r.Name.Kind, Text: r.Name.Text + "/"}} {
			if r.matches(n) && before(from, n) && (!found || before(n, next)) {
				next, found = n, true
			}
		}
	}
	return next, found
}

// Strings returns the rules in the form that ParseRule reads.
func (rules Rules) Strings() []string {
	texts := make([]string, len(rules))
	for i, r := range rules {
		texts[i] = r.String()
	}
	return texts
}
