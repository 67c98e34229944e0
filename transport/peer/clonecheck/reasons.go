package clonecheck

import (
	"fmt"
	"time"

	"lockd/internal/memberid"
)

// A refusal says why the other process is a copy. It is an error of the side that refuses.
type refusal struct {
	reason error  // ErrRunsElsewhere or ErrOutdated
	what   string // happened
	advice string // for the operator of the copy
}

func (r refusal) Error() string { return r.what }

// runsElsewhere refuses a process of the member while another one is alive.
func runsElsewhere(witness, member, address string) refusal {
	return refusal{
		reason: ErrRunsElsewhere,
		what:   fmt.Sprintf("%s is connected to another process of %s, at %s, which answers", witness, member, address),
		advice: "If this process is a copy (a cloned machine, a copied directory, a second start), stop it and delete its data directory. " +
			"If the other process is the copy, stop that one and start this one again",
	}
}

// outdated refuses a process whose directory is older than what the witness remembers.
func outdated(witness, member string, ours, theirs record) refusal {
	r := refusal{
		reason: ErrOutdated,
		what: fmt.Sprintf("the data directory of %s is an old copy, such as a restored backup or a cloned machine: "+
			"its last contact with %s was at %s, but %s has seen %s at %s",
			member, witness, clock(theirs.Written), witness, member, clock(ours.Written)),
		advice: fmt.Sprintf("Stop this process. If the newest directory still exists, start %s there. If not, and the "+
			"others have a leader, run: lockctl member replace %s. "+
			"If several nodes were reverted to VM snapshots, stop all "+
			"and run 'lockd recover' on the newest (docs/OPERATIONS.md)", member, memberid.Display(member)),
	}
	if theirs.Number == (number{}) {
		r.what = fmt.Sprintf("the data directory of %s is incomplete or very old: it knows nothing of %s, which has seen %s at %s",
			member, witness, member, clock(ours.Written))
	}
	return r
}

func clock(t time.Time) string { return t.UTC().Format(time.DateTime) + " UTC" }
