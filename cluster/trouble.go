package cluster

import "strings"

// A fault is the kind of reason for which a node does not work. Its values travel between nodes.
type fault string

const (
	noFault fault = ""
	// faultNoLeader is also what a new leader reports until its first entry is applied.
	faultNoLeader fault = "no_leader"
	// faultHangs says that the node has failed its own checks, and not because of its disk.
	faultHangs fault = "hangs"
	faultOther fault = "other"
)

// Nodes up to version 0.3.0 send no fault, and decide by these texts. So they must not change.
const noLeaderText, hangsPrefix = "it has no leader", "it hangs: "

// trouble says why a node does not work: fault for decisions, and text for people. It is zero if the node works.
type trouble struct {
	fault fault
	text  string
}

func otherTrouble(text string) trouble { return trouble{faultOther, text} }

// trouble returns what the member says of itself.
func (r *memberReport) trouble() trouble {
	switch {
	case r.Fault != noFault, r.NotReady == "":
		return trouble{r.Fault, r.NotReady}
	case r.NotReady == noLeaderText:
		return trouble{faultNoLeader, r.NotReady}
	case strings.HasPrefix(r.NotReady, hangsPrefix):
		return trouble{faultHangs, r.NotReady}
	}
	return otherTrouble(r.NotReady)
}
