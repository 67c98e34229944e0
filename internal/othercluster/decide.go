package othercluster

// A Call is what the peer port knows about a node of another cluster.
type Call struct {
	// From describes the caller for people.
	From string
	// HasOtherKey is set if the caller has refused this node's certificate. The fields below are then unknown.
	HasOtherKey bool
	// IsOld is set if this cluster was restored from the caller's.
	IsOld bool
	// IsEmpty is set if the caller only wants to join its cluster, and has no log.
	IsEmpty bool
	// IsStarting is set if the caller has not finished its start.
	IsStarting bool
}

// A Verdict is what follows from a Call.
type Verdict int

const (
	// Ignore only refuses the connection.
	Ignore Verdict = iota
	// Stop tells the caller that its cluster was superseded.
	Stop
	// Report warns of the caller while it keeps calling.
	Report
	// Remember warns of the caller until the thaw, which then requires force.
	Remember
)

// state describes the node that is called.
type state struct {
	isRestored, isFromBackup, isThawed, isAlone, remembersCaller bool
}

// decide has one case for each row of the table in DESIGN.md.
func decide(c Call, s state) Verdict {
	switch {
	case c.IsEmpty && c.IsOld && !s.remembersCaller:
		return Stop
	case c.IsEmpty:
		return Ignore
	case c.IsOld && s.isThawed:
		return Stop
	case c.IsOld && c.IsStarting && !s.isFromBackup && !s.remembersCaller:
		return Stop
	case !s.isThawed:
		return Remember
	case c.HasOtherKey && !s.isRestored && !s.isAlone:
		return Ignore
	}
	return Report
}
