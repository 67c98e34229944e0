package fsm

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"lockd/fsm/access"
	"lockd/fsm/membership"
	"lockd/gate"

	"github.com/hashicorp/raft"
)

// testLog is a log that is applied to one FSM as it is written.
type testLog struct {
	fsm     *FSM
	entries []*raft.Log
}

func newLog(config Config) *testLog { return &testLog{fsm: New(config)} }

// apply appends one entry with the given commands and applies it.
func (l *testLog) apply(commands ...*gate.Command) *Applied {
	index := uint64(len(l.entries) + 1)
	x := Batch{Time: gate.Wall(1_767_225_600_000 + index)}
	for _, command := range commands {
		x.Commands = append(x.Commands, AppendCommand(nil, command))
	}
	entry := &raft.Log{Index: index, Term: 1, Type: raft.LogCommand, Data: AppendBatch(nil, &x)}
	l.entries = append(l.entries, entry)
	return l.fsm.Apply(entry).(*Applied)
}

func (l *testLog) do(op gate.Op) gate.Result {
	return l.apply(&gate.Command{Op: op}).Outcomes[0].Result
}

// member appends an entry with an operation on the registry of members, and applies it.
func (l *testLog) member(op membership.Op) *membership.Result {
	entry := &raft.Log{Index: uint64(len(l.entries) + 1), Term: 1, Type: raft.LogCommand, Data: AppendBatch(nil, &Batch{Members: AppendMemberOp(nil, op)})}
	l.entries = append(l.entries, entry)
	return l.fsm.Apply(entry).(*Applied).Members
}

func (l *testLog) hash() uint64 {
	hash, _ := l.fsm.Hash()
	return hash
}

func key(text string) gate.Name { return gate.Name{Kind: gate.Key, Text: text} }

func ref(text string) gate.Name { return gate.Name{Kind: gate.Reference, Text: text} }

func acquireKey(run, name string) *gate.Acquire {
	return &gate.Acquire{Run: run, Wants: []gate.Want{{Name: key(name)}}}
}

func (l *testLog) access(op access.Op) *Applied {
	data := AppendBatch(nil, &Batch{Access: AppendAccessCommand(nil, &access.Command{Caller: gate.Caller{User: access.Root}, Op: op})})
	entry := &raft.Log{Index: uint64(len(l.entries) + 1), Term: 1, Type: raft.LogCommand, Data: data}
	l.entries = append(l.entries, entry)
	return l.fsm.Apply(entry).(*Applied)
}

// busyLog returns a log whose table has something of every kind.
func busyLog(t testing.TB) *testLog {
	t.Helper()
	l := newLog(Config{})
	l.do(&gate.StartTerm{Term: 1, Leader: "n1", ClientURL: "http://127.0.0.1:7410"})
	l.member(&membership.Bootstrap{IDs: []string{"n1-00000001"}})
	l.member(&membership.Join{ID: "n2-00000002", Nonce: 7})
	one := l.do(&gate.OpenSession{TTL: time.Minute, LockDelay: time.Second, Client: sampleClient(), Nonce: 11}).Session
	two := l.do(&gate.OpenSession{TTL: time.Hour, Client: sampleClient(), Nonce: 12}).Session
	dying := l.do(&gate.OpenSession{TTL: time.Hour, LockDelay: time.Minute, Nonce: 13}).Session

	exclusive := []gate.Want{{Name: ref("prod/db")}, {Name: ref("prod/web"), Mode: gate.Shared}}
	l.apply(
		&gate.Command{Session: one, Seq: 1, Op: &gate.Acquire{Run: "r1", Wants: exclusive, Reason: "deploy", Client: sampleClient()}},
		&gate.Command{Session: one, Seq: 3, Done: []uint64{5}, Op: acquireKey("r1", "free")},
		&gate.Command{Op: acquireKey("r1", "nightly")},
		&gate.Command{Session: two, Seq: 1, Op: &gate.Acquire{
			Run: "r2", Wants: []gate.Want{{Name: ref("prod"), Scope: gate.Tree}}, Wait: time.Hour, Reason: "freeze", Client: sampleClient(),
		}},
		&gate.Command{Session: two, Seq: 2, Op: acquireKey("r3", "nightly")},
		&gate.Command{Session: dying, Op: acquireKey("r4", "delayed")},
	)
	l.access(&access.AddUser{Name: "ci", Token: sampleToken(1), Rules: sampleRules(t)})
	l.apply(&gate.Command{Caller: gate.Caller{User: "ci#1"}, Op: acquireKey("r1", "of a user")})
	token := l.do(acquireKey("r5", "broken")).Grants[0].Token
	l.do(&gate.Break{Name: key("broken"), Token: token, Reason: "gone"})
	l.do(&gate.Expire{Term: 1, Sessions: []uint64{dying.Number}})

	view, _ := l.fsm.View()
	if size := view.Size(); size.Holds == 0 || size.Requests == 0 || size.Sessions == 0 || size.Replies == 0 || size.Endings == 0 {
		t.Fatalf("the table lacks a kind of record: %+v", size)
	}
	return l
}

func TestApplyAnswersEveryCommandOfItsBatchInOrder(t *testing.T) {
	var received *Applied
	l := newLog(Config{OnApply: func(done *Applied) { received = done }})
	done := l.apply(&gate.Command{Op: acquireKey("r1", "a")}, &gate.Command{Op: acquireKey("r2", "a")}, &gate.Command{Op: acquireKey("r2", "b")})

	if done.Index != 1 || done.Term != 1 || done.Time != 1_767_225_600_001 {
		t.Errorf("applied %+v", done)
	}
	for i, want := range []gate.Code{gate.Acquired, gate.Occupied, gate.Acquired} {
		if got := done.Outcomes[i].Result.Code; got != want {
			t.Errorf("command %d: code %d, want %d", i, got, want)
		}
	}
	if received != done {
		t.Error("OnApply received another value")
	}
}

func TestTheRegistryOfMembersIsReplicated(t *testing.T) {
	l := busyLog(t)
	before, hash := l.fsm.Members(), l.hash()
	if got := l.member(&membership.Join{ID: "n2-00000003", Nonce: 8}); got.Code != membership.NameTaken || l.hash() != hash {
		t.Errorf("%+v, hash %x after %x", got, l.hash(), hash)
	}
	if got := l.member(&membership.Join{ID: "n3-00000003", Nonce: 8}); got.Code != membership.Accepted || l.hash() == hash {
		t.Errorf("%+v, hash %x after %x", got, l.hash(), hash)
	}
	if _, known := before.Lookup("n3-00000003"); known {
		t.Error("an earlier registry changed")
	}
}

func TestAnEmptyBatchOnlyMovesTheIndex(t *testing.T) {
	l := newLog(Config{})
	if done := l.apply(); len(done.Outcomes) != 0 || l.fsm.Applied() != 1 {
		t.Errorf("applied %+v, index %d", done, l.fsm.Applied())
	}
}

func TestAnUnreadableEntryHaltsTheNodeAndChangesNothing(t *testing.T) {
	good := AppendCommand(nil, &gate.Command{Op: acquireKey("r", "k")})
	newer := append([]byte{version + 1}, good[1:]...)
	unknown := []byte{version, 0xfa, 0x7f, 0} // field 2047
	for what, test := range map[string]struct {
		entry  []byte
		kind   error
		remedy string
	}{
		"newer level":       {AppendBatch(nil, &Batch{Commands: [][]byte{good, AppendCommand(nil, &gate.Command{Op: &gate.RaiseLevel{Level: gate.MaxLevel + 1}})}}), ErrNewer, "upgrade this node"},
		"unknown field":     {append(AppendBatch(nil, &Batch{Commands: [][]byte{good}}), 9<<3, 1), ErrNewer, "upgrade this node"},
		"newer batch":       {[]byte{version + 1}, ErrNewer, "upgrade this node"},
		"newer command":     {AppendBatch(nil, &Batch{Commands: [][]byte{good, newer}}), ErrNewer, "upgrade this node"},
		"unknown operation": {AppendBatch(nil, &Batch{Commands: [][]byte{good, unknown}}), ErrNewer, "upgrade this node"},
		"damaged command":   {AppendBatch(nil, &Batch{Commands: [][]byte{good, good[:5]}}), ErrMalformed, "replace"},
		"damaged member":    {AppendBatch(nil, &Batch{Commands: [][]byte{good}, Members: []byte{version}}), ErrMalformed, "replace"},
		"nothing":           {nil, ErrMalformed, "replace"},
	} {
		t.Run(what, func(t *testing.T) {
			l := newLog(Config{OnApply: func(*Applied) { t.Error("OnApply was called") }})
			before := l.hash()
			defer func() {
				err, _ := recover().(error)
				if !errors.Is(err, test.kind) || !strings.Contains(err.Error(), test.remedy) {
					t.Errorf("panic is %v", err)
				}
				if l.hash() != before || l.fsm.Applied() != 0 {
					t.Error("part of the entry was applied")
				}
			}()
			l.fsm.Apply(&raft.Log{Index: 1, Data: test.entry})
		})
	}
}

func TestAViewIsOneVersion(t *testing.T) {
	l := busyLog(t)
	view, index := l.fsm.View()
	hash := view.Hash()
	if again, _ := l.fsm.View(); again != view {
		t.Error("View made a new view although nothing was applied")
	}
	l.do(acquireKey("later", "later"))
	if view.Hash() != hash || len(view.Lock(key("later")).Holders) != 0 {
		t.Error("a view changed under its reader")
	}
	later, next := l.fsm.View()
	if len(later.Lock(key("later")).Holders) != 1 || next != index+1 {
		t.Errorf("view as of %d lacks the entry", next)
	}
}

func TestAConfigurationMovesTheAppliedIndexOnly(t *testing.T) {
	l := busyLog(t)
	before, index := l.fsm.View()
	l.fsm.StoreConfiguration(index+5, raft.Configuration{})
	view, now := l.fsm.View()
	if view != before || now != index+5 || l.fsm.Applied() != index+5 {
		t.Errorf("view as of %d, applied %d, want %d", now, l.fsm.Applied(), index+5)
	}
}

func TestTheViewIncludesAnEntryBeforeOnApplyAndAppliedAfterIt(t *testing.T) {
	var l *testLog
	l = newLog(Config{OnApply: func(done *Applied) {
		if _, index := l.fsm.View(); index != done.Index {
			t.Errorf("view as of %d in OnApply of %d", index, done.Index)
		}
		if l.fsm.Applied() != done.Index-1 {
			t.Errorf("applied %d before OnApply of %d returned", l.fsm.Applied(), done.Index)
		}
	}})
	l.do(acquireKey("r", "a"))
	l.do(acquireKey("r", "b"))
}

func TestWaitAppliedEndsWhenTheIndexIsApplied(t *testing.T) {
	l := newLog(Config{})
	indexes := []uint64{3, 1, 2, 3}
	var reached []<-chan struct{}
	for _, index := range indexes {
		reached = append(reached, l.fsm.WaitApplied(index))
	}
	for range 4 {
		for i, index := range indexes {
			for _, channel := range []<-chan struct{}{reached[i], l.fsm.WaitApplied(index)} {
				closed := false
				select {
				case <-channel:
					closed = true
				default:
				}
				if want := l.fsm.Applied() >= index; closed != want {
					t.Errorf("applied %d: the channel for %d is closed: %v", l.fsm.Applied(), index, closed)
				}
			}
		}
		l.do(acquireKey("r", "k"))
	}
}

func TestReplicasThatTookASnapshotAgreeWithThoseThatDidNot(t *testing.T) {
	l := busyLog(t)
	half := len(l.entries) / 2
	first := &testLog{fsm: New(Config{})}
	for _, entry := range l.entries[:half] {
		first.fsm.Apply(entry)
	}
	second := &testLog{fsm: New(Config{})}
	if err := second.fsm.Restore(io.NopCloser(bytes.NewReader(first.snapshot(t)))); err != nil {
		t.Fatal(err)
	}
	for _, entry := range l.entries[half:] {
		first.fsm.Apply(entry)
		second.fsm.Apply(entry)
		if first.hash() != second.hash() {
			t.Fatalf("replicas differ as of %d", entry.Index)
		}
	}
	if first.hash() != l.hash() {
		t.Error("the same log gave another table")
	}
}
