package enroll

import "time"

const (
	// invitationLifetime is how long a join line can be used. printInvitations says so in words.
	invitationLifetime = time.Hour
	// joinTimeout is how long a newcomer tries to reach the member of its join line, and limits each try.
	joinTimeout = 20 * time.Second
	// joinRetry is the pause between two tries.
	joinRetry = time.Second / 2
	// CheckJoinTimeout is how long that member may try to catch up with the leader before it responds.
	// With a slow disk this takes several fsyncs. The rest of joinTimeout is for the network.
	CheckJoinTimeout = joinTimeout - 5*time.Second
	// reachTimeout is how long a newcomer repeats its check of the network, and moveTimeout how long
	// after a member has begun to restart with another address.
	reachTimeout = 8 * time.Second
	moveTimeout  = time.Minute
	// The leader has addTimeout to contact a newcomer's node, and on a slow disk addWrites times as
	// long as it took to write the newcomer's files.
	addTimeout = time.Minute
	addWrites  = 10
	// usualSize is the number of members for which Init prints join lines.
	usualSize = 3

	// maxJumps keeps a typing error from using up the fencing tokens.
	maxJumps = 100
	// askTimeout is how long Recover waits for another member, a slow name server included.
	askTimeout = 6 * time.Second
)
