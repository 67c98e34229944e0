package membership

// The limits of the registry. Replicas with different limits would differ, so a change needs
// a new level (rule 18).
const (
	// MaxVoters bounds the voters of a cluster at rest. More would make every write slower.
	MaxVoters = 5
	// MaxMembers bounds the members that are not removed. The leader sends the log to each.
	MaxMembers = 32
	// MaxIDs bounds the ids that the registry remembers. A Join beyond it forgets the id that was
	// removed first. Its join line is no longer valid by then.
	MaxIDs = 10_000
)
