package levels

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"lockd/fsm"
	"lockd/fsm/access"
	"lockd/gate"
)

// A log is applied while it is written, so that its commands can name what is in the table.
type log struct {
	*Replica
	t       *testing.T
	level   uint32
	random  *rand.Rand
	entries [][]byte
}

func (l *log) append(batch fsm.Batch) []gate.Outcome {
	batch.Time = gate.Wall(1_767_225_600_000 + len(l.entries))
	entry := fsm.AppendBatch(nil, &batch)
	l.entries = append(l.entries, entry)
	return l.Apply(entry)
}

// entry appends one entry. Like a node, it leaves out the commands that need a higher level.
func (l *log) entry(commands ...*gate.Command) []gate.Outcome {
	var batch fsm.Batch
	for _, cmd := range commands {
		switch cmd.Op.(type) {
		case *gate.Expire, *gate.StartTerm, *gate.StepClock:
		default:
			if err := cmd.Validate(); err != nil {
				l.t.Fatal(err)
			}
		}
		if l.level >= gate.ClientIDLevel && cmd.Session.IsZero() && cmd.ClientID == 0 {
			cmd.ClientID = usualClient
		}
		if cmd.Level() <= l.level {
			batch.Commands = append(batch.Commands, fsm.AppendCommand(nil, cmd))
		}
	}
	return l.append(batch)
}

func (l *log) do(op gate.Op) []gate.Outcome { return l.entry(&gate.Command{Op: op}) }

func (l *log) openSession() gate.SessionID {
	return l.do(&gate.OpenSession{TTL: time.Minute, LockDelay: pick(l, 0, time.Second), Nonce: 1})[0].Result.Session
}

// addUser changes the policy, so that the table checks each request again.
func (l *log) addUser() {
	op := &access.AddUser{Name: fmt.Sprint("u", len(l.entries))}
	copy(op.Token[:], op.Name)
	l.append(fsm.Batch{Access: fsm.AppendAccessCommand(nil,
		&access.Command{Caller: gate.Caller{User: access.Root}, Op: op})})
}

// holdAll gives run a persistent hold on each of wants.
func (l *log) holdAll(run string, wants []gate.Want) {
	var commands []*gate.Command
	for part := range slices.Chunk(wants, gate.MaxWants) {
		commands = append(commands, &gate.Command{Op: &gate.Acquire{Run: run, Wants: part}})
	}
	l.entry(commands...)
}

func (l *log) oneIn(n int) bool { return l.random.IntN(n) == 0 }

func pick[T any](l *log, items ...T) (item T) {
	if len(items) > 0 {
		item = items[l.random.IntN(len(items))]
	}
	return item
}

func ref(format string, args ...any) gate.Name {
	return gate.Name{Kind: gate.Reference, Text: fmt.Sprintf(format, args...)}
}

func tree(name gate.Name) []gate.Want { return []gate.Want{{Name: name, Scope: gate.Tree}} }

// below returns count names below a reference, in order.
func below(above string, count int) (wants []gate.Want) {
	for i := range count {
		wants = append(wants, gate.Want{Name: ref("%s/%05d", above, i)})
	}
	return wants
}
