package render

import (
	"fmt"

	"lockd/api"
)

// FreezeTable has a row for each freeze.
func FreezeTable(freezes ...api.Freeze) *Table {
	t := &Table{Columns: []string{"NAME", "FREEZE", "SINCE", "ENDS", "USER", "CLIENT", "REASON"}}
	for _, f := range freezes {
		t.Add(f.Ref, f.ID, Time(f.FrozenAt), Time(f.EndsAt), f.User, Client(f.Client), f.Reason)
	}
	return t
}

// Freeze says in one line what is frozen, since when, by whom and why.
func Freeze(f api.Freeze) string {
	text := fmt.Sprintf("%s is frozen since %s (%s)", Name(f.Ref), Time(f.FrozenAt), Span(f.FrozenMS))
	if !f.EndsAt.IsZero() {
		text += " until " + Time(f.EndsAt)
	}
	if from := By(f.User, f.Client.Host); from != "" {
		text += ", " + from
	}
	return text + ": " + f.Reason
}

// freezeAsHold puts a freeze into the columns of a hold.
func freezeAsHold(f api.Freeze) *api.Hold {
	return &api.Hold{RunID: f.ID, HeldMS: f.FrozenMS, Client: f.Client, Reason: f.Reason, User: f.User, EndsAt: f.EndsAt}
}
