package enroll

import (
	"time"

	"lockd/internal/clusterkey"
)

const (
	// invitationLifetime is how long a join line can be used. printInvitations says so in words.
	invitationLifetime = clusterkey.TokenLifetime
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
	// grantInterval is the shortest average time between two grants, as gate.Jump assumes it.
	grantInterval = 10 * time.Microsecond
	// buildLeeway is how far the clock of a restore may be before the commit of this build. maxBuildAge is
	// how far it may be after that, and maxDataAge how far after the data, too. clockReading.check has
	// these in words.
	buildLeeway = 24 * time.Hour
	maxDataAge  = 366 * 24 * time.Hour
	maxBuildAge = 10 * maxDataAge
	// askTimeout is how long a command waits for another member, a slow name server included.
	askTimeout = 6 * time.Second
	// listenTime is how long init listens for the members of an existing cluster. They call a missing
	// member once a second, or every two seconds while another machine is switched off.
	listenTime = 2200 * time.Millisecond
)

// The clock of a restore is between these, even with --trust-clock. The first is before the first release.
// The second leaves 55 years until the tokens reach 2^53.
var (
	earliestClock = time.Date(2026, time.December, 1, 0, 0, 0, 0, time.UTC)
	latestClock   = time.Date(2200, time.January, 1, 0, 0, 0, 0, time.UTC)
)

// maxRehearsedEntries limits how long a rehearsal waits for left-over work, which a bug may never finish.
const maxRehearsedEntries = 100_000
