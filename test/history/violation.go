package history

import (
	"fmt"
	"strings"
)

// A Rule is a rule that a history can violate.
type Rule string

const (
	Exclusion Rule = "two conflicting holds"
	LostHold  Rule = "a hold was lost"
	Tokens    Rule = "tokens do not rise"
	StaleRead Rule = "a read shows a hold that has ended"
	Phantom   Rule = "an answer shows a hold that was not requested"
	Order     Rule = "not first come first served"
	RealTime  Rule = "the index order contradicts real time"
	Early     Rule = "a session ended before its TTL"
	Returned  Rule = "a session was alive after its end"
	DeadGrant Rule = "a grant to a session that had ended"
	NoOrder   Rule = "no order explains the answers"
	Delay     Rule = "a lock delay was not kept"
	Window    Rule = "a window was not kept"
	NotLatest Rule = "not only the newest request waits"
	PoolSize  Rule = "a pool has granted the wrong names"
	Twice     Rule = "a hold ended twice"
	BadRecord Rule = "the history is not usable"
	// Undecided is not a rule of lockd: the history may be right, but it was not checked.
	Undecided Rule = "undecided, which is not a violation"
)

// A Violation is a violated rule, with the operations that show it.
type Violation struct {
	Rule Rule
	Text string
	Ops  []Op
}

func (v Violation) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s: %s", v.Rule, v.Text)
	for _, op := range v.Ops {
		fmt.Fprintf(&b, "\n    %s", op)
	}
	return b.String()
}

func (o Op) String() string {
	end := "never"
	if o.End != Never {
		end = fmt.Sprintf("%.6f", float64(o.End)/1e9)
	}
	exact := "<="
	if o.Exact {
		exact = "="
	}
	return fmt.Sprintf("%.6f..%s %s@%s %s %v run=%s session=%s: %s index%s%d holders=%v %s",
		float64(o.Start)/1e9, end, o.Client, o.Node, o.Kind, o.Wants, o.Run, o.Session, o.Outcome, exact, o.Index, o.Holders, o.Note)
}
