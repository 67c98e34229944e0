package applyguard

import (
	"errors"
	"runtime"
	"strings"
	"testing"

	"lockd/fsm"
	"lockd/gate"

	"github.com/hashicorp/raft"
)

// acquires returns an entry in which each run acquires the key of its own name.
func acquires(runs ...string) (*raft.Log, []*gate.Command) {
	var batch fsm.Batch
	var commands []*gate.Command
	for _, run := range runs {
		cmd := &gate.Command{Op: &gate.Acquire{Run: run, Wants: []gate.Want{{Name: gate.Name{Kind: gate.Key, Text: run}}}}}
		commands = append(commands, cmd)
		batch.Commands = append(batch.Commands, fsm.AppendCommand(nil, cmd))
	}
	return &raft.Log{Index: 7, Term: 2, Data: fsm.AppendBatch(nil, &batch)}, commands
}

// failAt applies a batch of three acquires, in which the table panics at the given position.
func failAt(t *testing.T, position int) (*fsm.FSM, *Failure) {
	table := fsm.New(fsm.Config{OnApply: func(*fsm.Applied) { t.Error("a part of the entry was reported") }})
	entry, commands := acquires("a", "b", "c")
	commands[position].Op = nil
	table.Expect(entry.Data, commands)
	_, failure := Apply(table, entry)
	if failure == nil {
		t.Fatal("the entry was applied")
	}
	return table, failure
}

func TestTheFailingCommandOfABatchIsNamed(t *testing.T) {
	for position, name := range []string{"a", "b", "c"} {
		_, failure := failAt(t, position)
		if want := `entry 7 of term 2: Acquire key "` + name; !strings.Contains(failure.Error(), want) {
			t.Errorf("%v, want %s", failure, want)
		}
	}
}

func TestAHalfAppliedTableIsNeverRead(t *testing.T) {
	table, _ := failAt(t, 1)
	readers := map[string]func(){
		"View":     func() { table.View() },
		"Hash":     func() { table.Hash() },
		"Counters": func() { table.Counters() },
		"State":    func() { table.State() },
		"Snapshot": func() { _, _ = table.Snapshot() },
	}
	for name, read := range readers {
		before, returned := blockedInFSM(), make(chan struct{})
		go func() { // it blocks until the process exits
			read()
			close(returned)
		}()
		for blockedInFSM() == before {
			select {
			case <-returned:
				t.Fatalf("%s has returned", name)
			default:
				runtime.Gosched()
			}
		}
	}
}

// blockedInFSM counts the goroutines that wait for the mutex of an FSM.
func blockedInFSM() (count int) {
	stacks := make([]byte, 1<<20)
	stacks = stacks[:runtime.Stack(stacks, true)]
	for stack := range strings.SplitSeq(string(stacks), "\n\n") {
		if strings.Contains(stack, "[sync.Mutex.Lock") && strings.Contains(stack, "fsm.(*FSM)") {
			count++
		}
	}
	return count
}

func TestAPanicInTheCallbackBlamesNoSingleCommand(t *testing.T) {
	entry, _ := acquires("a", "b")
	_, failure := Apply(fsm.New(fsm.Config{OnApply: func(*fsm.Applied) { panic("bug") }}), entry)
	if failure == nil || failure.Work != "one of its 2 operations" {
		t.Errorf("the failure is %v", failure)
	}
}

func TestADamagedEntryKeepsItsOwnRemedy(t *testing.T) {
	defer func() {
		if err, _ := recover().(error); !errors.Is(err, fsm.ErrMalformed) {
			t.Errorf("the panic is %v", err)
		}
	}()
	_, _ = Apply(fsm.New(fsm.Config{}), &raft.Log{Index: 1})
}

func TestATailCountsWhatItDoesNotList(t *testing.T) {
	var tail Tail
	entry, _ := acquires("a", "b")
	for range maxListed {
		tail.Add(entry)
	}
	tail.Add(&raft.Log{Index: 9, Type: raft.LogNoop})
	if len(tail.Listed) != maxListed || tail.Unlisted != maxListed || tail.Last != 9 {
		t.Errorf("%d listed and %d unlisted, up to entry %d", len(tail.Listed), tail.Unlisted, tail.Last)
	}
}

func TestTheGuardAllocatesNothing(t *testing.T) {
	table := fsm.New(fsm.Config{})
	entry := &raft.Log{Index: 1, Data: fsm.AppendBatch(nil, &fsm.Batch{})}
	bare := testing.AllocsPerRun(1000, func() { table.Apply(entry) })
	guarded := testing.AllocsPerRun(1000, func() { _, _ = Apply(table, entry) })
	if guarded > bare {
		t.Errorf("%v allocations, and %v without the guard", guarded, bare)
	}
}
