package gate_test

import (
	"strings"
	"testing"
	"time"

	"lockd/gate"
)

// breakers lets every user lock all names, and break those that begin with the user's entry.
type breakers map[gate.User]string

func (breakers) Accepts(gate.Caller) bool          { return true }
func (breakers) IsAdmin(gate.User) bool            { return true }
func (breakers) MayOpenSession(gate.User) bool     { return true }
func (breakers) MayLock(gate.User, gate.Name) bool { return true }
func (breakers) Sees(gate.User, gate.Want) bool    { return true }

func (b breakers) MayBreak(user gate.User, name gate.Name) bool {
	prefix, found := b[user]
	return found && strings.HasPrefix(name.Text, prefix)
}

func TestGoingAheadOfOthersNeedsTheRightToBreak(t *testing.T) {
	l := newLab(t, 2)
	rules := breakers{"ops": "", "one": "lab/d00", "shop": "prod/shop"}
	l.table.SetPolicy(rules, 1)
	ask := func(run, word string, a gate.Attributes) *gate.Acquire {
		want, _ := parseWant(word)
		return &gate.Acquire{Run: run, Wants: []gate.Want{want}, Attributes: a, TTL: time.Minute, Wait: time.Minute}
	}
	l.fill(1)
	waiter := l.table.Snapshot().RequestOf(gate.Owner{Run: "w0"}).Number
	first, through := gate.Attributes{First: true}, gate.Attributes{Through: "prod"}
	freeze := ask("freeze", "prod:tree", gate.Attributes{})
	freeze.Persistent = true
	for i, step := range []struct {
		user gate.User
		op   gate.Op
		want gate.Code
	}{
		{"ci", ask("a", "lab/d00", first), gate.Forbidden},
		{"one", ask("a", "lab/d01", first), gate.Forbidden},
		{"one", ask("a", "lab/d00", first), gate.Queued},
		{"ci", &gate.Promote{Name: l.devices[0].Name, Request: waiter}, gate.Forbidden},
		{"one", &gate.Promote{Name: l.devices[0].Name, Request: waiter}, gate.Forbidden},
		{"one", &gate.Break{Name: l.devices[0].Name, Request: waiter}, gate.Forbidden},
		{"ops", &gate.Promote{Name: l.devices[0].Name, Request: waiter}, gate.Promoted},
		{"ops", &gate.Break{Name: l.devices[0].Name, Request: waiter}, gate.Broken},

		{"ci", ask("job", "prod/db", through), gate.Acquired}, // no freeze stands
		{"ci", &gate.ReleaseRun{Run: "job"}, gate.RunReleased},
		{"kim", freeze, gate.Acquired},
		{"ci", ask("fix", "prod/shop", through), gate.Forbidden},
		{"shop", ask("fix", "prod/shop", through), gate.Forbidden},
		{"kim", ask("fix", "prod/shop", through), gate.Acquired},
		{"ops", ask("fix", "prod/db", through), gate.Acquired},
	} {
		out := l.table.Apply(&gate.Command{Caller: gate.Caller{User: step.user}, Op: step.op}, 1)
		if out.Result.Code != step.want {
			t.Fatalf("step %d of %s: code %d, want %d", i, step.user, out.Result.Code, step.want)
		}
	}
	ended := l.table.SetPolicy(breakers{}, 1).EndedRequests
	if len(ended) != 1 || ended[0].Result.Code != gate.Forbidden || !ended[0].Result.NeedsBreak {
		t.Errorf("a request that goes first outlives its rule: %+v", ended)
	}
}

func TestThroughWithoutAFreezeOrTheRightPassesNoWaiter(t *testing.T) {
	l := newLab(t, 1)
	l.table.SetPolicy(breakers{}, 1)
	l.fill(1)
	late := l.asking("late", 0, l.devices)
	late.Op.(*gate.Acquire).Through = "lab"
	if position := l.table.Apply(late, 1).Result.Position; position != 2 {
		t.Errorf("it stands at %d", position)
	}
}

func TestEachNewFieldNamesItselfAndItsLevel(t *testing.T) {
	wants := []gate.Want{{Name: gate.Name{Kind: gate.Reference, Text: "a"}}}
	for want, op := range map[string]gate.Op{
		"first":           &gate.Acquire{Wants: wants, Limit: 2, Attributes: gate.Attributes{First: true}},
		"through":         &gate.Acquire{Wants: wants, Attributes: gate.Attributes{Through: "a"}},
		"keep_on_failure": &gate.Acquire{Wants: wants, Attributes: gate.Attributes{KeepOnFailure: 1}},
		"extend":          &gate.Acquire{Wants: wants, Extend: true, Attributes: gate.Attributes{HoldFor: 1}},
		"failure":         &gate.Release{Failure: "exit 1"},
		"promote":         &gate.Promote{},
	} {
		if level, feature := (&gate.Command{Op: op}).Needs(); level != 3 || feature != want {
			t.Errorf("%+v needs level %d for %q", op, level, feature)
		}
	}
}
