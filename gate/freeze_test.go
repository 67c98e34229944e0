package gate

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func freezeOf(text, id string) *SetFreeze { return &SetFreeze{Name: ref(text), ID: id, Reason: "stop"} }

// takeWith returns a try for one reference.
func takeWith(run, text string, a Attributes) *Acquire {
	return &Acquire{Run: run, Wants: []Want{{Name: ref(text)}}, Reason: "build 7", Attributes: a}
}

// breaking lets a user break the names that begin with the user's name.
type breaking struct{ allowAll }

func (breaking) MayBreak(user User, n Name) bool { return strings.HasPrefix(n.Text, string(user)) }

func TestFreezesAndKeptHoldsYieldOnlyToTheRuleBreak(t *testing.T) {
	l := atLevel(t, 4)
	l.SetPolicy(breaking{}, 1)
	job := func(run, text string, a Attributes) *Acquire {
		op := takeWith(run, text, a)
		op.TTL = time.Minute
		return op
	}
	const keptToken = 2
	for i, step := range []struct {
		user User
		op   Op
		want Code
	}{
		{"ci", job("test", "lab/a", Attributes{KeepOnFailure: time.Hour}), Acquired},
		{"lab", &Break{Name: ref("lab/a"), Token: 1, Lift: true}, NotHeld},
		{"ci", &Release{Run: "test", Gives: []Give{{Name: ref("lab/a")}}, Failure: "exit 1"}, Released},
		{"ci", job("repair", "lab/a", Attributes{Through: "lab/a"}), Forbidden},
		{"lab", job("repair", "lab/a", Attributes{Through: "lab/a"}), Acquired},
		{"ci", &Break{Name: ref("lab/a"), Token: keptToken, Lift: true}, Forbidden},
		{"lab", &Break{Name: ref("lab/a"), Token: keptToken, Lift: true}, Broken},

		{"kim", takeWith("booking", "lab/b", Attributes{HoldFor: time.Hour}), Acquired},
		{"lab", job("borrow", "lab/b", Attributes{Through: "lab/b"}), Occupied},
		{"kim", job("borrow", "lab/b", Attributes{Through: "lab/b"}), Acquired},

		{"ci", job("deploy", "prod/shop", Attributes{Through: "prod", AlsoThrough: "prod/shop\n"}), Acquired},
		{"ci", freezeOf("prod", "f"), Forbidden},
		{"prod/db", freezeOf("prod", "f"), Forbidden},
		{"prod/db", freezeOf("prod/db", "f"), FreezeSet},
		{"prod", freezeOf("prod", "f"), FreezeSet},
		{"prod/db", job("fix", "prod/db", Attributes{Through: "prod/db"}), Occupied},
		{"prod/db", job("fix", "prod/db", Attributes{Through: "prod/db", AlsoThrough: "prod\n"}), Forbidden},
		{"prod", job("fix", "prod/db", Attributes{Through: "prod"}), Occupied},
		{"prod", job("fix", "prod/db", Attributes{Through: "prod/db", AlsoThrough: "prod\n"}), Acquired},
		{"kim", job("inner", "prod/api", Attributes{Outer: "deploy"}), Occupied},
		{"kim", job("deploy", "prod/api", Attributes{}), Occupied},
		{"ci", job("inner", "prod/api", Attributes{Outer: "fix"}), Occupied},
		{"ci", job("inner", "prod/api", Attributes{Outer: "deploy"}), Acquired},
		{"prod/db", &Unfreeze{Name: ref("prod"), All: true}, Forbidden},
		{"prod", &Unfreeze{Name: ref("prod/db")}, Unfrozen},
	} {
		if got := l.Apply(&Command{Caller: Caller{User: step.user}, Op: step.op}, 1).Result.Code; got != step.want {
			t.Fatalf("step %d of %s: code %d, want %d", i, step.user, got, step.want)
		}
	}
	l.check()
}

func TestThroughWithoutTheRulePassesNoLaterFreeze(t *testing.T) {
	l := atLevel(t, 4)
	l.SetPolicy(breaking{}, 1)
	l.apply(take("holder", 0, "prod/db"), Acquired)
	early := takeWith("early", "prod/db", Attributes{Through: "prod"})
	early.Wait, early.TTL = time.Hour, time.Hour
	l.Apply(&Command{Caller: Caller{User: "ci"}, Op: early}, 1)
	l.apply(freezeOf("prod", "f"), FreezeSet)
	if ended := l.apply(give("holder", "prod/db"), Released).EndedRequests; len(ended) > 0 {
		t.Errorf("without the rule: %+v", ended)
	}
	if ended := l.SetPolicy(allowAll{}, 1).EndedRequests; len(ended) != 1 {
		t.Errorf("with the rule: %+v", ended)
	}
}

func TestFreezesAreLimitedForEachNameAndAccount(t *testing.T) {
	l := atLevel(t, 4)
	set := func(user User, text string, id int, want Code) {
		t.Helper()
		cmd := &Command{Caller: Caller{User: user}, Op: freezeOf(text, fmt.Sprint(id))}
		if got := l.Apply(cmd, 1).Result.Code; got != want {
			t.Fatalf("freeze %d on %s by %s: code %d, want %d", id, text, user, got, want)
		}
	}
	for id := range MaxFreezesOfName {
		set("ci", "prod", id, FreezeSet)
	}
	set("kim", "prod", MaxFreezesOfName, TooManyFreezes)
	for i := range MaxFreezes/Share - MaxFreezesOfName {
		set("ci", fmt.Sprint("lab/", i), 0, FreezeSet)
	}
	set("ci", "shop", 0, TooManyFreezes)
	set("ci", "prod", 0, FreezeSet) // replaces one
	set("kim", "shop", 1, FreezeSet)
	l.apply(&Unfreeze{Name: ref("prod"), ID: "0"}, Unfrozen)
	set("ci", "shop", 0, FreezeSet)
}

func TestALongQueueKeepsItsOrderAcrossAFreeze(t *testing.T) {
	const names = 3
	l := atLevel(t, 4)
	nameOf := func(i int) string { return fmt.Sprint("prod/", i%names) }
	arrivals := 0
	arrive := func(count int) {
		for range count {
			l.apply(take(fmt.Sprint("w", arrivals), time.Hour, nameOf(arrivals)), Queued)
			arrivals++
		}
	}
	finishTasks := func() {
		for l.tasks.Len() > 0 {
			arrive(1)
		}
	}
	l.apply(take("deploy", 0, "prod/0", "prod/1", "prod/2", "prod/own"), Acquired)
	arrive(2000 * names)
	l.apply(freezeOf("prod", "f"), FreezeSet)
	for i := range names {
		l.apply(give("deploy", nameOf(i)), Released)
		l.apply(takeWith("fix", nameOf(i), Attributes{Through: "prod"}), Acquired)
		l.apply(take("deploy", time.Hour, nameOf(i)), Queued)
		l.apply(give("fix", nameOf(i)), Released)
		finishTasks()
		if l.holdOf(Owner{Run: "deploy"}, ref(nameOf(i))) == nil {
			t.Fatal("running work waits behind frozen requests")
		}
		l.apply(give("deploy", nameOf(i)), Released)
		l.apply(takeWith("inner", nameOf(i), Attributes{Outer: "deploy"}), Acquired)
		l.apply(give("inner", nameOf(i)), Released)
	}
	// The withdrawal uses up the steps of the entry.
	l.apply(take("impatient", time.Hour, "prod/0"), Queued)
	codes := l.applyTogether(give("impatient", "prod/0"), &Unfreeze{Name: ref("prod")}, take("late", 0, "prod/2"))
	if codes[2] != Occupied || l.tasks.Len() == 0 {
		t.Fatalf("codes %v with %d tasks", codes, l.tasks.Len())
	}
	finishTasks()
	for i := range arrivals {
		run := fmt.Sprint("w", i)
		if l.holdOf(Owner{Run: run}, ref(nameOf(i))) == nil {
			t.Fatalf("%s has lost its turn", run)
		}
		l.apply(give(run, nameOf(i)), Released)
	}
	l.check()
}

func TestASelectorIsWokenBehindOthersThatSkipManyFrozenRequests(t *testing.T) {
	const frozen, readers = 1000, 30
	l := atLevel(t, 4)
	l.apply(&SetResource{Resource: Resource{Name: ref("lab/a")}}, Done)
	l.apply(&SetResource{Resource: Resource{Name: ref("lab/b")}}, Done)
	l.apply(take("holder", 0, "lab/a", "lab/b"), Acquired)
	l.apply(freezeOf("prod", "f"), FreezeSet)
	for i := range frozen {
		l.apply(take(fmt.Sprint("w", i), time.Hour, "lab/a", "prod"), Queued)
	}
	for i := range readers {
		op := take(fmt.Sprint("reader", i), time.Hour, "lab")
		op.Wants[0].Mode, op.Any = Shared, 2
		if i == readers-1 {
			op.Any = 1
		}
		op.Select, _ = ParseSelector(nil)
		l.apply(op, Queued)
	}
	l.apply(give("holder", "lab/a"), Released)
	l.goOn(func(Outcome) {})
	if got := l.holderCount(ref("lab/a")); got != 1 {
		t.Errorf("%d readers are granted, want the last", got)
	}
}

func TestOneEntrySkipsALongFrozenQueueForFewRequests(t *testing.T) {
	const readers = 10
	l := atLevel(t, 4)
	l.apply(take("holder", 0, "a"), Acquired)
	for i := range MaxSteps * looksPerStep / 2 {
		l.apply(take(fmt.Sprint("w", i), time.Hour, "a", "prod"), Queued)
	}
	for i := range readers {
		op := take(fmt.Sprint("reader", i), time.Hour, "a")
		op.Wants[0].Mode = Shared
		l.apply(op, Queued)
	}
	grantsFew := func(out Outcome) {
		if len(out.EndedRequests) > 2 {
			t.Errorf("one entry has skipped the queue for %d requests", len(out.EndedRequests))
		}
	}
	l.apply(freezeOf("prod", "f"), FreezeSet)
	grantsFew(l.apply(give("holder", "a"), Released))
	l.goOn(grantsFew)
	if got := l.holderCount(ref("a")); got != readers {
		t.Errorf("%d of %d readers are granted", got, readers)
	}
}

func TestTheFieldsOfLevel4AreValidatedAndNamed(t *testing.T) {
	key := Name{Key, "a/b"}
	onTree := func(a Attributes) Op {
		op := takeWith("r", "a/b", a)
		op.Wants[0].Scope = Tree
		return op
	}
	through := func(count, width int) Op {
		var a Attributes
		for i := range count {
			a.AddThrough(fmt.Sprintf("a/b/%0*d", width, i))
		}
		return onTree(a)
	}
	for want, ops := range map[string][]Op{
		"freezes":      {freezeOf("a", "f"), &Unfreeze{Name: ref("a")}},
		"lift":         {&Break{Name: key, Token: 1, Lift: true}},
		"outer_run_id": {onTree(Attributes{Outer: "o"})},
		"also_through": {through(MaxThrough, 1)},
		"through":      {through(1, 1)},
	} {
		for _, op := range ops {
			cmd := &Command{Op: op}
			if level, feature := cmd.Needs(); level != 4 || feature != want || cmd.Validate() != nil {
				t.Errorf("%+v needs level %d for %q: %v", op, level, feature, cmd.Validate())
			}
		}
	}
	long := strings.Repeat("x", MaxRunBytes+1)
	for _, op := range []Op{
		freezeOf("a/", "f"), freezeOf("a", ""), freezeOf("a", long), freezeOf("a", "f\n"),
		&SetFreeze{Name: key, ID: "f", Reason: "stop"}, &SetFreeze{Name: ref("a"), ID: "f"},
		&SetFreeze{Name: ref("a"), ID: "f", Reason: "stop", For: MaxHoldFor + time.Second},
		&Unfreeze{Name: key}, &Unfreeze{Name: ref("a"), ID: "f", All: true}, &Unfreeze{Name: ref("a"), ID: long},
		&Break{Name: key, Request: 1, Lift: true},
		onTree(Attributes{Outer: long}), onTree(Attributes{Outer: "a\nb"}),
		through(MaxThrough+1, 1), through(4, MaxThroughBytes/3),
		onTree(Attributes{AlsoThrough: "a\n"}), onTree(Attributes{Through: "a", AlsoThrough: "a\n"}),
		onTree(Attributes{Through: "a", AlsoThrough: "a/b"}), onTree(Attributes{Through: "a", AlsoThrough: "c\n"}),
		&Acquire{Run: "r", Wants: []Want{{Name: key}}, Reason: "fix", Attributes: Attributes{Through: "a"}},
		&Acquire{Run: "r", Wants: []Want{{Name: ref("a")}}, TTL: time.Minute, Extend: true},
	} {
		if (&Command{Op: op}).Validate() == nil {
			t.Errorf("%+v is valid", op)
		}
	}
}

// BenchmarkCycleBesideFreezes is one acquire and one release of a name that no freeze covers.
func BenchmarkCycleBesideFreezes(b *testing.B) {
	for _, c := range []struct {
		name, prefix string
		freezes      int
	}{{"none", "", 0}, {"elsewhere", "lab/d", 10_000}, {"siblings", "prod/eu/d", 10_000}} {
		for waiters := range 2 {
			b.Run(fmt.Sprintf("%s/waiters=%d", c.name, waiters), func(b *testing.B) {
				t, id := filled(sizes[0])
				t.Apply(&Command{Op: &RaiseLevel{Level: MaxLevel}}, 0)
				for i := range c.freezes {
					t.Apply(&Command{Op: freezeOf(fmt.Sprint(c.prefix, i), "f")}, 0)
				}
				var cycles [][]*Command
				for i := range 1 + waiters {
					acquire := &Command{Session: id, Op: take(fmt.Sprint("r", i), MaxWait, "prod/eu/d5000x")}
					t.Apply(acquire, 0)
					cycles = append(cycles, []*Command{releaseOf(acquire), acquire})
				}
				b.ReportAllocs()
				for i := 0; b.Loop(); i++ {
					for _, cmd := range cycles[i%len(cycles)] {
						t.Apply(cmd, 0)
					}
				}
			})
		}
	}
}
