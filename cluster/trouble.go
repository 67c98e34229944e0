package cluster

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

// trouble says why a node does not work: fault for decisions, and text for people. It is zero if the node works.
type trouble struct {
	fault fault
	text  string
}

func otherTrouble(text string) trouble { return trouble{faultOther, text} }
