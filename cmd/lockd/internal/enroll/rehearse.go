package enroll

import (
	"bytes"
	"fmt"
	"io"

	"github.com/hashicorp/raft"

	"lockd/fsm"
	"lockd/fsm/access"
	"lockd/gate"
	"lockd/internal/applyguard"
)

// rehearse applies to a copy of first what the new cluster will do without any client. Dropping an entry does
// not help against a bug in that work. rehearse returns an error if the cluster could not start. It only warns
// of a later panic, because the operator can still break the holds that cause it before the thaw.
func (d *Dir) rehearse(first fsm.State) error {
	var snapshot bytes.Buffer
	if err := first.Write(&snapshot); err != nil {
		return err
	}
	r := rehearsal{table: fsm.New(fsm.Config{}), term: first.View.Counters().Term + 1}
	if err := r.table.Restore(io.NopCloser(&snapshot)); err != nil {
		return err
	}
	if caught := applyguard.Catch(r.start); caught != nil {
		return cannotStart(caught)
	}
	if caught := applyguard.Catch(r.thawAndExpire); caught != nil {
		fmt.Fprintf(d.stdout, "WARNING: the bug will strike again at the thaw, or when a timer expires: %v.\n"+
			"Prefer a version without the bug. Otherwise break the holds that cause it before you thaw.\n\n",
			caught.Value)
	}
	return nil
}

func cannotStart(caught *applyguard.Panic) error {
	return fmt.Errorf("this build cannot start a cluster from this data, because it hits a bug in lockd: %v. "+
		"Nothing was changed: use a version without the bug, or restore an earlier backup (docs/TROUBLESHOOTING.md)",
		caught.Value)
}

// rehearsal plays the first leader of a recovered cluster.
type rehearsal struct {
	table *fsm.FSM
	term  uint64
}

func (r rehearsal) start() {
	r.apply(&gate.Command{Op: &gate.StartTerm{Term: r.term}})
	r.finishTasks()
}

// thawAndExpire closes all sessions, and then expires the timers that outlive them.
func (r rehearsal) thawAndExpire() {
	r.apply(&gate.Command{Caller: gate.Caller{User: access.Root}, Op: &gate.Thaw{}})
	r.finishTasks()
	for _, token := range r.timers(gate.LockDelay) {
		r.apply(&gate.Command{Op: &gate.Expire{Term: r.term, Delays: []uint64{token}}})
	}
	for _, token := range r.timers(gate.MinHold) {
		r.apply(&gate.Command{Op: &gate.Expire{Term: r.term, Windows: []uint64{token}}})
	}
	r.finishTasks()
}

func (r rehearsal) finishTasks() {
	for entries := 0; entries < maxRehearsedEntries && r.hasTasks(); entries++ {
		r.apply(&gate.Command{Op: &gate.Expire{Term: r.term}})
	}
}

func (r rehearsal) hasTasks() bool {
	for range r.table.State().View.AllTasks() {
		return true
	}
	return false
}

func (r rehearsal) timers(kind gate.TimerKind) (ids []uint64) {
	for timer := range r.table.State().View.Timers(0) {
		if timer.Kind == kind {
			ids = append(ids, timer.ID)
		}
	}
	return ids
}

func (r rehearsal) apply(cmd *gate.Command) {
	batch := fsm.Batch{Commands: [][]byte{fsm.AppendCommand(nil, cmd)}}
	r.table.Apply(&raft.Log{Index: r.table.Applied() + 1, Term: r.term, Data: fsm.AppendBatch(nil, &batch)})
}
