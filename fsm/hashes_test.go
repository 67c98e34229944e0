package fsm

import (
	"testing"

	"github.com/hashicorp/raft"
)

func TestTheHashOfEachRecentEntryIsKnown(t *testing.T) {
	l := busyLog(t)
	after := make(map[uint64]uint64)
	for range hashesKept + 10 {
		l.do(acquireKey("run", "again"))
		hash, index := l.fsm.Hash()
		after[index] = hash
	}
	_, last := l.fsm.Hash()
	l.fsm.StoreConfiguration(last+1, raft.Configuration{})
	after[last+1] = after[last]
	for index, want := range after {
		hash, known := l.fsm.HashAt(index)
		if isRecent := index+hashesKept > last+1; known != isRecent || known && hash != want {
			t.Fatalf("after entry %d of %d: hash %x, known %t, want %x", index, last+1, hash, known, want)
		}
	}
	if _, known := l.fsm.HashAt(last + 2); known {
		t.Error("the hash after an entry that was not applied is known")
	}
}

// A restarted node must agree with those that did not stop.
func TestTheHashOfTheLastEntryIsKnownAfterARestore(t *testing.T) {
	l, restored := busyLog(t), New(Config{})
	if err := restore(restored, l.snapshot(t)); err != nil {
		t.Fatal(err)
	}
	want, index := l.fsm.Hash()
	if got, known := restored.HashAt(index); !known || got != want {
		t.Errorf("hash %x, known %t, want %x", got, known, want)
	}
}

// Nodes of other releases compute the hash that they always did.
func TestAnotherHashHasAnotherVersion(t *testing.T) {
	if got := [2]uint64{HashVersion, busyLog(t).hash()}; got != [2]uint64{4, 0x6aa109bf9c76978a} {
		t.Errorf("version and hash are %d and %#x: if the hash has changed, raise HashVersion", got[0], got[1])
	}
}
