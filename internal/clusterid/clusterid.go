package clusterid

import (
	"crypto/rand"
	"fmt"
	"strconv"
	"strings"
)

// New returns the id of a new cluster.
func New() string { return random(8) }

// firstBoundGeneration is above the generations of version 0.1.0, which counts its restores, and below
// those that come from a clock.
const firstBoundGeneration = 1 << 40

// Next returns the id of a cluster that takes the place of former. Its generation is the given one,
// unless that of former is as high.
func Next(former string, generation uint64) string {
	origin, last := split(former)
	return fmt.Sprintf("%s.%d.%s", origin, max(generation, last+1), random(4))
}

// JoinScope returns what the join tokens of the cluster id are bound to. For a restored cluster that is its
// id, because it may have the key of its predecessor and cannot know which of that one's tokens were used.
// It is empty for a new cluster, and for one that version 0.1.0 has restored.
func JoinScope(id string) string {
	if _, generation := split(id); generation < firstBoundGeneration {
		return ""
	}
	return id
}

// IsRestored reports whether the cluster id comes from a restore or a recovery.
func IsRestored(id string) bool {
	_, generation := split(id)
	return generation > 0
}

// Supersedes reports whether the cluster id has taken the place of other.
func Supersedes(id, other string) bool {
	origin, generation := split(id)
	otherOrigin, otherGeneration := split(other)
	return origin == otherOrigin && generation > otherGeneration
}

func split(id string) (origin string, generation uint64) {
	origin, rest, _ := strings.Cut(id, ".")
	number, _, _ := strings.Cut(rest, ".")
	generation, _ = strconv.ParseUint(number, 10, 64) // 0 for a new cluster
	return origin, generation
}

func random(bytes int) string {
	b := make([]byte, bytes)
	_, _ = rand.Read(b) // never fails
	return fmt.Sprintf("%x", b)
}
