package placement

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"testing"
)

const segments, clusters = 10_000_000, 100

func hash(text string) uint64 {
	sum := sha256.Sum256([]byte(text))
	return binary.BigEndian.Uint64(sum[:])
}

// mix is the finalizer of SplitMix64 (Steele, Lea and Flood, 2014).
func mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// place returns the cluster with the highest score for a segment. Both are given by their hashes.
func place(segment uint64, list []uint64) (winner uint64) {
	var highest uint64
	for _, cluster := range list {
		if score := mix(segment ^ cluster); score >= highest {
			winner, highest = cluster, score
		}
	}
	return winner
}

func TestSegmentsSpreadEvenlyAndMoveOnlyToANewCluster(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds: run 'make test LENGTH=long'")
	}
	var list []uint64
	for i := range clusters {
		list = append(list, hash(fmt.Sprint("cluster-", i)))
	}
	added := hash("cluster-100")
	longer := slices.Sorted(slices.Values(append(slices.Clone(list), added))) // the order must not matter
	had, gave, moved := make(map[uint64]int), make(map[uint64]int), 0
	for i := range segments {
		segment := hash("tenant-" + strconv.Itoa(i))
		before := place(segment, list)
		had[before]++
		switch place(segment, longer) {
		case before:
		case added:
			gave[before]++
			moved++
		default:
			t.Fatalf("tenant-%d moves between two old clusters", i)
		}
	}
	// Counts of random choices have a standard deviation of about the root of their mean.
	check := func(what string, mean float64, counts ...int) {
		least, most := slices.Min(counts), slices.Max(counts)
		t.Logf("%s: %d to %d, ideally %.0f", what, least, most, mean)
		if max(mean-float64(least), float64(most)-mean) > 4*math.Sqrt(mean) {
			t.Errorf("%s: more than four standard deviations off", what)
		}
	}
	check("segments of a cluster", segments/clusters, slices.Collect(maps.Values(had))...)
	check("segments that move", segments/(clusters+1.0), moved)
	check("segments that a cluster gives up", segments/clusters/(clusters+1.0), slices.Collect(maps.Values(gave))...)
}
