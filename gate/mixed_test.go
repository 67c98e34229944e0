package gate

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

// The model has one user and no budget. The histories here have users with different rules, and few steps.
type mixedHistory struct {
	*Table
	random *rand.Rand
	sent   []*Command
}

func oneOf[T any](h *mixedHistory, items ...T) (item T) {
	if len(items) > 0 {
		item = items[h.random.IntN(len(items))]
	}
	return item
}

func (h *mixedHistory) oneIn(n int) bool { return h.random.IntN(n) == 0 }

func (h *mixedHistory) name() Name { return ref(oneOf(h, "a", "a/b", "a/b/c", "a/d", "e")) }

func (h *mixedHistory) run() string { return oneOf(h, "p", "q", "r") }

func (h *mixedHistory) acquire() *Acquire {
	op := &Acquire{Run: h.run(), Reason: "work", TTL: time.Hour, Wait: time.Hour, Persistent: h.oneIn(4)}
	for range oneOf(h, 1, 1, 2, 3) {
		op.Wants = append(op.Wants, Want{h.name(), oneOf(h, Exclusive, Shared), oneOf(h, Node, Node, Tree)})
	}
	op.Wants = MergeWants(op.Wants)
	op.Any = oneOf[uint32](h, 0, 0, 0, 1, 2)
	op.Limit = oneOf[uint32](h, 0, 0, 0, 2)
	op.KeepOnFailure = oneOf(h, 0, time.Hour)
	op.Outer = oneOf(h, "", "", h.run())
	if op.Any > 0 && h.oneIn(2) {
		op.Wants = []Want{{Name: ref("a"), Mode: op.Wants[0].Mode}}
		op.Select, _ = ParseSelector(nil)
	}
	if op.Persistent {
		op.HoldFor = oneOf(h, 0, time.Hour)
		op.Extend = h.oneIn(4)
	}
	if op.HoldFor == 0 && h.oneIn(5) {
		op.MinHold, op.UntilSuccess = time.Minute, h.oneIn(2)
	}
	op.First = h.oneIn(8)
	for range oneOf(h, 0, 1, 3) {
		if text := h.name().Text; op.ThroughMatters(text, op.Wants) {
			op.AddThrough(text)
		}
	}
	return op
}

// repeat returns an acquire that joins a waiting request, but may differ from it in all that rule 6 allows.
func (h *mixedHistory) repeat(r *Request) *Acquire {
	op := &Acquire{
		Run: r.Run, Wants: r.Wants, Limit: r.Limit, Attributes: r.Attributes, Extend: r.Extend, MinHold: r.MinHold,
		Reason: "again", TTL: time.Hour, Wait: oneOf(h, 0, time.Hour, time.Hour), Persistent: h.oneIn(2),
	}
	op.Outer = oneOf(h, "", r.Outer, h.run())
	return op
}

// command returns a valid command.
func (h *mixedHistory) command() *Command {
	cmd := &Command{Caller: Caller{User: oneOf[User](h, Nobody, "a/b", "ci")}, Op: h.acquire()}
	hold := oneOf(h, slices.Collect(h.holds[Reference].all)...)
	waiting := oneOf(h, slices.Collect(h.requestsByNumber.All)...)
	switch what := h.random.IntN(15); {
	case what == 14 && waiting != nil:
		cmd.Caller.User, cmd.Op = Nobody, h.disturbRequest(waiting)
	case what >= 12 && hold != nil:
		cmd.Caller.User, cmd.Op = Nobody, h.disturbHold(hold)
	case what >= 10 && waiting != nil:
		cmd.Caller.User, cmd.Op = waiting.Caller.User, h.repeat(waiting)
	case what < 2:
		cmd.Caller.User = Nobody
		cmd.Op = oneOf[Op](h, freezeOf(h.name().Text, "f"), &Unfreeze{Name: h.name()}, &Unfreeze{Name: h.name()},
			&SetResource{Resource: Resource{Name: h.name()}, Remove: h.oneIn(5)})
	case what < 6 && hold != nil:
		cmd.Caller.User = hold.User
		cmd.Op = oneOf[Op](h, give(hold.Run, hold.Name.Text), failure(hold.Run, hold.Name.Text),
			&ReleaseRun{Run: hold.Run}, &Downgrade{Run: hold.Run, Name: hold.Name, Mode: oneOf(h, Exclusive, Shared)},
			&Acquire{Run: hold.Run, Wants: []Want{hold.strength()}, TTL: time.Hour, Wait: time.Hour})
		if h.oneIn(6) {
			cmd.Op = &Expire{Sessions: []uint64{hold.Session.Number}, Seen: h.counters.Restart}
		}
	}
	if _, isOfLeader := cmd.Op.(*Expire); isOfLeader {
		return cmd
	}
	if op, ok := cmd.Op.(*Acquire); ok {
		h.varySession(cmd, op)
	}
	if cmd.Validate() != nil {
		return h.command()
	}
	return cmd
}

// disturbHold returns what an operator or a timer does to a hold.
func (h *mixedHistory) disturbHold(x *Hold) Op {
	if h.oneIn(2) {
		return &Break{Name: x.Name, Token: x.Token, Reason: "test", Lift: h.oneIn(2)}
	}
	if x.Window != nil {
		return &Expire{Windows: []uint64{x.Window.Token}}
	}
	return &Expire{Delays: []uint64{x.Token}}
}

// disturbRequest is disturbHold for a waiting request.
func (h *mixedHistory) disturbRequest(r *Request) Op {
	return oneOf[Op](h, &Expire{Requests: []uint64{r.Number}},
		&Promote{Name: r.Wants[0].Name, Request: r.Number, Reason: "test"},
		&Break{Name: r.Wants[0].Name, Request: r.Number, Reason: "test"})
}

// varySession sometimes sends an acquire without a session, or in a shared one.
// It may replace the acquire with a command that opens or closes a session.
func (h *mixedHistory) varySession(cmd *Command, op *Acquire) {
	isUnfit := func(x *Session) bool { return x.Private || x.User != cmd.Caller.User }
	shared := oneOf(h, slices.DeleteFunc(slices.Collect(h.sessions.All), isUnfit)...)
	switch {
	case h.oneIn(2):
	case h.oneIn(5):
		op.TTL, op.Wait = 0, 0
	case shared == nil:
		cmd.Op = &OpenSession{TTL: time.Hour, LockDelay: oneOf(h, 0, time.Second)}
	case h.oneIn(10):
		cmd.Session, cmd.Op = shared.ID, &CloseSession{}
	default:
		cmd.Session, op.TTL = shared.ID, 0
	}
}

// step applies one entry and its tasks, and checks the table.
func (h *mixedHistory) step() error {
	from := len(h.sent)
	for range oneOf(h, 1, 1, 4) {
		h.sent = append(h.sent, h.command())
	}
	h.ApplyEntry(h.sent[from:], 1)
	for entries := 0; h.tasks.Len() > 0; entries++ {
		if entries == 1000 {
			return fmt.Errorf("the task %+v never ends", h.firstTask())
		}
		h.Apply(&Command{Op: &Expire{}}, 1)
	}
	for r := range h.requestsByNumber.All {
		if h.grantable(r) != nil || h.IsWronglyParked(r) {
			return fmt.Errorf("the request of %v was not woken; parked: %v", r.Owner(), r.Parked)
		}
	}
	for a := range h.holds[Reference].all {
		isHarmless := func(b *Hold) bool { return a.Owner() == b.Owner() || a.Session.IsZero() || b.Session.IsZero() }
		if !h.holds[Reference].conflicting(a.strength(), isHarmless) {
			return fmt.Errorf("%v works on %v beside another run", a.Owner(), a.Name)
		}
	}
	return h.checkRecords(nil)
}

// String describes the last commands and the table.
func (h *mixedHistory) String() string {
	var b strings.Builder
	for _, cmd := range h.sent[max(0, len(h.sent)-4):] {
		fmt.Fprintf(&b, "%q sends %T %v\n", cmd.Caller.User, cmd.Op, cmd.Op)
	}
	for x := range h.holds[Reference].all {
		fmt.Fprintln(&b, x.Owner(), "holds", x.strength(), x.Token, x.Limit, x.Session.Number,
			x.Attributes, x.Keep, x.Window)
	}
	for r := range h.requestsByNumber.All {
		fmt.Fprintln(&b, r.Owner(), "wants", r.Wants, r.Place, r.Limit, r.Persistent, r.Attributes, r.Nesting)
	}
	for f := range h.freezes.byName.All {
		fmt.Fprintln(&b, f.Name, "is frozen")
	}
	return b.String()
}

func TestNoRequestIsForgottenAmongUsersWithFewSteps(t *testing.T) {
	for seed := range uint64(400) {
		h := &mixedHistory{Table: atLevel(t, MaxLevel).Table, random: rand.New(rand.NewPCG(seed, 4))}
		h.WithSteps(oneOf(h, 4, 10, MaxSteps)).SetPolicy(breaking{}, 1)
		for range 100 {
			if err := h.step(); err != nil {
				t.Fatalf("seed %d with %d steps: %v\n%v", seed, h.budget.stepsPerEntry, err, h)
			}
		}
	}
}
