package access

import "time"

// The limits of the registry. Replicas with different limits would differ, so a change needs
// a new format version in package fsm.
const (
	// MaxUsers bounds the users. No command is applied while one of them changes. With so many, a
	// new token or a removal takes about 5 ms, and any other change 0.3 ms (BenchmarkUserChange in fsm).
	// Below LifeLevel each change also hashes all rules, which takes 50 ms if every user has MaxRules.
	MaxUsers = 10_000
	// MaxRules bounds the rules of a user. Each decision looks at all of them, in 0.2 µs.
	MaxRules = 32
	// MaxNameBytes bounds the name of a user.
	MaxNameBytes = 64
	// FormerTokenLasts is how long a token works after a rotation has replaced it.
	FormerTokenLasts = 7 * 24 * time.Hour
	// MaxSignOuts bounds the sign-outs that the registry remembers of one user.
	MaxSignOuts = 32
)

// These limits do not change what an operation does.
const (
	// MaxTokens bounds the tokens that a node names in one operation, so that it fits into a log entry.
	MaxTokens = 500
	// InUseFor is how long a token counts as in use. It covers a monthly job.
	InUseFor = 35 * 24 * time.Hour
)
