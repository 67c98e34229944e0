package fsm

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"strings"
	"testing"
	"time"

	"lockd/fsm/membership"
	"lockd/gate"

	"github.com/hashicorp/raft"
)

// memorySink is a raft.SnapshotSink in memory. With a limit, writes beyond it fail.
type memorySink struct {
	bytes.Buffer
	limit             int
	closed, cancelled bool
}

var errFull = errors.New("disk full")

func (s *memorySink) Write(b []byte) (int, error) {
	if s.limit > 0 && s.Len()+len(b) > s.limit {
		return 0, errFull
	}
	return s.Buffer.Write(b)
}

func (s *memorySink) ID() string    { return "test" }
func (s *memorySink) Close() error  { s.closed = true; return nil }
func (s *memorySink) Cancel() error { s.cancelled = true; return nil }

// snapshot returns a snapshot file of the current table.
func (l *testLog) snapshot(t testing.TB) []byte {
	t.Helper()
	taken, err := l.fsm.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	return persist(t, taken)
}

func persist(t testing.TB, taken raft.FSMSnapshot) []byte {
	t.Helper()
	defer taken.Release()
	var to memorySink
	if err := taken.Persist(&to); err != nil {
		t.Fatal(err)
	}
	if !to.closed || to.cancelled {
		t.Fatal("the sink was not closed")
	}
	return to.Bytes()
}

func restore(f *FSM, file []byte) error { return f.Restore(io.NopCloser(bytes.NewReader(file))) }

func TestARestoredTableEqualsTheWrittenOne(t *testing.T) {
	l := busyLog(t)
	l.fsm.StoreConfiguration(l.fsm.Applied()+1, raft.Configuration{})
	file := l.snapshot(t)
	restored := uint64(0)
	f := New(Config{OnRestore: func(index uint64) { restored = index }})
	if err := restore(f, file); err != nil {
		t.Fatal(err)
	}
	want, index := l.fsm.View()
	got, now := f.View()
	if got.Hash() != want.Hash() || got.Size() != want.Size() || got.Counters() != want.Counters() {
		t.Errorf("restored %+v %+v, written %+v %+v", got.Size(), got.Counters(), want.Size(), want.Counters())
	}
	if _, known := f.Members().Lookup("n2-00000002"); !known || (&testLog{fsm: f}).hash() != l.hash() || f.ConfigurationIndex() != index {
		t.Errorf("the members or the configuration differ: member %t, configuration %d of %d", known, f.ConfigurationIndex(), index)
	}
	if err := f.table.Check(); err != nil {
		t.Error(err)
	}
	if now != index || f.Applied() != index || restored != index {
		t.Errorf("View says %d, Applied %d, OnRestore %d; written at %d", now, f.Applied(), restored, index)
	}
	if again := (&testLog{fsm: f}).snapshot(t); !bytes.Equal(again, file) {
		t.Error("a snapshot of the restored table differs from the first one")
	}
}

// The hold has a limit, because a plain one is packed and has no Client in memory at all.
func TestARestoredHoldKeepsNoCopyOfItsSessionsClient(t *testing.T) {
	before, f := &testLog{fsm: New(Config{})}, New(Config{})
	table := before.fsm.table.(*gate.Table)
	id := table.Apply(&gate.Command{Op: &gate.OpenSession{TTL: gate.MinTTL, Client: sampleClient()}}, 0).Result.Session
	wants := []gate.Want{{Name: ref("prod/db"), Mode: gate.Shared}}
	acquire := &gate.Acquire{Run: "r", Wants: wants, Limit: 2, Client: sampleClient()}
	table.Apply(&gate.Command{Session: id, Op: acquire}, 0)
	if err := restore(f, before.snapshot(t)); err != nil {
		t.Fatal(err)
	}
	view, _ := f.View()
	hold := view.Lock(ref("prod/db")).Holders[0]
	session, _ := view.Session(hold.Session)
	if hold.Client == nil || hold.Client != session.Client {
		t.Errorf("the hold's client is at %p, the session's at %p", hold.Client, session.Client)
	}
}

func TestARestoreDoesNotChangeEarlierViews(t *testing.T) {
	source, l := busyLog(t), wideLog()
	old, _ := l.fsm.View()
	before := old.Hash()
	if err := restore(l.fsm, source.snapshot(t)); err != nil {
		t.Fatal(err)
	}
	if l.hash() != source.hash() {
		t.Error("the new view is not of the restored table")
	}
	if old.Hash() != before || len(old.Lock(key("key-7")).Holders) != 1 {
		t.Error("the view of an earlier reader changed")
	}
}

func TestAnEmptyTableSurvivesASnapshot(t *testing.T) {
	f := New(Config{})
	if err := restore(f, newLog(Config{}).snapshot(t)); err != nil {
		t.Fatal(err)
	}
	if view, index := f.View(); view.Size() != (gate.Size{}) || index != 0 {
		t.Errorf("restored %+v at index %d", view.Size(), index)
	}
}

func TestASnapshotHasNothingOfLaterCommands(t *testing.T) {
	l := busyLog(t)
	want := l.snapshot(t)
	taken, err := l.fsm.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	l.do(acquireKey("later", "later"))
	l.do(&gate.ReleaseRun{Run: "r1"})
	if got := persist(t, taken); !bytes.Equal(got, want) {
		t.Error("later commands are in the snapshot")
	}
}

// wideLog returns a log whose snapshot is larger than several buffers.
func wideLog() *testLog {
	l := newLog(Config{})
	commands := make([]*gate.Command, 10_000)
	for i := range commands {
		commands[i] = &gate.Command{Op: acquireKey("run", fmt.Sprintf("key-%d", i))}
	}
	l.apply(commands...)
	return l
}

// wantRefused restores file over a table. The restore must fail and must not change the table.
func wantRefused(t *testing.T, what string, l *testLog, file []byte) error {
	t.Helper()
	before, index := l.fsm.View()
	err := restore(l.fsm, file)
	if !errors.Is(err, ErrMalformed) && !errors.Is(err, ErrNewer) {
		t.Errorf("%s: error is %v", what, err)
	}
	if view, now := l.fsm.View(); view != before || now != index || l.fsm.Applied() != index {
		t.Errorf("%s: the table was changed", what)
	}
	return err
}

func TestAnIncompleteSnapshotIsRefused(t *testing.T) {
	l := busyLog(t)
	file := l.snapshot(t)
	for n := range file {
		wantRefused(t, fmt.Sprintf("first %d of %d bytes", n, len(file)), l, file[:n])
	}
	wantRefused(t, "one byte more", l, append(bytes.Clone(file), 0))
}

func TestASnapshotWithAnyWrongBitIsRefused(t *testing.T) {
	l := busyLog(t)
	file := l.snapshot(t)
	for at := range file {
		for bit := range 8 {
			file[at] ^= 1 << bit
			wantRefused(t, fmt.Sprintf("byte %d, bit %d", at, bit), l, file)
			file[at] ^= 1 << bit
		}
	}
}

// snapshotOf returns a snapshot file with a correct checksum.
func snapshotOf(records ...[]byte) []byte {
	file := append([]byte(snapshotMagic), version)
	for _, r := range records {
		file = append(file, r...)
	}
	return binary.LittleEndian.AppendUint32(file, crc32.Checksum(file, castagnoli))
}

func record[T any](kind byte, x *T, fields func(*coder, *T)) []byte {
	var b bytes.Buffer
	w := snapshotWriter{to: &b}
	writeRecord(&w, kind, x, fields)
	w.flush()
	return b.Bytes()
}

// These files have correct checksums: only a lockd with a bug could write them.
func TestAWronglyWrittenSnapshotIsRefused(t *testing.T) {
	hold := sampleHold()
	head := record(headerRecord, &header{Counters: gate.Counters{Token: 100, Number: 1}}, headerFields)
	session := record(sessionRecord, &gate.Session{ID: gate.SessionID{Number: 1, Nonce: 2}, TTL: time.Minute}, sessionFields)
	member := record(memberRecord, &membership.Member{ID: "n1-00000001"}, memberFields)
	end := []byte{endRecord, 0, 0, 0, 0}
	for what, file := range map[string][]byte{
		"no records":                snapshotOf(),
		"no header":                 snapshotOf(end),
		"two headers":               snapshotOf(head, head, end),
		"no end":                    snapshotOf(head),
		"unknown kind of record":    snapshotOf(head, record(99, &hold, holdFields), end),
		"hold of a missing session": snapshotOf(head, record(holdRecord, &hold, holdFields), end),
		"member twice":              snapshotOf(head, member, member, end),
		"session twice":             snapshotOf(head, session, session, end),
		"damaged record":            snapshotOf(head, []byte{holdRecord, 1, 0, 0, 0, 0xff}, end),
		"too long record":           snapshotOf(head, []byte{holdRecord, 0, 0, 0, 0xff}, end),
	} {
		wantRefused(t, what, busyLog(t), file)
	}
}

func TestASnapshotOfANewerBuildTellsToUpgrade(t *testing.T) {
	err := wantRefused(t, "newer version", busyLog(t), append([]byte(snapshotMagic), version+1))
	if !errors.Is(err, ErrNewer) || !strings.Contains(err.Error(), "upgrade this node") {
		t.Errorf("error is %v", err)
	}
}

func TestASnapshotThatCannotBeWrittenIsCancelled(t *testing.T) {
	l := wideLog()
	for _, limit := range []int{1, snapshotBufferBytes * 3 / 2} {
		taken, err := l.fsm.Snapshot()
		if err != nil {
			t.Fatal(err)
		}
		to := memorySink{limit: limit}
		if err := taken.Persist(&to); !errors.Is(err, errFull) {
			t.Errorf("limit %d: error is %v", limit, err)
		}
		if !to.cancelled || to.closed {
			t.Errorf("limit %d: the sink was not cancelled", limit)
		}
	}
}

// brokenReader fails like a broken disk.
type brokenReader struct{}

var errDisk = errors.New("input/output error")

func (brokenReader) Read([]byte) (int, error) { return 0, errDisk }
func (brokenReader) Close() error             { return nil }

func TestAReadErrorIsNotReportedAsDamage(t *testing.T) {
	err := New(Config{}).Restore(brokenReader{})
	if !errors.Is(err, errDisk) || errors.Is(err, ErrMalformed) {
		t.Errorf("error is %v", err)
	}
}

// checkRestore restores a snapshot into an empty FSM. It must not panic. If it fails, the error must be
// one of the two, and the table must still be empty.
func checkRestore(t *testing.T, file []byte) {
	l := newLog(Config{})
	before, _ := l.fsm.View()
	if err := restore(l.fsm, file); err == nil {
		return
	} else if !errors.Is(err, ErrMalformed) && !errors.Is(err, ErrNewer) {
		t.Fatalf("error of neither kind: %v", err)
	}
	if view, index := l.fsm.View(); view != before || index != 0 {
		t.Fatal("a refused snapshot changed the table")
	}
}

func FuzzRestore(f *testing.F) {
	f.Add(busyLog(f).snapshot(f))
	f.Fuzz(checkRestore)
}

// A fuzzer cannot guess checksums, so this one fuzzes the records only.
func FuzzRestoreRecords(f *testing.F) {
	file := busyLog(f).snapshot(f)
	records := file[len(snapshotMagic)+1 : len(file)-4]
	f.Add(records)
	f.Fuzz(func(t *testing.T, records []byte) { checkRestore(t, snapshotOf(records)) })
}
