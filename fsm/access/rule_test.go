package access

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"lockd/gate"

	"pgregory.net/rapid"
)

func mustRules(t testing.TB, texts ...string) Rules {
	t.Helper()
	var rules Rules
	for _, text := range texts {
		r, err := ParseRule(text)
		if err != nil {
			t.Fatal(err)
		}
		rules = append(rules, r)
	}
	return rules
}

// mustName returns the name that a request gives: a reference in any form, a key after "key:", or
// the zero name for "the cluster".
func mustName(t testing.TB, text string) gate.Name {
	t.Helper()
	if text == "the cluster" {
		return gate.Name{}
	}
	parse := gate.ParseReference
	text, isKey := strings.CutPrefix(text, "key:")
	if isKey {
		parse = gate.ParseKey
	}
	name, err := parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return name
}

// Each line says what a user with the given rules may do.
var whatRulesAllow = []string{
	"lock prod: may lock prod",
	"lock prod: may lock prod/api/db",
	"lock prod: may lock /prod//api/",
	"lock prod: may not lock production",
	"lock prod: may not lock Prod",
	"lock prod: may not lock staging/prod",
	"lock prod: may not lock prod/../staging",
	"lock prod: may not lock pro",
	"lock prod: may not lock key:prod",
	"lock prod: may not lock key:prod/api",
	"lock prod: may not lock the cluster",
	"lock /prod//api/../: may lock prod/db",

	"lock prod/*: may lock prod/api",
	"lock prod/*: may lock prod/api/db",
	"lock prod/*: may not lock prod",
	"lock prod/*: may not lock prod/",
	"lock prod/*: may not lock production",
	"lock prod/*: may not lock key:prod/api",
	"lock prod*: may lock prod",
	"lock prod*: may lock production/db",
	"lock prod/a*: may lock prod/api/db",
	"lock prod/a*: may not lock prod/db",

	"lock key:deploy: may lock key:deploy",
	"lock key:deploy: may not lock key:deploy/api",
	"lock key:deploy: may not lock key:deploy ",
	"lock key:deploy: may not lock deploy",
	"lock key:deploy*: may lock key:deploy/api",
	"lock key:*: may lock key:..",
	"lock key:*: may not lock deploy",
	"lock key:*: may not lock the cluster",
	"lock key:a//b: may not lock key:a/b",
	"lock /key:a: may lock /key:a/b",
	"lock /key:a: may not lock key:a",

	"lock *: may lock prod",
	"lock *: may lock key:deploy",
	"lock *: may lock the cluster",

	"lock cafe\u0301: may lock caf\u00e9/api",
	"lock caf\u00e9/*: may lock cafe\u0301/api",
	"lock cafe*: may not lock cafe\u0301",
	"lock key:cafe\u0301: may not lock key:caf\u00e9",

	"read prod: may read prod",
	"read prod: may not lock prod",
	"lock prod: may read prod",
	"lock prod: may not break prod",
	"break prod: may lock prod",
	"break prod: may break prod",
	"break prod: may not admin prod",
	"break *: may not admin the cluster",
	"admin: may break prod",
	"admin: may lock key:deploy",
	"admin: may admin the cluster",

	"read *, lock prod: may read staging",
	"read *, lock prod: may lock prod",
	"read *, lock prod: may not lock staging",
}

func TestWhatRulesAllow(t *testing.T) {
	for _, sentence := range whatRulesAllow {
		rules, question, _ := strings.Cut(sentence, ": may ")
		question, no := strings.CutPrefix(question, "not ")
		word, name, _ := strings.Cut(question, " ")
		verb, err := ParseVerb(word)
		if err != nil {
			t.Fatal(err)
		}
		if r, ok := mustRules(t, strings.Split(rules, ", ")...).Allows(verb, mustName(t, name)); ok == no {
			t.Errorf("%q is wrong: the rule is %q", sentence, r)
		}
	}
}

func TestAllowsNamesTheRule(t *testing.T) {
	rules := mustRules(t, "read *", "lock prod/*", "lock key:a")
	if r, ok := rules.Allows(Lock, mustName(t, "prod/api")); !ok || r.String() != "lock prod/*" {
		t.Errorf("the rule is %q, %v", r, ok)
	}
}

func TestATreeLockIsShownToWhomItKeepsOut(t *testing.T) {
	rules := mustRules(t, "lock prod/api", "read staging/*", "read key:a/b")
	for name, want := range map[string]bool{"prod": true, "prod/api/db": true, "staging": true, "prod/db": false, "production": false, "pro": false, "key:a": false} {
		if rules.Sees(mustName(t, name), gate.Tree) != want {
			t.Errorf("a tree lock on %s is shown: %v", name, !want)
		}
	}
	if rules.Sees(mustName(t, "prod"), gate.Node) {
		t.Error("a lock on prod alone is shown to a user of prod/api")
	}
}

func TestZeroValuesAllowNothing(t *testing.T) {
	for _, name := range []gate.Name{{}, mustName(t, "prod"), mustName(t, "key:prod")} {
		if _, ok := mustRules(t, "admin").Allows(0, name); ok {
			t.Errorf("a route without a right is open for %v", name)
		}
		for _, r := range []Rule{{}, {Verb: Admin, Name: gate.Name{Kind: gate.Reference, Text: "x"}}, {Prefix: true}} {
			if _, ok := (Rules{r}).Allows(Read, name); ok {
				t.Errorf("%+v allows %v", r, name)
			}
		}
	}
}

func TestRulesHaveOneForm(t *testing.T) {
	for text, want := range map[string]string{
		"  lock   prod ": "lock prod", "lock /prod//./api/": "lock prod/api", "lock prod/x/../*": "lock prod/*", "read *": "read *",
		"admin": "admin", "lock /key:a": "lock /key:a", "lock /Key:a*": "lock /Key:a*", "lock key: a": "lock key: a",
		"break cafe\u0301*": "break caf\u00e9*", "lock team a": "lock team a", "lock team *": "lock team *", "lock key:*": "lock key:*",
	} {
		if got := mustRules(t, text)[0].String(); got != want {
			t.Errorf("%q is %q, want %q", text, got, want)
		}
	}
}

func TestABadRuleIsExplained(t *testing.T) {
	for _, c := range []struct{ text, part string }{
		{"", "such as `lock prod`"},
		{"prod", `"prod" is not a permission: use read, lock, break or admin`},
		{"Lock prod", "in lower case"},
		{"deny prod", "use read, lock, break or admin"},
		{"lock", "`lock prod` for prod and all below it"},
		{"lock ", "`lock *` for everything"},
		{"admin prod", "write `admin`, or `break prod`"},
		{"admin *", "write `admin`"},
		{"lock prod/*/db", "`prod/*`, which allows more"},
		{"lock *prod", "`*` is allowed only at the end"},
		{"lock prod/**", "`*` is allowed only at the end"},
		{"lock key:a*b", "`key:a*`, which allows more"},
		{"lock prod/.*", "not regular expressions"},
		{"lock .*", "not regular expressions"},
		{"lock key:.*", "not regular expressions"},
		{"lock /*", "there is nothing before the slash"},
		{"lock x/../*", "there is nothing before the slash"},
		{"lock key:", "`key:*` for all keys"},
		{"lock KEY:deploy", "write `key:` in lower case, or `/KEY:deploy` for a reference"},
		{"lock ..", "above the root"},
		{"lock /", "nothing is left"},
		{"lock a\nb", "control character"},
		{"lock a\xff", "UTF-8"},
		{"lock " + strings.Repeat("a", 513), "longer than 512 bytes"},
		{"lock ./ a", "a leading or trailing space"},
		{"lock a /", "a leading or trailing space"},
	} {
		r, err := ParseRule(c.text)
		if err == nil || !strings.Contains(err.Error(), c.part) {
			t.Errorf("%q is %q, %v; want the error %q", c.text, r, err, c.part)
		}
	}
}

func FuzzParseRule(f *testing.F) {
	for _, text := range []string{"admin", "lock prod/*", "read *", "break key:a*", "lock key:*", "lock /key:/ x", "lock cafe\u0301 *", "lock \u212aey:"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		r, err := ParseRule(text)
		if err != nil {
			return
		}
		if again, err := ParseRule(r.String()); err != nil || again != r {
			t.Errorf("%q is %+v and written as %q, which is %+v, %v", text, r, r, again, err)
		}
		if !r.valid() {
			t.Errorf("%q is %+v, which the registry refuses", text, r)
		}
		if _, ok := (Rules{r}).Allows(Read, r.Name); !ok {
			t.Errorf("%q does not match %v", r, r.Name)
		}
	})
}

// universe has all names of up to three short segments, and keys with the same texts.
func universe() []gate.Name {
	var names []gate.Name
	texts := []string{"a", "b", "ab"}
	for depth, longer := 1, texts; depth <= 3; depth++ {
		texts, longer = longer, nil
		for _, text := range texts {
			names = append(names, gate.Name{Kind: gate.Reference, Text: text}, gate.Name{Kind: gate.Key, Text: text})
			longer = append(longer, text+"/a", text+"/b", text+"/ab")
		}
	}
	return names
}

// slowRule is a rule as the documentation has it: a list of verbs and a regular expression.
type slowRule struct {
	verbs   []string
	pattern *regexp.Regexp
}

func newSlowRule(text string) slowRule {
	verb, pattern, _ := strings.Cut(text, " ")
	verbs := []string{"read", "lock", "break", "admin"}
	beginning, isBeginning := strings.CutSuffix(pattern, "*")
	expression := "^" + regexp.QuoteMeta(beginning)
	switch {
	case verb == "admin" || pattern == "*":
		expression = ""
	case isBeginning:
	case strings.HasPrefix(pattern, "key:"):
		expression += "$"
	default:
		expression += "(/.*)?$"
	}
	return slowRule{verbs[:slices.Index(verbs, verb)+1], regexp.MustCompile(expression)}
}

func (r *slowRule) allows(verb string, name gate.Name) bool {
	text := name.Text
	if name.Kind == gate.Key {
		text = "key:" + text
	}
	return slices.Contains(r.verbs, verb) && r.pattern.MatchString(text)
}

var anyRule = rapid.Custom(func(t *rapid.T) string {
	verb := rapid.SampledFrom([]string{"read", "lock", "break"}).Draw(t, "verb")
	pattern := rapid.StringMatching(`(key:)?(a|b|ab)(/(a|b|ab))?(/?\*)?`).Draw(t, "pattern")
	return rapid.SampledFrom([]string{verb + " " + pattern, verb + " " + pattern, verb + " " + pattern, verb + " *", "admin"}).Draw(t, "rule")
})

func TestRulesAllowWhatASlowImplementationAllows(t *testing.T) {
	names := universe()
	rapid.Check(t, func(t *rapid.T) {
		texts := rapid.SliceOfN(anyRule, 0, 3).Draw(t, "rules")
		var rules Rules
		var slow []slowRule
		for _, text := range texts {
			r, err := ParseRule(text)
			if err != nil {
				t.Fatal(err)
			}
			rules, slow = append(rules, r), append(slow, newSlowRule(text))
		}
		readable := make(map[gate.Name]bool)
		for _, name := range names {
			for v := Read; v <= Admin; v++ {
				by := slices.IndexFunc(slow, func(r slowRule) bool { return r.allows(v.String(), name) })
				r, ok := rules.Allows(v, name)
				if ok != (by >= 0) || ok && r != rules[by] {
					t.Fatalf("%q: %v %v %q is %v by %q", texts, v, name.Kind, name, ok, r)
				}
				readable[name] = readable[name] || ok
			}
		}
		checkTrees(t, names, readable, rules)
	})
}

// checkTrees checks that whoever may use a reference may use all below it, and sees a tree lock
// exactly if some name that it covers is readable.
func checkTrees(t *rapid.T, names []gate.Name, readable map[gate.Name]bool, rules Rules) {
	for _, top := range names {
		sees := readable[top]
		if rules.Sees(top, gate.Node) != sees {
			t.Fatalf("sees the lock on %v %q: %v", top.Kind, top, !sees)
		}
		for _, name := range names {
			if top.Kind == gate.Reference && name.Kind == gate.Reference && strings.HasPrefix(name.Text, top.Text+"/") {
				if readable[top] && !readable[name] {
					t.Fatalf("%q is readable, and %q below it is not", top, name)
				}
				sees = sees || readable[name]
			}
		}
		if rules.Sees(top, gate.Tree) != sees {
			t.Fatalf("sees the tree lock on %v %q: %v", top.Kind, top, !sees)
		}
	}
}

func BenchmarkAllows(b *testing.B) {
	var texts []string
	for i := range MaxRules {
		texts = append(texts, fmt.Sprintf("lock team/service-%02d/*", i))
	}
	rules, name := mustRules(b, texts...), mustName(b, "team/service-31/deploy")
	b.ReportAllocs()
	for b.Loop() {
		if _, ok := rules.Allows(Lock, name); !ok {
			b.Fatal("refused")
		}
	}
}
