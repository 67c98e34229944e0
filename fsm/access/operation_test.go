package access

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"lockd/gate"
)

// token returns the hash of a token that a test calls by a word, or no hash for "".
func token(word string) (h Hash) {
	copy(h[:], word)
	return h
}

// mustApply applies operations that must be accepted and must not change the registry before.
func mustApply(t testing.TB, r *Registry, ops ...Op) *Registry {
	t.Helper()
	for _, op := range ops {
		header, users := r.header, slices.Clone(r.users)
		after, result := r.Apply(&Command{Caller: gate.Caller{User: Root}, Op: op}, Moment{Level: 5})
		if result.Code != Accepted {
			t.Fatalf("%T %+v: %+v", op, op, result)
		}
		if r.header != header || !slices.Equal(r.users, users) {
			t.Fatalf("%T changed the registry that it was applied to", op)
		}
		r = after
	}
	return r
}

// wantRefused checks that a registry refuses an operation, does not change, and says part.
func wantRefused(t *testing.T, what string, r *Registry, op Op, code Code, part string) {
	t.Helper()
	after, result := r.Apply(&Command{Caller: gate.Caller{User: Root}, Op: op}, Moment{Level: 5})
	if result.Code != code || !strings.Contains(result.Message, part) {
		t.Errorf("%s: result is %+v, want code %d and %q", what, result, code, part)
	}
	if after != r {
		t.Errorf("%s: a refused operation changed the registry", what)
	}
}

// wantUser checks to whom a token belongs; nobody is "".
func wantUser(t *testing.T, r *Registry, word, name string) {
	t.Helper()
	got := ""
	if c, found := r.ByToken(token(word)); found && r.Accepts(c) {
		got = c.User.Name()
	}
	if got != name {
		t.Errorf("the token %s belongs to %q, want %q", word, got, name)
	}
}

func add(t testing.TB, name string, rules ...string) *AddUser {
	t.Helper()
	return &AddUser{Name: name, Token: token(name + "-1"), Rules: mustRules(t, rules...)}
}

func TestAUserMayDoWhatTheRulesAllow(t *testing.T) {
	r := mustApply(t, new(Registry), add(t, "ci", "lock prod/*"), add(t, "ann", "read *"))
	wantUser(t, r, "ci-1", "ci")
	wantUser(t, r, "ann-1", "ann")
	wantUser(t, r, "ben-1", "")
	wantUser(t, r, "", "")
	ci := r.ByName("ci").ID()
	if rule, ok := r.RulesOf(ci).Allows(Lock, mustName(t, "prod/api")); !ok || ci.Name() != "ci" {
		t.Errorf("ci may not lock prod/api: %q", rule)
	}
	changed := mustApply(t, r, &SetRules{Name: "ci", Rules: mustRules(t, "read prod")})
	if _, ok := changed.RulesOf(ci).Allows(Lock, mustName(t, "prod/api")); ok {
		t.Error("ci may still lock prod/api after its rule was withdrawn")
	}
	if _, ok := r.RulesOf(ci).Allows(Lock, mustName(t, "prod/api")); !ok {
		t.Error("the operation changed the registry that it was applied to")
	}
	wantRefused(t, "rules for a stranger", r, &SetRules{Name: "ben"}, NotUser, "lockctl user list")
}

func TestAUserWhoIsAddedAgainIsANewOne(t *testing.T) {
	r := mustApply(t, new(Registry), add(t, "ann", "admin"), add(t, "ci", "lock prod"))
	former := r.ByName("ci").ID()
	r = mustApply(t, r, &RotateToken{Name: "ci", Token: token("ci-2")}, &RemoveUser{Name: "ci"})
	wantUser(t, r, "ci-1", "")
	wantUser(t, r, "ci-2", "")
	if r.ByName("ci") != nil || r.Accepts(gate.Caller{User: former}) || r.RulesOf(former) != nil {
		t.Error("a removed user still has rules")
	}
	wantRefused(t, "remove nobody", r, &RemoveUser{Name: "ci"}, NotUser, `"ci" is not a user`)
	r = mustApply(t, r, add(t, "ci", "lock prod"))
	if now := r.ByName("ci").ID(); now == former || r.Accepts(gate.Caller{User: former}) {
		t.Errorf("the new user has the id %s, the former one had %s", now, former)
	}
}

func TestTheFormerTokenWorksUntilTheNextRotation(t *testing.T) {
	r := mustApply(t, new(Registry), add(t, "ci"), &RotateToken{Name: "ci", Token: token("ci-2")})
	wantUser(t, r, "ci-1", "ci")
	wantUser(t, r, "ci-2", "ci")
	r = mustApply(t, r, &RotateToken{Name: "ci", Token: token("ci-3")})
	wantUser(t, r, "ci-1", "")
	wantUser(t, r, "ci-2", "ci")
	wantUser(t, r, "ci-3", "ci")
	r = mustApply(t, r, &RotateToken{Name: "ci", Token: token("ci-4"), Now: true})
	wantUser(t, r, "ci-2", "")
	wantUser(t, r, "ci-3", "")
	wantUser(t, r, "ci-4", "ci")
	wantRefused(t, "a stranger's token", r, &RotateToken{Name: "ben", Token: token("x")}, NotUser, "lockctl user list")
	wantRefused(t, "no token", r, &RotateToken{Name: "ci"}, Invalid, "needs a token")
}

func TestARepeatedOperationChangesNothing(t *testing.T) {
	r := mustApply(t, new(Registry), add(t, "ci", "lock prod"))
	if again := mustApply(t, r, add(t, "ci", "lock prod")); again != r {
		t.Error("a repeated AddUser changed the registry")
	}
	rotate := &RotateToken{Name: "ci", Token: token("ci-2")}
	r = mustApply(t, r, rotate, rotate)
	wantUser(t, r, "ci-1", "ci")
	r = mustApply(t, r, &RotateToken{Name: "ci", Token: token("ci-3")})
	wantRefused(t, "a rotation that comes late", r, rotate, TokenUsed, "make a new one")
	r = mustApply(t, r, &RotateToken{Name: "ci", Token: token("ci-3"), Now: true})
	wantUser(t, r, "ci-2", "")
}

func TestARegistryCanBeChangedInTwoWays(t *testing.T) {
	r := mustApply(t, new(Registry), add(t, "a"), add(t, "b"), add(t, "c"))
	ann, ben := mustApply(t, r, add(t, "ann")), mustApply(t, r, add(t, "ben"))
	if ann.ByName("ann") == nil || ann.ByName("ben") != nil || ben.ByName("ben") == nil {
		t.Error("one change is part of the other")
	}
}

func TestTwoUsersNeverShareANameOrAToken(t *testing.T) {
	r := mustApply(t, new(Registry), add(t, "ci"), add(t, "ann"), &RotateToken{Name: "ci", Token: token("ci-2")})
	wantRefused(t, "same name", r, &AddUser{Name: "ci", Token: token("x")}, NameTaken, "lockctl user set ci")
	for _, used := range []string{"ci-1", "ci-2"} {
		wantRefused(t, "add with a used token", r, &AddUser{Name: "ben", Token: token(used)}, TokenUsed, "make a new one")
		wantRefused(t, "rotate to a used token", r, &RotateToken{Name: "ann", Token: token(used)}, TokenUsed, "make a new one")
	}
}

func TestAnOpenClusterNeedsNoUsers(t *testing.T) {
	if !Open().May(gate.Nobody, Admin, gate.Name{}) {
		t.Error("an open cluster needs a token")
	}
	for _, r := range []*Registry{new(Registry), mustApply(t, Open(), &CloseAccess{})} {
		if r.Accepts(gate.Caller{}) || r.RulesOf(gate.Nobody) != nil || !r.May(Root, Admin, gate.Name{}) {
			t.Error("a closed cluster lets nobody in, or keeps root out")
		}
	}
}

func TestOnlyAnAdminWithAValidTokenChangesUsers(t *testing.T) {
	r := mustApply(t, new(Registry), add(t, "ann", "admin"), add(t, "ci", "break *"), &RotateToken{Name: "ann", Token: token("ann-2"), Now: true})
	ann := r.ByName("ann").ID()
	for caller, want := range map[gate.Caller]Code{
		{}: Unauthenticated, {User: ann}: Unauthenticated, {User: r.ByName("ci").ID()}: Forbidden, {User: ann, Serial: 1}: Accepted,
	} {
		_, got := r.Apply(&Command{Caller: caller, Op: &RemoveUser{Name: "ci"}}, Moment{Level: 5})
		if got.Code != want {
			t.Errorf("%v: code %d, want %d", caller, got.Code, want)
		}
	}
}

func TestInvalidUsersAreRefused(t *testing.T) {
	for _, name := range []string{"ci", "ann.smith@example.com", "7", "a_b-c", strings.Repeat("a", MaxNameBytes)} {
		mustApply(t, new(Registry), add(t, name))
	}
	for name, part := range map[string]string{
		"": "use a letter", "Ann": "lower case", "-a": "use a letter", "a b": "use a letter", "a:b": "use a letter", "\u00e9": "use a letter",
		"a\n": "use a letter", strings.Repeat("a", MaxNameBytes+1): "at most 64", "root": "use another one", "nobody": "use another one",
	} {
		wantRefused(t, name, new(Registry), add(t, name), Invalid, part)
	}
	wantRefused(t, "no token", new(Registry), &AddUser{Name: "ci"}, Invalid, "needs a token")

	r := mustApply(t, new(Registry), add(t, "ci"))
	ref := func(text string) gate.Name { return gate.Name{Kind: gate.Reference, Text: text} }
	for what, rule := range map[string]Rule{
		"nothing": {}, "no verb": {Prefix: true}, "a newer verb": {Verb: Admin + 1, Prefix: true}, "no pattern": {Verb: Lock},
		"all references": {Verb: Lock, Name: ref(""), Prefix: true}, "a text of no kind": {Verb: Lock, Name: gate.Name{Text: "a"}, Prefix: true},
		"a newer kind": {Verb: Lock, Name: gate.Name{Kind: 3, Text: "a"}}, "admin of a part": {Verb: Admin, Name: ref("a")},
		"too long": {Verb: Lock, Name: ref(strings.Repeat("a", gate.MaxNameBytes+1))}, "not UTF-8": {Verb: Lock, Name: ref("\xff")},
	} {
		wantRefused(t, what, r, &SetRules{Name: "ci", Rules: Rules{rule}}, Invalid, "is not a rule")
		wantRefused(t, what, r, &AddUser{Name: "ann", Token: token("x"), Rules: Rules{rule}}, Invalid, "is not a rule")
	}
	many := slices.Repeat(mustRules(t, "read prod"), MaxRules+1)
	wantRefused(t, "too many rules", r, &SetRules{Name: "ci", Rules: many}, Invalid, "33 rules exceed the limit of 32")
	mustApply(t, r, &SetRules{Name: "ci", Rules: many[1:]})
}

// manyUsers returns a registry with n users.
func manyUsers(t testing.TB, n int) *Registry {
	t.Helper()
	users := make([]*User, n)
	for i := range users {
		name := fmt.Sprintf("u%d", i)
		users[i] = &User{Name: name, Number: 1 + uint64(i), Token: token(name), Former: token(name + "-0")}
	}
	r, err := Load(Header{LastNumber: uint64(n)}, users)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestTheNumberOfUsersIsLimited(t *testing.T) {
	r := manyUsers(t, MaxUsers)
	wantRefused(t, "one more", r, add(t, "ci"), Full, "lockctl user remove NAME")
	mustApply(t, r, &RemoveUser{Name: "u7"}, add(t, "ci"))
}

func TestLoadReturnsWhatTheRegistryHad(t *testing.T) {
	r := mustApply(t, Open(), add(t, "ann"), add(t, "ci", "lock prod"), add(t, "ben", "admin"),
		&RotateToken{Name: "ci", Token: token("ci-2")}, &RemoveUser{Name: "ann"}, &RemoveUser{Name: "ben"})
	if got, err := Load(r.Header(), slices.Collect(r.All())); err != nil || !reflect.DeepEqual(got, r) {
		t.Errorf("loaded %+v, %v, want %+v", got, err, r)
	}

	user := func(name string, number uint64, tokens ...string) *User {
		u := &User{Name: name, Number: number, Token: token(tokens[0])}
		if len(tokens) > 1 {
			u.Former = token(tokens[1])
		}
		return u
	}
	for what, users := range map[string][]*User{
		"no name": {user("", 2, "a")}, "name twice": {user("a", 2, "a"), user("a", 3, "b")}, "number twice": {user("a", 2, "a"), user("b", 2, "b")},
		"number of root": {user("a", 0, "a")}, "number after the last": {user("a", 10, "a")}, "no token": {user("a", 2, "")},
		"token twice": {user("a", 2, "a"), user("b", 3, "a")}, "former token twice": {user("a", 2, "a", "x"), user("b", 3, "b", "x")},
		"bad rule": {{Name: "a", Number: 2, Token: token("a"), Rules: Rules{{}}}},
		"too many": make([]*User, MaxUsers+1),
	} {
		if _, err := Load(Header{LastNumber: 9}, users); err == nil {
			t.Errorf("%s: loaded", what)
		}
	}
}

// Nodes apply an operation while no command is applied.
func BenchmarkApply(b *testing.B) {
	r := manyUsers(b, MaxUsers-1)
	op := add(b, "ci", "lock prod")
	for b.Loop() {
		mustApply(b, r, op)
	}
}
