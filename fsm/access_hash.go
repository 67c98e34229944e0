package fsm

import (
	"hash/fnv"

	"lockd/fsm/access"
)

// From access.LifeLevel on, the hash of the registry is a sum over its users, so that a change costs only as much as
// the users that it touches. Below, it is one hash of all records, as the nodes of those levels compute it.

// hashAccess returns a hash of everything in the registry, or 0 if it is that of a new cluster.
func hashAccess(r *access.Registry, level uint32) uint64 {
	if level >= access.LifeLevel {
		return rehashAccess(0, access.Open(), r, level)
	}
	header := r.Header()
	if header == access.Open().Header() {
		return 0
	}
	sum, record := fnv.New64a(), encode(nil, &header, accessHeaderFields)
	_, _ = sum.Write(record) // never fails
	for u := range r.All() {
		record = encode(record[:0], u, userFields)
		_, _ = sum.Write(record)
	}
	return sum.Sum64()
}

// rehashAccess returns hashAccess of after, given that of before at the same level.
func rehashAccess(hash uint64, before, after *access.Registry, level uint32) uint64 {
	if level < access.LifeLevel {
		return hashAccess(after, level)
	}
	gone, come := after.ChangedSince(before)
	hash -= sumOfHashes(gone, userFields) + sumOfHashes([]*access.Header{new(before.Header())}, accessHeaderFields)
	return hash + sumOfHashes(come, userFields) + sumOfHashes([]*access.Header{new(after.Header())}, accessHeaderFields)
}

func sumOfHashes[T any](records []*T, fields func(*coder, *T)) (sum uint64) {
	var encoded []byte
	for _, record := range records {
		hash := fnv.New64a()
		encoded = encode(encoded[:0], record, fields)
		_, _ = hash.Write(encoded) // never fails
		sum += hash.Sum64()
	}
	return sum
}
