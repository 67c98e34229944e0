package render

import "lockd/api"

// FreezeTable has a row for each freeze.
func FreezeTable(freezes ...api.Freeze) *Table {
	t := &Table{Columns: []string{"NAME", "FREEZE", "SINCE", "ENDS", "USER", "CLIENT", "REASON"}}
	for _, f := range freezes {
		t.Add(f.Ref, f.ID, Time(f.FrozenAt), Time(f.EndsAt), f.User, Client(f.Client), f.Reason)
	}
	return t
}

// Freeze says in one line what is frozen, since when, by whom and why.
func Freeze(f api.Freeze) string { return words.Freeze(f) }

// freezeAsHold puts a freeze into the columns of a hold.
func freezeAsHold(f api.Freeze) *api.Hold {
	return &api.Hold{RunID: f.ID, HeldMS: f.FrozenMS, Client: f.Client, Reason: f.Reason, User: f.User, EndsAt: f.EndsAt}
}

// ThawNow follows the news that a restored cluster waits for its old leases.
const ThawNow = "Only if no job from before the restore is still running, `sudo lockctl thaw --now` ends that wait"
