package clusterid

import (
	"crypto/rand"
	"fmt"
	"strconv"
	"strings"
)

// New returns the id of a new cluster.
func New() string { return random(8) }

// Next returns the id of a cluster that takes the place of former, that many generations later.
func Next(former string, generations uint64) string {
	origin, generation := split(former)
	return fmt.Sprintf("%s.%d.%s", origin, generation+generations, random(4))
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
