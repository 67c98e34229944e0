package fsm

// HashVersion is a number for the way in which this build computes FSM.Hash. Only hashes with
// the same number can be compared. Raise it when the same log gives another hash than before.
const HashVersion = 4

// hashesKept is for how many entries an FSM remembers the hash. A node compares hashes that are
// a fraction of a second old.
const hashesKept = 8192

// hashLog has the hashes after the latest log entries, each at its index modulo hashesKept.
type hashLog []struct{ index, hash uint64 }

func newHashLog() hashLog { return make(hashLog, hashesKept) }

// advance notes that the FSM includes the log up to the entry; f.mu is held.
func (f *FSM) advance(index uint64) {
	f.index = index
	at := &f.hashes[index%hashesKept]
	at.index, at.hash = index, f.hashLocked()
}

func (f *FSM) hashLocked() uint64 { return f.table.Hash() + f.membersHash + f.usersHash }

// Hash returns a hash of everything that is replicated, and the last log entry that it
// includes. Two nodes have the same hash at the same index.
func (f *FSM) Hash() (hash, index uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.hashLocked(), f.index
}

// HashAt returns what Hash was after the given log entry. It returns false if this FSM has not
// applied the entry, or did so too long ago or before its last Restore.
func (f *FSM) HashAt(index uint64) (hash uint64, known bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	at := f.hashes[index%hashesKept]
	return at.hash, at.index == index && index > 0
}
