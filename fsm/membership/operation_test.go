package membership

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// mustApply applies operations that must be accepted.
func mustApply(t *testing.T, r *Registry, ops ...Op) *Registry {
	t.Helper()
	for _, op := range ops {
		after, result := r.Apply(op)
		if result.Code != Accepted {
			t.Fatalf("%T %+v: %+v", op, op, result)
		}
		r = after
	}
	return r
}

// wantRefused checks that r refuses an operation, does not change, and says part.
func wantRefused(t *testing.T, what string, r *Registry, op Op, code Code, part string) {
	t.Helper()
	before := slices.Clone(r.members)
	after, result := r.Apply(op)
	if result.Code != code || !strings.Contains(result.Message, part) {
		t.Errorf("%s: result is %+v, want code %d and %q", what, result, code, part)
	}
	if after != r || !slices.Equal(r.members, before) {
		t.Errorf("%s: a refused operation changed the registry", what)
	}
}

func join(word string) *Join { return &Join{ID: testID(word), Nonce: 7} }

func TestAnIDJoinsOnce(t *testing.T) {
	r := mustApply(t, new(Registry), &Bootstrap{IDs: []string{testID("n1")}}, join("n2"))
	if again, result := r.Apply(join("n2")); again != r || result.Code != Accepted {
		t.Errorf("the same machine asks again: %+v", result)
	}
	wantRefused(t, "another machine with the same join line", r, &Join{ID: testID("n2"), Nonce: 8}, Used, "lockctl member replace n2")
	wantRefused(t, "the id of a founder", r, join("n1"), Used, "used by another machine")

	_, servers := parseServers("n1 (n2)")
	r = mustApply(t, r, &Remove{Names: []string{"n2"}, Servers: servers})
	wantRefused(t, "a removed member comes back", r, join("n2"), Used, "lockctl member invite n2")
	r = mustApply(t, r, join("n2'"))
	if r.current("n2").ID != testID("n2'") {
		t.Error("the name of a removed member cannot be used again")
	}
}

func TestANameIsTakenUntilItsMemberIsReplaced(t *testing.T) {
	r := mustApply(t, new(Registry), &Bootstrap{IDs: []string{testID("n1")}})
	wantRefused(t, "second n1", r, join("n1'"), NameTaken, "lockctl member replace n1")
	r = mustApply(t, r, &Replace{Name: "n1"}, &Replace{Name: testID("n1")})
	if !r.wants(testID("n1")) {
		t.Error("a member is removed before another one has joined in its place")
	}
	r = mustApply(t, r, join("n1'"))
	if r.wants(testID("n1")) || !r.wants(testID("n1'")) {
		t.Errorf("the members are %+v", r.members)
	}
	wantRefused(t, "third n1", r, join("n1''"), NameTaken, "lockctl member replace n1")
	wantRefused(t, "replace nobody", r, &Replace{Name: "n9"}, NotMember, "lockctl member list")
}

func TestRemove(t *testing.T) {
	for _, c := range []struct {
		what, members, servers, remove string
		code                           Code
		part                           string
	}{
		{"two of three", "n1 n2 n3", "n1 n2 n3", "n2 n3", Accepted, ""},
		{"by id", "n1 n2 n3", "n1 n2 n3", "n2-00000000 n3", Accepted, ""},
		{"two of five", "n1 n2 n3 n4 n5", "n1 n2 n3 n4 n5", "n1 n2", Accepted, ""},
		{"a follower", "n1 n2 n3 n4", "n1 n2 n3 (n4)", "n4", Accepted, ""},
		{"a newcomer that never came", "n1 n2", "n1", "n2", Accepted, ""},
		{"a voter, and a follower takes its vote", "n1 n2 n3 n4", "n1 n2 n3 (n4)", "n3", Accepted, ""},
		{"the single voter, and a follower takes its vote", "n1 n2", "n1 (n2)", "n1", Accepted, ""},
		{"a member that was removed before", "n1 -n2", "n1", "n2", Accepted, ""},

		{"one of three", "n1 n2 n3", "n1 n2 n3", "n3", EvenVoters,
			"2 voters would remain, which tolerate no more failures than 1. To put a new machine in its place: `lockctl member replace n3`. To continue with 1: `lockctl member remove n3 n2`"},
		{"one of five", "n1 n2 n3 n4 n5", "n1 n2 n3 n4 n5", "n4", EvenVoters, "4 voters would remain"},
		{"a voter, and the follower is dead", "n1 n2 n3 n4", "n1 n2 n3 (n4!)", "n3", EvenVoters, "2 voters would remain"},
		{"a voter while another one is replaced", "n1 n2 -n3 n3'", "n1 n2 n3 (n3'~)", "n2", EvenVoters, "2 voters would remain"},
		{"the single voter", "n1", "n1", "n1", EvenVoters, "no voter would remain. To put a new machine in its place: `lockctl member replace n1`"},
		{"all", "n1 n2 n3", "n1 n2 n3", "n1 n2 n3", EvenVoters, "no voter would remain"},
		{"the living ones", "n1 n2 n3", "n1 n2 n3!", "n1 n2", NoQuorum, "`lockctl member replace n3`"},
		{"too many living ones", "n1 n2 n3 n4 n5", "n1 n2 n3 n4! n5!", "n2 n3", NoQuorum, "down: n4, n5"},
		{"a stranger", "n1", "n1", "n1 n7", NotMember, `"n7" is not a member`},
		{"nobody", "n1", "n1", "", Invalid, "name 1 to 32 members"},
	} {
		r := parseRegistry(t, c.members)
		_, servers := parseServers(c.servers)
		op := &Remove{Names: strings.Fields(c.remove), Servers: servers}
		if c.code != Accepted {
			wantRefused(t, c.what, r, op, c.code, c.part)
			continue
		}
		after := mustApply(t, r, op)
		for _, name := range op.Names {
			if after.current(name) != nil {
				t.Errorf("%s: %s is still a member", c.what, name)
			}
		}
	}
}

func TestFounding(t *testing.T) {
	three := &Bootstrap{IDs: []string{testID("n1"), testID("n2"), testID("n3")}}
	r := mustApply(t, new(Registry), three, three)
	if r.size() != 3 || len(r.members) != 3 {
		t.Errorf("the members are %+v", r.members)
	}
	for what, ids := range map[string][]string{
		"nobody": nil, "two": {testID("n1"), testID("n2")}, "one name twice": {testID("n1"), testID("n2"), testID("n1'")},
		"no ids": {"n1"}, "seven": slices.Repeat([]string{testID("n1")}, 7),
	} {
		wantRefused(t, what, new(Registry), &Bootstrap{IDs: ids}, Invalid, "")
	}
	wantRefused(t, "some are members", r, &Bootstrap{IDs: []string{testID("n1"), testID("n4"), testID("n5")}}, Used, "")
}

func TestAClusterFromASnapshotHasNoneOfTheFormerMembers(t *testing.T) {
	r := mustApply(t, parseRegistry(t, "n1 n2 n3"), &Bootstrap{IDs: []string{testID("n1'")}})
	if r.size() != 1 || !r.wants(testID("n1'")) {
		t.Errorf("the members are %+v", r.members)
	}
	wantRefused(t, "a former founder founds again", r, &Bootstrap{IDs: []string{testID("n2")}}, Used,
		"can join only once")
}

func TestTheRegistryForgetsTheOldestRemovedIDs(t *testing.T) {
	r, err := Load(manyIDs(MaxIDs))
	if err != nil {
		t.Fatal(err)
	}
	// The first id that joined is the last one that is removed, and may still have a vote.
	r = mustApply(t, r, &Replace{Name: "n"}, join("n"), join("n2"))
	if len(r.members) != MaxIDs || r.size() != 2 {
		t.Errorf("%d ids, %d members", len(r.members), r.size())
	}
	for id, want := range map[string]bool{"n-ffffffff": true, "n-f0000000": false, "n-f0000001": false, "n-f0000002": true} {
		if _, known := r.Lookup(id); known != want {
			t.Errorf("%s is known: %v", id, known)
		}
	}
}

// manyIDs returns n ids. All but the last one, n-ffffffff, are removed.
func manyIDs(n int) []Member {
	many := make([]Member, n)
	for i := range many {
		many[i] = Member{ID: fmt.Sprintf("n-f%07x", i), Removed: true}
	}
	many[n-1] = Member{ID: "n-ffffffff"}
	return many
}

func TestTheNumberOfMembersIsLimited(t *testing.T) {
	r := mustApply(t, new(Registry), &Bootstrap{IDs: []string{testID("n0")}})
	for i := range MaxMembers - 1 {
		r = mustApply(t, r, join(fmt.Sprintf("n%d", i+1)))
	}
	wantRefused(t, "one more", r, join("more"), Full, "lockctl member remove NAME")
	mustApply(t, r, &Replace{Name: "n3"}, join("n3'"))
}

func TestInvalidIDsDoNotJoin(t *testing.T) {
	r := parseRegistry(t, "n1")
	for _, op := range []*Join{{ID: "n2", Nonce: 7}, {ID: "", Nonce: 7}, {ID: testID("n2")}} {
		wantRefused(t, fmt.Sprintf("%+v", op), r, op, Invalid, "cannot join")
	}
}

func TestLoadReturnsWhatAllReturned(t *testing.T) {
	r := mustApply(t, parseRegistry(t, "-n1 n1' n2"), &Replace{Name: "n2"})
	var members []Member
	for m := range r.All() {
		members = append(members, *m)
	}
	if got, err := Load(members); err != nil || !reflect.DeepEqual(got, r) {
		t.Errorf("loaded %+v, %v", got, err)
	}
	for what, members := range map[string][]Member{
		"not an id": {{ID: "n1"}}, "id twice": {{ID: testID("n1"), Removed: true}, {ID: testID("n1")}},
		"name twice": {{ID: testID("n1")}, {ID: testID("n1'")}}, "removed last": {{ID: testID("n1")}, {ID: testID("n2"), Removed: true}}, "nobody is left": {{ID: testID("n1"), Removed: true}},
		"too many ids": manyIDs(MaxIDs + 1),
	} {
		if _, err := Load(members); err == nil {
			t.Errorf("%s: loaded", what)
		}
	}
}

func TestList(t *testing.T) {
	r := mustApply(t, parseRegistry(t, "-n2 -n4 n1 n2' n3 n5"), &Replace{Name: "n3"})
	_, servers := parseServers("n1 n2 (n2') n3")
	var lines []string
	for _, l := range r.List(servers) {
		lines = append(lines, fmt.Sprintf("%s %s %s %v", testWord(l.ID), l.Name, l.State, l.Replaceable))
	}
	want := "n2 n2 leaving false; n4 n4 removed false; n1 n1 voter false; n2' n2 follower false; n3 n3 voter true; n5 n5 joining false"
	if got := strings.Join(lines, "; "); got != want {
		t.Errorf(" got %s\nwant %s", got, want)
	}
}
