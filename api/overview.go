package api

import "time"

// Order is the order of an Overview.
type Order string

const (
	// ByContention puts the names with the most waiting requests first, then the oldest holds.
	ByContention Order = "contended"
	// ByAge puts the oldest holds first. A pool is as old as its oldest hold, and a blocked name has no age.
	ByAge Order = "oldest"
	// ByWait puts the names with the oldest waiting requests first.
	ByWait Order = "waiting"
	// AsTree lists one level of references by name, with counts of what is below each.
	AsTree Order = "tree"
)

// Overview is the answer to GET /v1/overview: keys and references in brief, for people. It comes from
// the lock table of the node that was asked, and needs no leader.
type Overview struct {
	Names []Summary `json:"names"`
	// Above has the references above the prefix, and above the search read as a reference, whose tree is
	// held or waited for. Their summaries leave out the holds and requests that have the scope Node.
	Above []Summary `json:"above,omitzero"`
	// Attention has the newest of KeptCount kept failures among the names, and then some of TreeLockCount tree locks.
	Attention     []NamedHold `json:"attention,omitzero"`
	KeptCount     int         `json:"kept_count,omitzero"`
	TreeLockCount int         `json:"tree_lock_count,omitzero"`
	// Freezes are some of FreezeCount freezes among the names and above them. Like the tree locks, they are the ten
	// newest and then the widest.
	Freezes     []Freeze `json:"freezes,omitzero"`
	FreezeCount int      `json:"freeze_count,omitzero"`
	// Overdue are the first ten of OverdueCount overdue resources whose names match, the longest overdue first.
	Overdue      []NamedTrackRecord `json:"overdue,omitzero"`
	OverdueCount int                `json:"overdue_count,omitzero"`
	// Failing are the first ten of FailingCount failing resources whose names match, the most failures first.
	Failing      []NamedTrackRecord `json:"failing,omitzero"`
	FailingCount int                `json:"failing_count,omitzero"`
	// FailingJobCount counts those of them that have an Expect.
	FailingJobCount int `json:"failing_job_count,omitzero"`
	// Total counts the names that were found, on all pages.
	Total int `json:"total"`
	// Partial says that there were too many holds or requests to look at. A prefix narrows the search.
	Partial bool `json:"partial,omitzero"`
	// StalenessMS is how old the table may be. It is absent if the node cannot know.
	StalenessMS *int64 `json:"staleness_ms,omitzero"`
}

// NamedTrackRecord is the track record of the resource Ref.
type NamedTrackRecord struct {
	Ref string `json:"ref"`
	TrackRecord
}

// Summary is one name in an Overview.
type Summary struct {
	Name
	// Holder is the first of HolderCount holds. A blocked slot comes after those that are held.
	Holder      *Hold `json:"holder,omitzero"`
	HolderCount int   `json:"holder_count"`
	// Limit is the lowest of the holders' limits. It is absent if none has one.
	Limit uint32 `json:"limit,omitzero"`
	// Longest has waited longest of WaiterCount requests.
	Longest     *Waiter `json:"longest,omitzero"`
	WaiterCount int     `json:"waiter_count"`
	// Below counts the references in use below this one, and WaitingBelow their waiting requests. They
	// are set for tree locks, and in the order AsTree.
	Below        int `json:"below,omitzero"`
	WaitingBelow int `json:"waiting_below,omitzero"`
	// CoveredBy is the nearest reference above with a tree lock.
	CoveredBy string `json:"covered_by,omitzero"`
	// FrozenBy is the highest reference with a freeze that covers this one.
	FrozenBy string `json:"frozen_by,omitzero"`
	// AwaitedTree is the nearest reference above for whose tree a request waits.
	AwaitedTree string `json:"awaited_tree,omitzero"`
	// IgnoredTree is the nearest reference with a tree lock that would cover this key if it were a reference.
	IgnoredTree string `json:"ignored_tree,omitzero"`
	// OtherKindInUse says that the same text is in use both as a key and as a reference.
	OtherKindInUse bool `json:"other_kind_in_use,omitzero"`
	// Pool counts the references directly below that the parameter pools has merged into this one. WaiterCount
	// and Longest then include their requests.
	Pool *UseCounts `json:"pool,omitzero"`
	// HasResources says that some of them are resources.
	HasResources bool `json:"has_resources,omitzero"`
}

// Waiter is a waiting request in brief.
type Waiter struct {
	User     string `json:"user,omitzero"`
	RunID    string `json:"run_id"`
	WaitedMS int64  `json:"waited_ms"`
	// Mode and Scope are what it wants of this name. Scope is absent for keys.
	Mode   Mode   `json:"mode,omitzero"`
	Scope  Scope  `json:"scope,omitzero"`
	Reason string `json:"reason,omitzero"`
	Client Client `json:"client,omitzero"`
	// Parked is as in Wait.
	Parked bool `json:"parked,omitzero"`
}

// Activity is the answer to GET /v1/activity: what the cluster did while one node was running.
type Activity struct {
	// Since is when the node started.
	Since time.Time `json:"since"`
	// Samples are those of the last hour, oldest first. The last one is from now.
	Samples []Sample `json:"samples"`
	// Elections are the newest of the last day, oldest first, as far as the node's log goes back.
	Elections []Election `json:"elections"`
}

// Sample describes the cluster at one time.
type Sample struct {
	At time.Time `json:"at"`
	// Commands, Grants and Losses count from Activity.Since. A loss is a hold that expired or was broken.
	Commands uint64 `json:"commands"`
	Grants   uint64 `json:"grants"`
	Losses   uint64 `json:"losses"`
	// Holds, Waiting and Sessions are the size of the lock table.
	Holds    int `json:"holds"`
	Waiting  int `json:"waiting"`
	Sessions int `json:"sessions"`
}

// Election says that a leader began its term.
type Election struct {
	At     time.Time `json:"at"`
	Leader string    `json:"leader"`
	Term   uint64    `json:"term"`
}
