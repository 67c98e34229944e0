package enroll

import (
	"time"

	"lockd/internal/clusterkey"
)

const (
	// invitationLifetime is how long a join line can be used. printJoinLines says so in words.
	invitationLifetime = clusterkey.TokenLifetime
	// joinTimeout is how long a newcomer tries to reach the member of its join line, and limits each try.
	joinTimeout = 20 * time.Second
	// joinRetry is the pause between two tries.
	joinRetry = time.Second / 2
	// CheckJoinTimeout is how long that member may try to catch up with the leader before it responds.
	// With a slow disk this takes several fsyncs. The rest of joinTimeout is for the network.
	CheckJoinTimeout = joinTimeout - 5*time.Second

	// maxJumps keeps a typing error from using up the fencing tokens.
	maxJumps = 100
	// askTimeout is how long Recover waits for another member, a slow name server included.
	askTimeout = 6 * time.Second
)
