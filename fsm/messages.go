package fsm

import (
	"fmt"

	"lockd/gate"

	"google.golang.org/protobuf/encoding/protowire"
)

// version is the first byte of every command, batch and result, and stands in the head of
// every snapshot. It names the encoding itself. New fields and new behaviour get a level
// instead: see gate.MaxLevel.
const version = 3

// Batch is the content of one log entry: commands in the order in which they are
// applied, each encoded by AppendCommand.
type Batch struct {
	// Time is when the leader proposed the batch. It is only displayed.
	Time     gate.Wall
	Commands [][]byte
	// Members is an operation on the registry of members, encoded by AppendMemberOp. It is
	// nil if there is none.
	Members []byte
	// Access is a command for the registry of users, encoded by AppendAccessCommand, or nil.
	Access []byte
	// Term, unless it is zero, is the only term in which Commands count. In an entry of another term
	// they are skipped. It needs level 2.
	Term uint64
	// Spans say which node sent each of Commands, in order. They are optional, and need level 2.
	Spans []Span
}

// A Span stands for Count commands in a row, which the process Origin has numbered from First on.
// The table does not look at it.
type Span struct{ Origin, First, Count uint64 }

// AppendCommand appends the encoded command to b.
func AppendCommand(b []byte, x *gate.Command) []byte {
	return encode(append(b, version), x, commandFields)
}

// AppendBatch appends the encoded batch to b.
func AppendBatch(b []byte, x *Batch) []byte { return encode(append(b, version), x, batchFields) }

// AppendResult appends the encoded result to b.
func AppendResult(b []byte, x *gate.Result) []byte {
	return encode(append(b, version), x, resultFields)
}

// DecodeCommand decodes a command. The error wraps ErrNewer or ErrMalformed.
func DecodeCommand(b []byte) (*gate.Command, error) {
	return decodeVersioned("command", b, commandFields)
}

// decodeCommands is DecodeCommand for all commands of an entry.
func decodeCommands(encoded [][]byte) ([]*gate.Command, error) {
	var c coder
	all, commands := make([]gate.Command, len(encoded)), make([]*gate.Command, len(encoded))
	for i, b := range encoded {
		commands[i] = &all[i]
		if len(b) == 0 || b[0] != version || decodeNext(&c, b[1:], commands[i], commandFields) != nil {
			_, err := DecodeCommand(b) // says what is wrong
			return nil, fmt.Errorf("%d of %d: %w", i+1, len(encoded), err)
		}
		if op, raises := commands[i].Op.(*gate.RaiseLevel); raises && op.Level > gate.MaxLevel {
			return nil, CheckLevel(op.Level)
		}
	}
	return commands, nil
}

// DecodeBatch decodes a batch. Its commands are slices of b and not decoded yet. The error
// wraps ErrNewer or ErrMalformed.
func DecodeBatch(b []byte) (*Batch, error) { return decodeVersioned("batch", b, batchFields) }

// DecodeResult decodes a result. The error wraps ErrNewer or ErrMalformed.
func DecodeResult(b []byte) (*gate.Result, error) {
	return decodeVersioned("result", b, resultFields)
}

func decodeVersioned[T any](what string, b []byte, fields func(*coder, *T)) (*T, error) {
	if len(b) == 0 {
		return nil, fmt.Errorf("%w: empty %s", ErrMalformed, what)
	}
	if err := checkVersion(b[0]); err != nil {
		return nil, fmt.Errorf("%s: %w", what, err)
	}
	x, err := decode(b[1:], fields)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", what, err)
	}
	return x, nil
}

// CheckLevel returns an error that wraps ErrNewer if this build does not know a level.
func CheckLevel(level uint32) error {
	if level > gate.MaxLevel {
		return fmt.Errorf("%w: the cluster has finished the upgrade to level %d, and this build knows level %d", ErrNewer, level, gate.MaxLevel)
	}
	return nil
}

func checkVersion(v byte) error {
	switch {
	case v > version:
		return fmt.Errorf("%w: format version %d, this build reads version %d", ErrNewer, v, version)
	case v < version:
		return fmt.Errorf("%w: format version %d", ErrMalformed, v)
	}
	return nil
}

// Below are the field lists of all messages. A field's number never changes, and the
// number of a removed field is never used again.

func batchFields(c *coder, x *Batch) {
	integer(c, 1, &x.Time)
	encodedMessages(c, 2, &x.Commands)
	encodedMessage(c, 3, &x.Members)
	encodedMessage(c, 4, &x.Access)
	integer(c, 5, &x.Term)
	messages(c, 6, &x.Spans, spanFields)
}

func spanFields(c *coder, x *Span) {
	integer(c, 1, &x.Origin)
	integer(c, 2, &x.First)
	integer(c, 3, &x.Count)
}

func commandFields(c *coder, x *gate.Command) {
	message(c, 1, &x.Session, sessionIDFields)
	integer(c, 2, &x.Seq)
	integer(c, 3, &x.Acked)
	integers(c, 4, &x.Done)
	message(c, 5, &x.Caller, callerFields)
	integer(c, 6, &x.ClientID)
	operationField(c, &x.Op)
}

// operationField is the last field of a command. Its number, 16 or higher, says which
// operation it is.
func operationField(c *coder, x *gate.Op) {
	before := len(c.buf)
	operation(c, 16, x, acquireFields)
	operation(c, 17, x, releaseFields)
	operation(c, 18, x, downgradeFields)
	operation(c, 19, x, breakFields)
	operation(c, 20, x, openSessionFields)
	operation(c, 21, x, func(*coder, *gate.CloseSession) {})
	operation(c, 22, x, func(c *coder, x *gate.ReleaseRun) { text(c, 1, &x.Run) })
	operation(c, 23, x, startTermFields)
	operation(c, 24, x, expireFields)
	operation(c, 25, x, func(c *coder, x *gate.Thaw) { boolean(c, 1, &x.Now) })
	operation(c, 26, x, func(*coder, *gate.NoteBackup) {})
	operation(c, 27, x, func(c *coder, x *gate.RaiseLevel) { integer(c, 1, &x.Level) })
	operation(c, 28, x, func(c *coder, x *gate.NoteTransfer) { text(c, 1, &x.To) })
	operation(c, 29, x, promoteFields)
	operation(c, 30, x, func(c *coder, x *gate.SetResource) {
		resourceFields(c, &x.Resource)
		boolean(c, 3, &x.Remove)
		boolean(c, 4, &x.Merge)
		text(c, 5, &x.Unset)
		boolean(c, 6, &x.SetsExpect)
		integer(c, 7, &x.Expect)
	})
	operation(c, 31, x, setFreezeFields)
	operation(c, 32, x, unfreezeFields)
	operation(c, 33, x, func(c *coder, x *gate.TrimHistory) {
		integer(c, 1, &x.Bytes)
		integer(c, 2, &x.Names)
	})
	operation(c, 34, x, func(c *coder, x *gate.ResetBuildNumber) { requiredName(c, 1, &x.Name) })
	operation(c, 35, x, func(c *coder, x *gate.StepClock) {
		integer(c, 1, &x.By)
		integer(c, 2, &x.Inherited)
	})
	c.requireOperation(before, *x != nil)
}

// operation is a field for operations of type *T, which implements the interface Op.
func operation[Op, T any](c *coder, num protowire.Number, x *Op, fields func(*coder, *T)) {
	if c.decoding {
		if c.at(num) {
			op := new(T)
			element(c, num, op, fields)
			*x = any(op).(Op)
		}
		return
	}
	if op, ok := any(*x).(*T); ok {
		element(c, num, op, fields)
	}
}

// requireOperation checks that one of the fields for operations, which are the last fields of
// a message, was encoded after byte before, or decoded.
func (c *coder) requireOperation(before int, decoded bool) {
	switch {
	case !c.decoding:
		c.require(len(c.buf) > before, "operation")
	case c.num != noField:
		c.failWith(fmt.Errorf("%w: unknown operation %d", ErrNewer, c.num))
	default:
		c.require(decoded, "operation")
	}
}

func acquireFields(c *coder, x *gate.Acquire) {
	text(c, 1, &x.Run)
	messages(c, 2, &x.Wants, wantFields)
	integer(c, 3, &x.Limit)
	integer(c, 4, &x.Wait)
	integer(c, 5, &x.TTL)
	integer(c, 6, &x.Nonce)
	text(c, 7, &x.Reason)
	message(c, 8, &x.Client, clientFields)
	integer(c, 9, &x.Resume)
	boolean(c, 10, &x.Persistent)
	boolean(c, 11, &x.Latest)
	integer(c, 12, &x.MinHold)
	message(c, 13, &x.Attributes, attributesFields)
	boolean(c, 14, &x.Extend)
	pointer(c, 15, &x.Open, openSessionFields)
	integer(c, 16, &x.WaitTTL)
	c.require(len(x.Wants) > 0, "names")
}

func attributesFields(c *coder, x *gate.Attributes) {
	integer(c, 1, &x.Any)
	integer(c, 2, &x.HoldFor)
	boolean(c, 3, &x.First)
	integer(c, 4, &x.KeepOnFailure)
	text(c, 5, &x.Through)
	text(c, 6, &x.Select)
	text(c, 7, &x.AlsoThrough)
	text(c, 8, &x.Outer)
	boolean(c, 9, &x.UntilSuccess)
	integer(c, 10, &x.BuildNumber)
}

func setFreezeFields(c *coder, x *gate.SetFreeze) {
	requiredName(c, 1, &x.Name)
	text(c, 2, &x.ID)
	text(c, 3, &x.Reason)
	integer(c, 4, &x.For)
	message(c, 5, &x.Client, clientFields)
}

func unfreezeFields(c *coder, x *gate.Unfreeze) {
	requiredName(c, 1, &x.Name)
	text(c, 2, &x.ID)
	boolean(c, 3, &x.All)
}

func freezeFields(c *coder, x *gate.FreezeRecord) {
	requiredName(c, 1, &x.Name)
	text(c, 2, &x.ID)
	integer(c, 3, &x.Since)
	sharedText(c, 4, &x.User)
	message(c, 5, &x.Client, clientFields)
	text(c, 6, &x.Reason)
	message(c, 7, &x.Window, windowFields)
}

func resourceFields(c *coder, x *gate.Resource) {
	requiredName(c, 1, &x.Name)
	text(c, 2, &x.Labels)
}

func releaseFields(c *coder, x *gate.Release) {
	text(c, 1, &x.Run)
	messages(c, 2, &x.Gives, giveFields)
	boolean(c, 3, &x.Withdraw)
	text(c, 4, &x.Failure)
	boolean(c, 5, &x.NoKeep)
	boolean(c, 6, &x.Close)
	boolean(c, 7, &x.Unfinished)
	enum(c, 8, &x.Claim, gate.NoClaim)
	c.require(len(x.Gives) > 0, "names")
}

func giveFields(c *coder, x *gate.Give) {
	requiredName(c, 1, &x.Name)
	integer(c, 2, &x.Token)
}

func downgradeFields(c *coder, x *gate.Downgrade) {
	text(c, 1, &x.Run)
	requiredName(c, 2, &x.Name)
	integer(c, 3, &x.Token)
	enum(c, 4, &x.Mode, gate.Shared)
	enum(c, 5, &x.Scope, gate.Tree)
	boolean(c, 6, &x.KeepMode)
	boolean(c, 7, &x.KeepScope)
}

func breakFields(c *coder, x *gate.Break) {
	requiredName(c, 1, &x.Name)
	integer(c, 2, &x.Token)
	text(c, 3, &x.Reason)
	message(c, 5, &x.Client, clientFields)
	integer(c, 6, &x.Request)
	boolean(c, 7, &x.Lift)
}

func promoteFields(c *coder, x *gate.Promote) {
	requiredName(c, 1, &x.Name)
	integer(c, 2, &x.Request)
	text(c, 3, &x.Reason)
	message(c, 4, &x.Client, clientFields)
}

func openSessionFields(c *coder, x *gate.OpenSession) {
	integer(c, 1, &x.TTL)
	integer(c, 2, &x.LockDelay)
	message(c, 3, &x.Client, clientFields)
	integer(c, 4, &x.Nonce)
}

func startTermFields(c *coder, x *gate.StartTerm) {
	integer(c, 1, &x.Term)
	text(c, 2, &x.Leader)
	text(c, 3, &x.ClientURL)
}

func expireFields(c *coder, x *gate.Expire) {
	integer(c, 1, &x.Term)
	integers(c, 2, &x.Sessions)
	integers(c, 3, &x.Requests)
	integers(c, 4, &x.Delays)
	integer(c, 5, &x.Seen)
	integers(c, 6, &x.Windows)
}

func resultFields(c *coder, x *gate.Result) {
	integer(c, 1, &x.Code)
	text(c, 2, &x.Run)
	message(c, 3, &x.Session, sessionIDFields)
	boolean(c, 4, &x.Reentrant)
	boolean(c, 5, &x.Withdrawn)
	messages(c, 6, &x.Grants, grantFields)
	messages(c, 7, &x.Conflicts, conflictFields)
	messages(c, 8, &x.Missing, nameFields)
	texts(c, 9, &x.Cycle)
	integer(c, 10, &x.At)
	integer(c, 11, &x.Limit)
	integer(c, 12, &x.Request)
	integer(c, 13, &x.Position)
	integer(c, 14, &x.Waiting)
	integer(c, 15, &x.Wait)
	integer(c, 16, &x.Waited)
	integer(c, 17, &x.TTL)
	integer(c, 18, &x.LockDelay)
	integer(c, 19, &x.Count)
	boolean(c, 20, &x.More)
	boolean(c, 21, &x.Hidden)
	boolean(c, 22, &x.Repeated)
	text(c, 23, &x.SupersededBy)
	boolean(c, 24, &x.Removed)
	text(c, 25, &x.Reason)
	boolean(c, 26, &x.Kept)
	boolean(c, 27, &x.NeedsBreak)
	text(c, 28, &x.Values)
	messages(c, 29, &x.Freezes, freezeFields)
	integer(c, 30, &x.BuildNumber)
	boolean(c, 31, &x.SameRun)
	enum(c, 32, &x.Verdict, gate.Neither)
}

func grantFields(c *coder, x *gate.Grant) {
	message(c, 1, &x.Name, nameFields)
	enum(c, 2, &x.Mode, gate.Shared)
	enum(c, 3, &x.Scope, gate.Tree)
	integer(c, 4, &x.Token)
	pointer(c, 5, &x.Previous, endingFields)
	integer(c, 6, &x.Slot)
	integer(c, 7, &x.Limit)
	message(c, 8, &x.Attributes, attributesFields)
	integer(c, 9, &x.EndsAt)
	pointer(c, 10, &x.Failed, endingFields)
	text(c, 11, &x.Labels)
}

func conflictFields(c *coder, x *gate.Conflict) {
	message(c, 1, &x.Name, nameFields)
	messages(c, 2, &x.Holders, holdFields)
	integer(c, 3, &x.Waiting)
	messages(c, 4, &x.Freezes, freezeFields)
}

func sessionIDFields(c *coder, x *gate.SessionID) {
	integer(c, 1, &x.Number)
	integer(c, 2, &x.Nonce)
}

func nameFields(c *coder, x *gate.Name) {
	enum(c, 1, &x.Kind, gate.Reference)
	text(c, 2, &x.Text)
}

// requiredName is a name that must have a kind: without one, the table cannot look it up.
func requiredName(c *coder, num protowire.Number, x *gate.Name) {
	message(c, num, x, nameFields)
	c.require(x.Kind != 0, "kind of a name")
}

func callerFields(c *coder, x *gate.Caller) {
	sharedText(c, 1, &x.User)
	integer(c, 2, &x.Serial)
	sharedText(c, 3, &x.Address)
}

func clientFields(c *coder, x *gate.Client) {
	sharedText(c, 1, &x.Name)
	sharedText(c, 2, &x.Host)
	integer(c, 3, &x.PID)
	sharedText(c, 4, &x.Address)
}

func wantFields(c *coder, x *gate.Want) {
	requiredName(c, 1, &x.Name)
	enum(c, 2, &x.Mode, gate.Shared)
	enum(c, 3, &x.Scope, gate.Tree)
}

func holdFields(c *coder, x *gate.Hold) {
	requiredName(c, 1, &x.Name)
	enum(c, 2, &x.Mode, gate.Shared)
	enum(c, 3, &x.Scope, gate.Tree)
	text(c, 4, &x.Run)
	message(c, 5, &x.Session, sessionIDFields)
	integer(c, 6, &x.Token)
	integer(c, 7, &x.At)
	text(c, 8, &x.Reason)
	pointer(c, 9, &x.Client, clientFields)
	integer(c, 10, &x.Limit)
	integer(c, 11, &x.Request)
	enum(c, 12, &x.Ended, gate.EndReplaced)
	integer(c, 13, &x.Delay)
	sharedText(c, 14, &x.User)
	integer(c, 15, &x.Slot)
	pointer(c, 16, &x.Window, windowFields)
	message(c, 17, &x.Attributes, attributesFields)
	pointer(c, 18, &x.Keep, keepFields)
	pointer(c, 19, &x.Unrepaired, unrepairedFields)
	integer(c, 20, &x.Waited)
	pointer(c, 21, &x.Stopping, stoppingFields)
	boolean(c, 22, &x.HasRepaired)
}

func stoppingFields(c *coder, x *gate.Stopping) {
	text(c, 1, &x.Run)
	message(c, 2, &x.Session, sessionIDFields)
	integer(c, 3, &x.Token)
	integer(c, 4, &x.LockDelay)
}

func unrepairedFields(c *coder, x *gate.Unrepaired) {
	text(c, 1, &x.Reason)
	text(c, 2, &x.Failure)
	integer(c, 3, &x.Until)
}

func keepFields(c *coder, x *gate.Keep) {
	integer(c, 1, &x.For)
	text(c, 2, &x.Reason)
	text(c, 3, &x.Failure)
}

func windowFields(c *coder, x *gate.Window) {
	integer(c, 1, &x.Token)
	text(c, 2, &x.Run)
	integer(c, 3, &x.Start)
	integer(c, 4, &x.Length)
}

func endingFields(c *coder, x *gate.Ending) {
	pointer(c, 1, &x.Hold, holdFields)
	c.require(x.Hold != nil, "hold of an ending")
	enum(c, 2, &x.End, gate.EndReplaced)
	integer(c, 3, &x.Order)
	integer(c, 4, &x.EndedAt)
	pointer(c, 5, &x.By, breakerFields)
	text(c, 6, &x.Failure)
	boolean(c, 7, &x.Overlooked)
	boolean(c, 8, &x.Unfinished)
}

func breakerFields(c *coder, x *gate.Breaker) {
	text(c, 1, &x.Reason)
	message(c, 2, &x.Caller, callerFields)
	message(c, 3, &x.Client, clientFields)
}

// The records of a snapshot.

func headerFields(c *coder, x *header) {
	integer(c, 1, &x.Index)
	message(c, 2, &x.Counters, countersFields)
	integer(c, 3, &x.Configuration)
	message(c, 4, &x.Access, accessHeaderFields)
	integer(c, 5, &x.Changes)
}

func countersFields(c *coder, x *gate.Counters) {
	integer(c, 1, &x.Token)
	integer(c, 2, &x.Number)
	integer(c, 3, &x.Ending)
	integer(c, 4, &x.Term)
	text(c, 5, &x.Leader)
	text(c, 6, &x.ClientURL)
	integer(c, 7, &x.Restart)
	integer(c, 8, &x.Ahead)
	integer(c, 9, &x.Upgrades)
	integer(c, 10, &x.BackupAt)
	integer(c, 11, &x.Freeze.Wait)
	boolean(c, 12, &x.Freeze.Thawing)
	integer(c, 13, &x.Fence)
	integer(c, 14, &x.HistorySince)
	integer(c, 15, &x.ClockSteps)
}

func trackRecordFields(c *coder, x *gate.TrackRecord) {
	requiredName(c, 1, &x.Name)
	integer(c, 2, &x.Expect)
	integer(c, 3, &x.ExpectedSince)
	integer(c, 4, &x.SucceededAt)
	integer(c, 5, &x.Failures)
	text(c, 6, &x.LastFailure)
	integer(c, 7, &x.CancelledAt)
	text(c, 8, &x.Cancellation)
}

func buildRecordFields(c *coder, x *gate.BuildRecord) {
	requiredName(c, 1, &x.Name)
	integer(c, 2, &x.Number)
	sharedText(c, 3, &x.Account)
}

func spanChunkFields(c *coder, x *gate.SpanChunk) {
	text(c, 1, &x.Tree)
	text(c, 2, &x.Branch)
	integer(c, 3, &x.CutAt)
	integer(c, 4, &x.Capacity)
	text(c, 5, &x.Data)
	integer(c, 6, &x.LastOrder)
}

func sessionFields(c *coder, x *gate.Session) {
	message(c, 1, &x.ID, sessionIDFields)
	integer(c, 2, &x.TTL)
	integer(c, 3, &x.LockDelay)
	pointer(c, 4, &x.Client, clientFields)
	boolean(c, 5, &x.Private)
	integer(c, 6, &x.Lost)
	integer(c, 7, &x.At)
	integer(c, 8, &x.Restart)
	sharedText(c, 9, &x.User)
	integer(c, 10, &x.ClientID)
	integer(c, 11, &x.WaitTTL)
}

func acksFields(c *coder, x *gate.Acks) {
	integer(c, 1, &x.Session)
	integer(c, 2, &x.Acked)
	messages(c, 3, &x.Done, func(c *coder, x *gate.SeqRange) {
		integer(c, 1, &x.From)
		integer(c, 2, &x.To)
	})
}

func replyFields(c *coder, x *gate.Reply) {
	integer(c, 1, &x.Session)
	integer(c, 2, &x.Seq)
	integer(c, 3, &x.Digest)
	integer(c, 4, &x.Request)
	pointer(c, 5, &x.Result, resultFields)
}

func requestFields(c *coder, x *gate.Request) {
	integer(c, 1, &x.Number)
	text(c, 2, &x.Run)
	message(c, 3, &x.Session, sessionIDFields)
	messages(c, 4, &x.Wants, wantFields)
	integer(c, 5, &x.Limit)
	integer(c, 6, &x.Wait)
	integer(c, 7, &x.At)
	text(c, 8, &x.Reason)
	pointer(c, 9, &x.Client, clientFields)
	messages(c, 10, &x.Joins, func(c *coder, x *gate.Join) {
		integer(c, 1, &x.Session)
		integer(c, 2, &x.Seq)
	})
	message(c, 11, &x.Place, placeFields)
	boolean(c, 12, &x.Persistent)
	message(c, 13, &x.Caller, callerFields)
	boolean(c, 14, &x.Latest)
	integer(c, 15, &x.MinHold)
	message(c, 16, &x.Attributes, attributesFields)
	boolean(c, 17, &x.Parked)
	boolean(c, 18, &x.Extend)
	integer(c, 19, &x.NextToken)
	pointer(c, 20, &x.PromotedBy, breakerFields)
	pointer(c, 21, &x.RemovedBy, breakerFields)
	text(c, 22, &x.Nesting.Runs)
	text(c, 23, &x.Nesting.Through)
	boolean(c, 24, &x.Replaced)
	boolean(c, 25, &x.Deferred)
	c.require(len(x.Wants) > 0, "names")
}

func placeFields(c *coder, x *gate.Place) {
	integer(c, 1, &x.Turn)
	integer(c, 2, &x.Ahead)
}

func taskFields(c *coder, x *gate.Task) {
	integer(c, 1, &x.Number)
	message(c, 2, &x.Session, sessionIDFields)
	integer(c, 3, &x.LockDelay)
	message(c, 4, &x.Queue, func(c *coder, x *gate.Stretch) {
		message(c, 1, &x.Name, nameFields)
		boolean(c, 2, &x.Tree)
		text(c, 3, &x.From)
		message(c, 4, &x.After, placeFields)
		boolean(c, 5, &x.Pools)
		boolean(c, 6, &x.Sweep)
	})
	integer(c, 5, &x.Recheck)
	sharedText(c, 6, &x.User)
	boolean(c, 7, &x.Again)
}
