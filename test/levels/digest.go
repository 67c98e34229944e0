package levels

import (
	"crypto/sha256"
	"fmt"
	"hash"

	"github.com/hashicorp/raft"

	"lockd/fsm"
	"lockd/gate"
)

// This file is compiled with each release, so it may use only what 0.1.0 has.

// entriesPerLine is how exactly a difference can be located.
const entriesPerLine = 100

// A Replica applies a log, and keeps a digest of all that the entries do.
type Replica struct {
	FSM *fsm.FSM

	name  string
	index uint64
	sum   hash.Hash
	codes map[gate.Code]int
	lines []string
}

// NewReplica returns a replica with an empty table. name begins each line of its report.
func NewReplica(name string) *Replica {
	return &Replica{FSM: fsm.New(fsm.Config{}), name: name, sum: sha256.New(), codes: make(map[gate.Code]int)}
}

// Apply applies the next entry.
func (r *Replica) Apply(entry []byte) []gate.Outcome {
	r.index++
	done := r.FSM.Apply(&raft.Log{Index: r.index, Term: 1, Data: entry}).(*fsm.Applied)
	for _, out := range done.Outcomes {
		r.codes[out.Result.Code]++
		r.sum.Write(fsm.AppendResult(nil, &out.Result))
		for _, ended := range out.EndedRequests {
			r.sum.Write(fsm.AppendResult(nil, &ended.Result))
		}
		for _, e := range out.Events {
			fmt.Fprintln(r.sum, e.Kind, e.Name.Text, e.Run, e.Token, e.Request)
		}
		for _, t := range out.Timers {
			fmt.Fprintln(r.sum, t.Kind, t.ID, int64(t.After))
		}
	}
	table, _ := r.FSM.Hash()
	fmt.Fprintln(r.sum, table, done.LastChange)
	if r.index%entriesPerLine == 0 {
		r.lines = append(r.lines, r.line())
	}
	return done.Outcomes
}

func (r *Replica) line() string {
	return fmt.Sprintf("%s: entry %d: %.8x", r.name, r.index, r.sum.Sum(nil))
}

// Report returns the digests as lines of text.
func (r *Replica) Report() []string {
	return append(r.lines, fmt.Sprintf("%s, results by code: %v", r.line(), r.codes))
}
