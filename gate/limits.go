package gate

import (
	"time"

	"lockd/gate/internal/archive"
)

// The limits of the lock table. Replicas with different limits would differ, so a
// change needs a new level. The prices of work are in budget.go and budget_search.go.
const (
	// MaxNameBytes bounds a key and a canonical reference.
	MaxNameBytes = 512
	// MaxSegments bounds the depth of a reference.
	MaxSegments = 32
	// MaxRunBytes bounds a run id.
	MaxRunBytes = 128
	// MaxReasonBytes bounds the reason of a hold or a break.
	MaxReasonBytes = 512
	// MaxFailureBytes bounds the failure of a release. It fits into the reason of a kept hold.
	MaxFailureBytes = 256
	// MaxClientBytes bounds each of a client's name and host.
	MaxClientBytes = 256
	// MaxWants bounds the references that one acquire or release may name.
	MaxWants = 64
	// MaxResources bounds the resources of the cluster, and so the pool of a selector.
	MaxResources = 10_000
	// MaxLabels bounds the labels of a resource and the conditions of a selector, MaxKeyBytes the name of a
	// label, and MaxValueBytes its value.
	MaxLabels, MaxKeyBytes, MaxValueBytes = 16, 63, 256
	// maxIndexedWords bounds the words of one resource in a labelIndex, which each grant and release updates.
	// Selectors find further words by a scan.
	maxIndexedWords = 32
	// MaxValues bounds the values that the refusal of a selector lists.
	MaxValues = 32
	// MaxFreezes bounds the freezes of the cluster, of which an account may set one in Share. MaxFreezesOfName
	// bounds those on one reference.
	MaxFreezes, MaxFreezesOfName = 200_000, 100
	// MaxBuildRecords bounds the references with a build number, of which an account may add one in Share. A request
	// that is already queued is granted all the same.
	MaxBuildRecords = 100_000
	// MaxBuildNumber is the highest integer that every JSON reader can represent exactly.
	MaxBuildNumber = MaxToken - 1
	// MaxThrough bounds the references that an acquire goes through, and MaxThroughBytes the size of its AlsoThrough.
	MaxThrough, MaxThroughBytes = 16, 1024
	// MaxNesting bounds the runs around a request that count for it.
	MaxNesting = 8
	// MaxLimit bounds the holders that a limit allows.
	MaxLimit = 10_000
	// All tokens are below MaxToken, so that every JSON reader can represent them
	// exactly (RFC 8259, section 6).
	MaxToken = 1 << 53

	// MinTTL and MaxTTL bound a session's TTL.
	MinTTL = time.Second
	MaxTTL = 24 * time.Hour
	// MaxWait bounds the wait of one request below level 5.
	MaxWait = 24 * time.Hour
	// MaxLongWait bounds it from then on. It outlasts the longest timed freeze.
	MaxLongWait = MaxHoldFor + MaxWait
	// MaxWindow bounds the MinHold of an acquire.
	MaxWindow = 24 * time.Hour
	// MaxHoldFor bounds the HoldFor and the KeepOnFailure of an acquire.
	MaxHoldFor = 365 * 24 * time.Hour
	// MaxStopping bounds the time for which a broken hold waits for its job to let go (rule 33).
	MaxStopping = 10 * time.Second
	// MaxLockDelay bounds a session's lock delay.
	MaxLockDelay = 60 * time.Second

	// MaxSessions bounds the live sessions of the cluster.
	MaxSessions = 1_000_000
	// MaxHolds bounds the holds of the cluster. An acquire that would exceed it is
	// refused and not queued. A request that is already queued is granted all the
	// same: no later event would wake it.
	MaxHolds = 10_000_000
	// MaxRequests bounds the waiting requests of the cluster.
	MaxRequests = 1_000_000
	// MaxQueue bounds the requests that wait at one name.
	MaxQueue = 10_000
	// Share is the part of these four limits that one user, or without users one address, may use: one
	// in Share. One client can then not shut out the others.
	Share = 10
	// MaxAnswers bounds the finished answers that a session keeps for repeats
	// before the client has acknowledged them.
	MaxAnswers = 1024
	// MaxDoneRanges bounds the ranges of sequence numbers above Acked that a session
	// remembers as done. From level 4 on, each of its stored replies allows one more.
	MaxDoneRanges = 1024
	// MaxDone bounds the sequence numbers that one command names as done.
	MaxDone = 4096
	// MaxDuplicates bounds the deferred requests of one run (rule 32).
	MaxDuplicates = 16
	// MaxJoins bounds the commands that wait for the answer of one request.
	MaxJoins = 8
	// MaxReplies bounds the numbered commands of one session that wait, together with its
	// answers.
	MaxReplies = 10_000
	// MaxHistory bounds the endings that are remembered of one name.
	MaxHistory = 8
	// MaxHistories bounds the names with a history: those whose last holder ended
	// well, and separately those whose last holder ended badly. The name that went
	// longest without an ending is forgotten first.
	MaxHistories = 16_384
	// MaxSpanBytes bounds the memory of the long history, and MaxSpanBytesOfTree the part of one tree.
	MaxSpanBytes, MaxSpanBytesOfTree = archive.MaxBytes, archive.MaxTreeBytes
	// maxOngoingLooks bounds the records that View.OngoingSpans looks at.
	maxOngoingLooks = 30_000
	// FailingAfter is the number of failures in a row from which a resource is failing.
	FailingAfter = 3
	// MaxExpect bounds the time in which a success is expected. It leaves room for a yearly job.
	MaxExpect = 400 * 24 * time.Hour
	// MaxBreaks bounds the broken holds that the table remembers, over all names.
	MaxBreaks = 4096
	// MaxExpiries bounds the expired holds that it remembers in the same way.
	MaxExpiries = 4096
	// MaxRemovals bounds the removed requests that it remembers for their callers.
	MaxRemovals = 4096
	// MaxSteps bounds the work that the commands of one log entry do for others: a step
	// ends one hold, or looks at one name of a request that may be grantable. Later entries
	// go on with the rest. A command that finds them spent gets a hundredth of them.
	// A step takes 5 to 20 µs.
	MaxSteps = 100
	// taskPause is how long the leader waits for a client's command before it adds an entry for the
	// next steps. Without a pause, that work would keep a processor of every node busy.
	taskPause = 5 * time.Millisecond
	// MaxSearch bounds the holds that the commands of one log entry look at to find places in the queue
	// or to pass a run's own holds in a tree. An acquire beyond that is refused as overloaded.
	MaxSearch = 10_000
	// MaxMoved bounds the names whose queues change for one request below level 3. From then on they
	// count towards MaxSearch: see budget_search.go.
	MaxMoved = 500
	// MaxListed bounds the runs of a cycle and the lists of View.Lock. It also bounds the holds that
	// are looked at to find out whether a name of a pool is in service.
	MaxListed = 100
	// MaxBlockers bounds the holds that a refusal lists for all its names together: thousands
	// of refusals may be on their way to clients. It also bounds the runs that BlockedBy lists
	// and the holds in Lock.CoveredBy. maxLooks bounds the items and texts that BlockedBy
	// looks at.
	MaxBlockers = 10
	maxLooks    = 1000
)

// reservedNumbers is how many numbers Counters.Reserve chooses from, so that two clients seldom get the same.
const reservedNumbers = 256
