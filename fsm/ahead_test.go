package fsm

import (
	"slices"
	"testing"

	"github.com/hashicorp/raft"

	"lockd/gate"
)

func TestAnEntryGetsTheCommandsThatWereExpectedForItsOwnBytes(t *testing.T) {
	acquire := func(run string) *gate.Command {
		return &gate.Command{Op: &gate.Acquire{Run: run, Wants: []gate.Want{{Name: gate.Name{Kind: gate.Key, Text: run}}}}}
	}
	f, index := New(Config{}), uint64(0)
	encode := func(run string) []byte {
		return AppendBatch(nil, &Batch{Commands: [][]byte{AppendCommand(nil, acquire(run))}})
	}
	// The expected commands differ from the encoded ones only so that the result shows which were applied.
	expect := func() []byte {
		entry := encode("decoded")
		f.Expect(entry, []*gate.Command{acquire("expected")})
		return entry
	}
	want := func(what string, entry []byte, run string) {
		index++
		if got := f.Apply(&raft.Log{Index: index, Data: entry}).(*Applied).Outcomes[0].Result.Run; got != run {
			t.Errorf("%s: the %s command was applied", what, got)
		}
	}
	truncated, entry := expect(), expect()
	want("a copy", slices.Clone(entry), "decoded")
	want("the entry", entry, "expected")
	want("the entry again", entry, "decoded")
	want("an entry that was passed over", truncated, "decoded")
	oldest := expect()
	for range maxAhead {
		entry = expect()
	}
	want("beyond the bound", oldest, "decoded")
	want("within the bound", entry, "expected")
	if entry = encode("checked"); f.Check(entry[:len(entry)-1]) == nil || f.Check(entry) != nil || f.ahead.take(entry) == nil {
		t.Error("Check does not keep exactly the entries that it accepts")
	}
}
