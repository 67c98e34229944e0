package fsm

import (
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"

	"lockd/fsm/access"
	"lockd/fsm/membership"
	"lockd/gate"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// Config has the callbacks of an FSM. All fields are optional.
type Config struct {
	Logger hclog.Logger
	// OnApply receives the outcomes of each entry, in log order, on the goroutine that
	// applies the log. It must not block and must not call WaitApplied. View already
	// includes the entry; Applied reaches it when OnApply has returned.
	OnApply func(*Applied)
	// OnRestore is called on the same goroutine after a snapshot has replaced the table.
	// The table then includes the log up to entry index.
	OnRestore func(index uint64)
}

// Applied is the effect of one log entry. It is read-only.
type Applied struct {
	Index, Term uint64
	// Time is the time of the batch.
	Time gate.Wall
	// Bytes is the size of the entry.
	Bytes uint64
	// Outcomes are those of the batch's commands, in order, and then that of a change of the users.
	Outcomes []gate.Outcome
	// Spans are those of the batch. They are nil, and Outcomes lacks the commands, if the batch was
	// meant for another term.
	Spans []Span
	// Members is the result of the batch's operation on the registry of members, nil if it
	// has none.
	Members *membership.Result
	// Access is the result of the batch's command for the registry of users, nil if it has none.
	Access *access.Result
	// MemberChange and AccessChange are the operations that have changed the two registries, or nil.
	MemberChange membership.Op
	AccessChange *access.Command
	// UsersChanged says that FSM.Users has changed. Unlike AccessChange, it includes what changes no right.
	UsersChanged bool
	// LastChange counts the changes since the cluster was founded, those of this entry included: each
	// MemberChange, AccessChange, note and event. A record of the changes finds its gaps by it.
	LastChange uint64
	// Level is the one that the log has reached with this entry.
	Level uint32
	// ClockSteps is that of the table's counters after this entry.
	ClockSteps gate.Wall
}

// lockTable is a *gate.Table. With that type in a field of FSM, each package that imports fsm would
// compile the table's generic trees again (see gate.View).
type lockTable interface {
	ApplyEntry(commands []*gate.Command, now gate.Wall) []gate.Outcome
	SetPolicy(policy gate.Policy, now gate.Wall) gate.Outcome
	ReplacePolicy(policy gate.Policy)
	RaiseCounters(floor uint64)
	JumpAndFreeze(jump uint64) error
	Counters() gate.Counters
	Hash() uint64
	Snapshot() *gate.View
	Check() error
}

// FSM is the replicated lock table, together with the registries of members and users. Raft calls Apply, StoreConfiguration, Snapshot and
// Restore, one at a time. The other methods are safe for concurrent use.
type FSM struct {
	config Config
	ahead  decodedAhead

	mu    sync.Mutex
	table lockTable
	// index is the last log entry that table includes.
	index uint64
	// view is the snapshot of table that View returns; nil until the next call of View.
	view *gate.View
	// members is never changed, but replaced, together with its hash.
	members     *membership.Registry
	membersHash uint64
	// users is the policy of table. Users reads it without mu, because each request needs it.
	users     atomic.Pointer[access.Registry]
	usersHash uint64
	changes   uint64
	hashes    hashLog
	// configuration is the log entry that has raft's committed configuration.
	configuration uint64
	// applied is the last entry for which OnApply has returned.
	applied uint64
	// waiting has a channel for each index that WaitApplied waits for.
	waiting map[uint64]chan struct{}
}

var (
	_ raft.FSM                = (*FSM)(nil)
	_ raft.ConfigurationStore = (*FSM)(nil)
)

// New returns an FSM with an empty table.
func New(config Config) *FSM {
	if config.Logger == nil {
		config.Logger = hclog.NewNullLogger()
	}
	if config.OnApply == nil {
		config.OnApply = func(*Applied) {}
	}
	if config.OnRestore == nil {
		config.OnRestore = func(uint64) {}
	}
	f := &FSM{config: config, table: gate.New(), members: new(membership.Registry), hashes: newHashLog(), waiting: make(map[uint64]chan struct{})}
	f.users.Store(access.Open())
	return f
}

// Apply applies a log entry, which is an encoded Batch, and returns an *Applied. It panics
// if this build cannot decode the whole entry: skipping any part of it would make this
// replica differ from the others. In that case it has applied nothing of the entry.
//
// If a bug panics while the entry changes the state, the FSM stays locked for good. No reader and no
// snapshot can then see the half-changed table. A caller that recovers must abandon the FSM.
func (f *FSM) Apply(entry *raft.Log) any {
	e, err := decodeEntry(entry.Data, f.ahead.take(entry.Data))
	if err != nil {
		panic(fmt.Errorf("fsm: cannot apply entry %d of term %d: %w; %s", entry.Index, entry.Term, err, remedy(err)))
	}
	if e.term != 0 && e.term != entry.Term {
		e.commands, e.spans = nil, nil
	}
	done := &Applied{
		Index: entry.Index, Term: entry.Term, Time: e.time, Bytes: uint64(len(entry.Data)), Spans: e.spans,
	}

	f.mu.Lock() // no deferred Unlock: a panic must leave it locked
	levelBefore := f.table.Counters().Level()
	done.Outcomes = f.table.ApplyEntry(e.commands, e.time)
	done.Level = f.table.Counters().Level()
	if levelBefore < access.LifeLevel && done.Level >= access.LifeLevel {
		users := f.Users().AtLifeLevel(e.time)
		f.setUsers(users, hashAccess(users, done.Level), done)
	}
	if e.members != nil {
		f.applyMembers(e.members, done)
	}
	if e.access != nil {
		f.applyAccess(e.access, done)
	}
	for i := range done.Outcomes {
		f.changes += uint64(len(done.Outcomes[i].Notes) + len(done.Outcomes[i].Events))
	}
	done.LastChange = f.changes
	done.ClockSteps = f.table.Counters().ClockSteps
	f.view = nil
	f.advance(entry.Index)
	f.mu.Unlock()

	f.config.OnApply(done)
	f.setApplied(entry.Index)
	return done
}

func (f *FSM) applyMembers(op membership.Op, done *Applied) {
	members, result := f.members.Apply(op)
	f.members, done.Members = members, &result
	if hash := hashMembers(members); hash != f.membersHash {
		f.membersHash, done.MemberChange = hash, op
		f.changes++
	}
}

func (f *FSM) applyAccess(cmd *access.Command, done *Applied) {
	users, result := f.Users().Apply(cmd, access.Moment{Now: done.Time, Level: done.Level})
	if done.Access = &result; result.Code != access.Accepted {
		return
	}
	hash := rehashAccess(f.usersHash, f.Users(), users, done.Level)
	if hash == f.usersHash {
		return
	}
	f.setUsers(users, hash, done)
	switch cmd.Op.(type) {
	case *access.NoteUse, *access.SignOut: // the waiting requests need no new look, and the audit log no line
	default:
		done.AccessChange = cmd
		f.changes++
		done.Outcomes = append(done.Outcomes, f.table.SetPolicy(users, done.Time))
	}
}

func (f *FSM) setUsers(users *access.Registry, hash uint64, done *Applied) {
	f.users.Store(users)
	f.table.ReplacePolicy(users)
	f.usersHash, done.UsersChanged = hash, true
}

// decodedEntry is the content of a log entry. members and access may be nil.
type decodedEntry struct {
	time     gate.Wall
	commands []*gate.Command
	members  membership.Op
	access   *access.Command
	term     uint64
	spans    []Span
}

// decodeEntry decodes an entry. commands are its commands, or nil if they are not known.
func decodeEntry(entry []byte, commands []*gate.Command) (e decodedEntry, err error) {
	batch, err := DecodeBatch(entry)
	if err != nil {
		return e, err
	}
	e.time, e.term, e.spans = batch.Time, batch.Term, batch.Spans
	left := uint64(len(batch.Commands))
	for _, span := range e.spans {
		if span.Count > left {
			return e, fmt.Errorf("%w: the spans of a batch count more than its %d commands", ErrMalformed,
				len(batch.Commands))
		}
		left -= span.Count
	}
	if e.commands = commands; commands == nil {
		e.commands, err = decodeCommands(batch.Commands)
	}
	if len(batch.Members) > 0 && err == nil {
		e.members, err = DecodeMemberOp(batch.Members)
	}
	if len(batch.Access) > 0 && err == nil {
		e.access, err = DecodeAccessCommand(batch.Access)
	}
	return e, err
}

// CheckEntry returns an error if this build cannot decode the whole log entry, so that Apply
// would panic.
func CheckEntry(entry []byte) error {
	_, err := decodeEntry(entry, nil)
	if errors.Is(err, ErrNewer) {
		err = fmt.Errorf("%w; %s", err, remedy(err))
	}
	return err
}

// remedy tells the operator what to do about a decoding error.
func remedy(err error) string {
	if errors.Is(err, ErrNewer) {
		return "upgrade this node to the version of the others, then start it again"
	}
	return "the log is damaged or belongs to another program: replace this node's disk and data directory"
}

// StoreConfiguration implements raft.ConfigurationStore. Raft keeps the configuration itself;
// the FSM only remembers its index.
func (f *FSM) StoreConfiguration(index uint64, _ raft.Configuration) {
	f.mu.Lock()
	f.configuration = index
	f.advance(index)
	f.mu.Unlock()
	f.setApplied(index)
}

// View returns the current version of the table and the last log entry that it includes. It
// waits at most until the current entry is applied.
func (f *FSM) View() (*gate.View, uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.viewLocked(), f.index
}

// viewLocked is View; f.mu is held.
func (f *FSM) viewLocked() *gate.View {
	if f.view == nil {
		f.view = f.table.Snapshot()
	}
	return f.view
}

// Counters returns those of the current version of the table.
func (f *FSM) Counters() gate.Counters {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.table.Counters()
}

// Members returns the registry of members. It never changes.
func (f *FSM) Members() *membership.Registry {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.members
}

// Users returns the registry of users. It never changes. The call does not wait for an entry.
func (f *FSM) Users() *access.Registry { return f.users.Load() }

// ConfigurationIndex returns the index of the log entry with raft's committed configuration.
func (f *FSM) ConfigurationIndex() uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.configuration
}

// Applied returns the last applied log entry. Its callback, OnApply or OnRestore, has returned.
func (f *FSM) Applied() uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.applied
}

// WaitApplied returns a channel that is closed when Applied is at least index.
//
// Raft does not pass every entry to its state machine: not the no-op that begins a term, and
// no barriers. Such an index is reached with the next command or configuration.
func (f *FSM) WaitApplied(index uint64) <-chan struct{} {
	f.mu.Lock()
	defer f.mu.Unlock()
	reached := f.waiting[index]
	if reached == nil {
		reached = make(chan struct{})
		if f.applied >= index {
			close(reached)
		} else {
			f.waiting[index] = reached
		}
	}
	return reached
}

// setApplied sets the applied index and closes the channels that wait for it.
func (f *FSM) setApplied(index uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.applied = index
	//archtest:any-order each channel is closed, whatever the order
	for i, reached := range f.waiting {
		if i <= index {
			close(reached)
			delete(f.waiting, i)
		}
	}
}

// Snapshot implements raft.FSM. The snapshot has the current version of the table, whatever is
// applied while it is written.
func (f *FSM) Snapshot() (raft.FSMSnapshot, error) { return f.state(), nil }

// state returns the current version of everything.
func (f *FSM) state() *snapshot {
	f.mu.Lock()
	defer f.mu.Unlock()
	return &snapshot{view: f.viewLocked(), members: f.members, index: f.index, configuration: f.configuration, changes: f.changes}
}

// Restore implements raft.FSM. It replaces the table after it has read and verified the whole
// snapshot. If it fails, the table is unchanged; the error wraps ErrMalformed or ErrNewer, or
// is that of the reader.
func (f *FSM) Restore(from io.ReadCloser) error {
	defer from.Close()
	read, err := readSnapshot(from)
	switch {
	case errors.Is(err, ErrNewer):
		return fmt.Errorf("%w; %s", err, remedy(err))
	case err != nil:
		return err
	}
	f.mu.Lock()
	f.table, f.view, f.members, f.membersHash = read.table, nil, read.members, hashMembers(read.members)
	f.configuration, f.hashes = read.header.Configuration, newHashLog()
	f.users.Store(read.users)
	f.usersHash, f.changes = hashAccess(read.users, f.table.Counters().Level()), read.header.Changes
	f.advance(read.header.Index)
	f.mu.Unlock()
	f.config.Logger.Info("table restored from snapshot", "index", read.header.Index)

	f.config.OnRestore(read.header.Index)
	f.setApplied(read.header.Index)
	return nil
}
