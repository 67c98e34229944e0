package api

import "time"

// ProfileKind says what GET /v1/profile/{kind} measures.
type ProfileKind string

const (
	// ProfileCPU shows where a node spends CPU time during some seconds.
	ProfileCPU ProfileKind = "cpu"
	// ProfileHeap shows a sample of the memory that a node uses, and of all that it has allocated.
	ProfileHeap ProfileKind = "heap"
)

// ContentProfile is the media type of a profile, which is in the format of pprof.
const ContentProfile = "application/octet-stream"

const (
	// DefaultProfileTime is the duration of a CPU profile whose request names none.
	DefaultProfileTime = 10 * time.Second
	// MaxProfileTime limits the duration of a CPU profile.
	MaxProfileTime = 2 * time.Minute
)
