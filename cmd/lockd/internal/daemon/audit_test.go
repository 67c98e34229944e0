package daemon

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"lockd/fsm"
	"lockd/gate"
	"lockd/internal/auditlog"
)

// auditedLog applies commands, and checks that the records have consecutive numbers.
type auditedLog struct {
	t     *testing.T
	table *fsm.FSM
	seq   uint64
	// records are those of the last command.
	records []auditlog.Record
	file    bytes.Buffer
}

// apply returns the kind and the user of each record.
func (l *auditedLog) apply(cmd *gate.Command) (*gate.Result, string) {
	entry := fsm.AppendBatch(nil, &fsm.Batch{Commands: [][]byte{fsm.AppendCommand(nil, cmd)}})
	applied := l.table.Apply(&raft.Log{Index: l.table.Applied() + 1, Data: entry}).(*fsm.Applied)
	var lines []string
	l.records = auditRecords(applied)
	for _, r := range l.records {
		if l.seq++; r.Seq != l.seq {
			l.t.Errorf("%s has the number %d, want %d", r.Kind, r.Seq, l.seq)
		}
		if err := json.NewEncoder(&l.file).Encode(r); err != nil {
			l.t.Fatal(err)
		}
		lines = append(lines, strings.TrimSpace(fmt.Sprint(r.Kind, " ", r.User)))
	}
	return &applied.Outcomes[0].Result, strings.Join(lines, ", ")
}

func (l *auditedLog) want(cmd *gate.Command, want string) *gate.Result {
	l.t.Helper()
	result, got := l.apply(cmd)
	if got != want {
		l.t.Errorf("%T: %q, want %q", cmd.Op, got, want)
	}
	return result
}

func byRoot(op gate.Op) *gate.Command {
	return &gate.Command{Caller: gate.Caller{User: "root"}, Op: op}
}

// The zero Caller is a client at the Unix socket of a cluster that requires no authentication.
func TestEveryChangeHasALineThatNamesItsClient(t *testing.T) {
	l := &auditedLog{t: t, table: fsm.New(fsm.Config{})}
	wants := []gate.Want{{Name: gate.Name{Kind: gate.Key, Text: "k"}}}
	open := &gate.Command{Op: &gate.OpenSession{TTL: time.Minute, Nonce: 1}}
	first := l.want(open, "session_opened").Session // as builds of level 1 write it
	l.want(byRoot(&gate.NoteBackup{}), "")

	l.want(byRoot(&gate.RaiseLevel{Level: 2}), "level_raised root")
	l.want(byRoot(&gate.RaiseLevel{Level: 2}), "")
	l.want(byRoot(&gate.NoteBackup{}), "backup_saved root")
	l.want(byRoot(&gate.NoteTransfer{To: "n2"}), "leader_transferred root")
	l.want(byRoot(&gate.Thaw{Now: true}), "")
	second, third := l.want(open, "session_opened nobody").Session, l.want(open, "session_opened nobody").Session
	l.want(&gate.Command{Session: first, Op: &gate.Acquire{Run: "a", Wants: wants}}, "acquired nobody")
	wait := &gate.Acquire{Run: "b", Wants: wants, Wait: time.Minute}
	l.want(&gate.Command{Session: second, Op: wait}, "queued nobody")
	l.want(&gate.Command{Session: second, Op: wait}, "")
	l.want(&gate.Command{Session: third, Op: wait}, "request_moved nobody")
	l.want(&gate.Command{Op: &gate.Expire{Sessions: []uint64{first.Number}}}, "expired, session_expired, acquired nobody")
}

func TestLinesSayWhoWentAheadWhatFailedAndWhatWasKept(t *testing.T) {
	l := &auditedLog{t: t, table: fsm.New(fsm.Config{})}
	l.apply(byRoot(&gate.RaiseLevel{Level: 3}))
	prod, shop := gate.Name{Kind: gate.Reference, Text: "prod"}, gate.Name{Kind: gate.Reference, Text: "prod/shop"}
	want := func(op gate.Op, kinds string, is func(last auditlog.Record) bool) *gate.Result {
		t.Helper()
		result := l.want(byRoot(op), kinds)
		if last := l.records[len(l.records)-1]; !is(last) {
			t.Errorf("%T: %+v", op, last)
		}
		return result
	}
	freeze := gate.Acquire{Run: "f", Reason: "audit", Wants: []gate.Want{{Name: prod, Scope: gate.Tree}}}
	freeze.First = true
	want(&freeze, "acquired root", func(r auditlog.Record) bool { return r.First })
	freeze.First, freeze.Extend, freeze.HoldFor = false, true, time.Hour
	want(&freeze, "acquired root", func(r auditlog.Record) bool { return r.Extended && r.HoldFor == "1h0m0s" })

	hotfix := gate.Acquire{Run: "h", Reason: "INC-7", Wants: []gate.Want{{Name: shop}}}
	hotfix.Through, hotfix.KeepOnFailure = "prod", time.Hour
	want(&hotfix, "acquired root", func(r auditlog.Record) bool { return r.Through == "prod" })
	want(&gate.Release{Run: "h", Gives: []gate.Give{{Name: shop}}, Failure: "exit code 1"}, "released root, acquired root",
		func(r auditlog.Record) bool { return r.Kept && l.records[0].Failure == "exit code 1" })

	queued, _ := l.apply(byRoot(&gate.Acquire{Run: "w", Wants: hotfix.Wants, Wait: time.Hour, TTL: time.Hour, Nonce: 1}))
	want(&gate.Promote{Name: shop, Request: queued.Request, Reason: "urgent"}, "request_promoted root",
		func(r auditlog.Record) bool { return r.Reason == "urgent" })

	device := gate.SetResource{Resource: gate.Resource{Name: shop, Labels: "\nos=a\n"}}
	isDevice := func(r auditlog.Record) bool { return r.Ref == "prod/shop" && strings.Join(r.Labels, " ") == "os=a" }
	want(&device, "resource_set root", isDevice)
	want(&gate.SetResource{Resource: gate.Resource{Name: shop}, Remove: true}, "resource_removed root", isDevice)

	deploy := gate.Acquire{Run: "d", Wants: []gate.Want{{Name: gate.Name{Kind: gate.Reference, Text: "blog"}}}}
	deploy.TTL, deploy.BuildNumber = time.Hour, 42
	l.apply(byRoot(&deploy))
	want(&gate.ResetBuildNumber{Name: deploy.Wants[0].Name}, "build_number_reset root",
		func(r auditlog.Record) bool { return r.Ref == "blog" && r.BuildNumber == 42 })
}

// Nodes of different releases run side by side, and their lines are compared.
func TestTheAttributesInLinesOfReleasedLevelsAreFinal(t *testing.T) {
	pool := gate.Attributes{Any: 1, HoldFor: time.Hour}
	all := gate.Attributes{Any: 1, HoldFor: time.Hour, First: true, KeepOnFailure: time.Minute, Through: "a"}
	for _, c := range []struct {
		level      uint32
		attributes gate.Attributes
		// granted and queued are the fields before "cluster".
		granted, queued string
	}{
		{2, pool, ``, ``},
		{3, pool, `"hold_for":"1h0m0s",`, ``},
		{3, all, `"first":true,"through":"a","hold_for":"1h0m0s",`, `"first":true,"through":"a",`},
	} {
		l := &auditedLog{t: t, table: fsm.New(fsm.Config{})}
		l.apply(byRoot(&gate.RaiseLevel{Level: c.level}))
		session := l.want(byRoot(&gate.OpenSession{TTL: time.Hour, Nonce: 1}), "session_opened root").Session
		acquire := func(run, kind, fields string) {
			cmd := byRoot(&gate.Acquire{
				Run: run, Reason: "why", Wants: []gate.Want{{Name: gate.Name{Kind: gate.Reference, Text: "a/b"}}},
				Wait: time.Hour, Persistent: true, Attributes: c.attributes,
			})
			cmd.Session = session
			l.want(cmd, kind)
			line, err := json.Marshal(l.records[0])
			if err != nil || !strings.HasSuffix(string(line), fields+`"cluster":""}`) {
				t.Errorf("level %d: %s, want %s before the cluster: %v", c.level, line, fields, err)
			}
		}
		acquire("holder", "acquired root", `"token":1,`+c.granted)
		acquire("waiter", "queued root", `"session":"`+session.String()+`",`+c.queued)
	}
}

func TestAThawHasLines(t *testing.T) {
	for _, c := range []struct {
		first, second *gate.Command
		want          string
	}{
		{byRoot(&gate.Thaw{Now: true}), byRoot(&gate.Thaw{Now: true}), "thaw_started root, thaw_finished root; "},
		{byRoot(&gate.Thaw{}), byRoot(&gate.Thaw{Now: true}), "thaw_started root; thaw_finished root"},
		{byRoot(&gate.Thaw{}), &gate.Command{Op: &gate.Expire{Delays: []uint64{0}}}, "thaw_started root; thaw_finished"},
	} {
		l := &auditedLog{t: t, table: fsm.New(fsm.Config{})}
		l.apply(byRoot(&gate.RaiseLevel{Level: 2}))
		frozen, err := l.table.SuccessorState(0, gate.Jump, 1)
		var snapshot bytes.Buffer
		if err == nil {
			err = errors.Join(frozen.Write(&snapshot), l.table.Restore(io.NopCloser(&snapshot)))
		}
		if err != nil {
			t.Fatal(err)
		}
		l.seq += gate.Jump
		_, first := l.apply(c.first)
		if _, second := l.apply(c.second); first+"; "+second != c.want {
			t.Errorf("%q and %q, want %q", first, second, c.want)
		}
	}
}

var shopTree = gate.Want{Name: gate.Name{Kind: gate.Reference, Text: "shop"}, Scope: gate.Tree}

func byUser(user gate.User, op gate.Op) *gate.Command {
	return &gate.Command{Caller: gate.Caller{User: user}, Op: op}
}

func shopJob(run string, a gate.Attributes) *gate.Acquire {
	return &gate.Acquire{Run: run, Reason: "why", Wants: []gate.Want{shopTree}, TTL: time.Hour, Attributes: a}
}

// failShop leaves shop kept for the run v42 of Nobody.
func (l *auditedLog) failShop() {
	l.apply(byUser(gate.Nobody, shopJob("v42", gate.Attributes{KeepOnFailure: time.Hour})))
	l.apply(byUser(gate.Nobody, &gate.Release{Run: "v42", Gives: []gate.Give{{Name: shopTree.Name}}, Failure: "exit 1"}))
}

func (l *auditedLog) wantConflicts(want int) {
	l.t.Helper()
	report, err := auditlog.Verify([]auditlog.File{{Name: "n1", Reader: &l.file}})
	if err != nil || len(report.Conflicts) != want || len(report.Faults) > 0 {
		l.t.Errorf("want %d conflicts: %+v, %v", want, report, err)
	}
}

func TestVerifyFindsTheRetryBesideARepairThatLevel3Allows(t *testing.T) {
	for level, conflicts := range map[uint32]int{3: 1, 4: 0} {
		l := &auditedLog{t: t, table: fsm.New(fsm.Config{})}
		l.apply(byRoot(&gate.RaiseLevel{Level: level}))
		l.failShop()
		l.want(byRoot(shopJob("repair", gate.Attributes{Through: "shop"})), "session_opened root, acquired root")
		l.apply(byUser(gate.Nobody, shopJob("v42", gate.Attributes{})))
		l.wantConflicts(conflicts)
	}
}

func TestLinesSayWhoFrozePassedAndLifted(t *testing.T) {
	l := &auditedLog{t: t, table: fsm.New(fsm.Config{})}
	want := func(cmd *gate.Command, kinds string, fields ...string) *gate.Result {
		t.Helper()
		result := l.want(cmd, kinds)
		line, err := json.Marshal(l.records[len(l.records)-1])
		for _, field := range fields {
			if err != nil || !strings.Contains(string(line), field) {
				t.Errorf("%s lacks %s: %v", line, field, err)
			}
		}
		return result
	}
	l.apply(byRoot(&gate.RaiseLevel{Level: 4}))
	l.failShop()
	freeze := byRoot(&gate.SetFreeze{Name: shopTree.Name, ID: "weekend", Reason: "rest", For: time.Hour})
	want(freeze, "frozen root", `"freeze_id":"weekend"`, `"hold_for":"1h0m0s"`, `"reason":"rest"`)
	through := gate.Attributes{Through: "shop", AlsoThrough: "shop/db\n"}
	want(byUser(gate.Nobody, shopJob("v42", through)), "session_opened nobody, moved nobody", `"through":"shop"`)
	l.failShop()
	kept := l.table.Counters().Token
	want(byRoot(shopJob("repair", through)), "session_opened root, acquired root", `"also_through":["shop/db"]`)
	want(byRoot(&gate.Break{Name: shopTree.Name, Token: kept, Lift: true}), "released root", `"lifted":true`, `"v42"`)
	want(byUser(gate.Nobody, &gate.Unfreeze{Name: shopTree.Name}), "unfrozen nobody", `"owner":"root"`, `"weekend"`)
	end := want(freeze, "frozen root").Freezes[0].Window.Token
	want(&gate.Command{Op: &gate.Expire{Windows: []uint64{end}}}, "unfrozen", `"owner":"root"`)
	l.wantConflicts(0)
}
