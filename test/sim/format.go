package sim

import (
	"fmt"
	"strings"

	"lockd/gate"
)

// The texts of the trace and of failures.

func wantText(w gate.Want) string {
	return fmt.Sprintf("%v (%v %v)", w.Name, w.Mode, w.Scope)
}

func timerText(k gate.TimerKind) string {
	return [...]string{
		gate.SessionTTL: "session", gate.RequestWait: "request", gate.LockDelay: "lock delay", gate.MinHold: "window",
	}[k]
}

func proposalText(p *proposal) string {
	if p.attempt == nil {
		return commandText(p.cmd)
	}
	return fmt.Sprintf("%s via %s: %s", p.attempt.call.worker.name(), p.attempt.node.name, commandText(p.cmd))
}

func commandText(cmd *gate.Command) string {
	var b strings.Builder
	if !cmd.Session.IsZero() {
		fmt.Fprintf(&b, "[s%d", cmd.Session.Number)
		if cmd.Seq > 0 {
			fmt.Fprintf(&b, " seq %d acked %d done %v", cmd.Seq, cmd.Acked, cmd.Done)
		}
		b.WriteString("] ")
	}
	if cmd.ClientID != 0 {
		fmt.Fprintf(&b, "client %x ", uint16(cmd.ClientID))
	}
	switch op := cmd.Op.(type) {
	case *gate.Acquire:
		fmt.Fprintf(&b, "acquire %s", op.Run)
		for _, w := range op.Wants {
			fmt.Fprintf(&b, " %s", wantText(w))
		}
		fmt.Fprintf(&b, " wait %v ttl %v limit %d any %d resume %d", op.Wait, op.TTL, op.Limit, op.Any, op.Resume)
		fmt.Fprintf(&b, " latest %v min_hold %v API token %d", op.Latest, op.MinHold, cmd.Caller.Serial)
		fmt.Fprintf(&b, " %s extend %v", attributesText(op.Attributes), op.Extend)
	case *gate.SetResource:
		fmt.Fprintf(&b, "resource %v %q remove %v", op.Name, op.Labels, op.Remove)
	case *gate.SetFreeze:
		fmt.Fprintf(&b, "freeze %v id %s for %v", op.Name, op.ID, op.For)
	case *gate.Unfreeze:
		fmt.Fprintf(&b, "unfreeze %v id %q all %v", op.Name, op.ID, op.All)
	case *gate.Promote:
		fmt.Fprintf(&b, "promote %v request %d", op.Name, op.Request)
	case *gate.Release:
		fmt.Fprintf(&b, "release %s %v failure %q no_keep %v", op.Run, op.Gives, op.Failure, op.NoKeep)
	case *gate.Downgrade:
		fmt.Fprintf(&b, "downgrade %s %v #%d to %v %v", op.Run, op.Name, op.Token, op.Mode, op.Scope)
	case *gate.Break:
		fmt.Fprintf(&b, "break %v #%d lift %v", op.Name, op.Token, op.Lift)
	case *gate.OpenSession:
		fmt.Fprintf(&b, "open session ttl %v lock delay %v", op.TTL, op.LockDelay)
	case *gate.CloseSession:
		b.WriteString("close session")
	case *gate.ReleaseRun:
		fmt.Fprintf(&b, "release run %s", op.Run)
	case *gate.StartTerm:
		fmt.Fprintf(&b, "start term %d of %s", op.Term, op.Leader)
	case *gate.Expire:
		fmt.Fprintf(&b, "expire in term %d: sessions %v requests %v delays %v", op.Term, op.Sessions, op.Requests, op.Delays)
		fmt.Fprintf(&b, " windows %v", op.Windows)
	case *gate.RaiseLevel:
		fmt.Fprintf(&b, "raise the level to %d", op.Level)
	case nil:
		b.WriteString("change of the users")
	}
	return b.String()
}

// attributesText keeps lists, whose items are separated by newlines, on one line.
func attributesText(a gate.Attributes) string {
	return strings.ReplaceAll(fmt.Sprintf("%+v", a), "\n", ",")
}

var codeWords = [...]string{
	gate.Acquired: "acquired", gate.Queued: "queued", gate.Occupied: "occupied", gate.Released: "released",
	gate.NotHeld: "not held", gate.Deadlock: "deadlock", gate.AlreadyWaiting: "already waiting",
	gate.LimitMismatch: "limit mismatch", gate.StaleRequest: "stale request", gate.SeqReused: "seq reused",
	gate.Overloaded: "overloaded", gate.SessionNotFound: "session not found", gate.NotWeaker: "not weaker",
	gate.Downgraded: "downgraded", gate.Broken: "broken", gate.SessionOpened: "session opened",
	gate.SessionClosed: "session closed", gate.RunReleased: "run released", gate.TermStarted: "term started",
	gate.Expired: "expired", gate.Unauthenticated: "unauthenticated", gate.Forbidden: "forbidden", gate.Done: "done",
	gate.Superseded: "superseded", gate.Promoted: "promoted", gate.NoMatch: "no match",
	gate.FreezeSet: "frozen", gate.Unfrozen: "unfrozen",
}

func resultText(x *gate.Result) string {
	var b strings.Builder
	b.WriteString(codeWords[x.Code])
	if !x.Session.IsZero() {
		fmt.Fprintf(&b, " s%d", x.Session.Number)
	}
	for _, g := range x.Grants {
		fmt.Fprintf(&b, " %s#%d", wantText(gate.Want{Name: g.Name, Mode: g.Mode, Scope: g.Scope}), g.Token)
	}
	for _, c := range x.Conflicts {
		fmt.Fprintf(&b, " %v:", c.Name)
		for _, h := range c.Holders {
			fmt.Fprintf(&b, " %q#%d", h.Run, h.Token)
		}
	}
	if x.Request != 0 {
		fmt.Fprintf(&b, " request %d at %d", x.Request, x.Position)
	}
	if len(x.Cycle) > 0 {
		fmt.Fprintf(&b, " %v", x.Cycle)
	}
	if x.Withdrawn {
		b.WriteString(" withdrawn")
	}
	if x.SameRun {
		b.WriteString(" same run")
	}
	if x.Count > 0 {
		fmt.Fprintf(&b, " %d", x.Count)
	}
	return b.String()
}
