package cowtree

import (
	"cmp"
	"slices"
)

// A Filler collects the items for Fill. The zero value is empty.
type Filler[T any] struct {
	// Precedes may be nil. If it returns true, a comes before b, and Fill need not compare them.
	Precedes func(a, b T) bool
	// chunks contain the entries. One slice would take up to three times the memory while it grows, and a node
	// that reads a snapshot has little to spare.
	chunks [][]entry[T]
}

// chunkItems bounds a chunk of a Filler.
const chunkItems = 4096

// Collect adds an item to f.
func (t *Tree[K, T]) Collect(f *Filler[T], key K, item T) {
	if len(f.chunks) == 0 || len(f.chunks[len(f.chunks)-1]) == chunkItems {
		f.chunks = append(f.chunks, make([]entry[T], 0, min(len(f.chunks), 1)*chunkItems))
	}
	last := &f.chunks[len(f.chunks)-1]
	*last = append(*last, entry[T]{t.order.Rank(key), item})
}

// Fill moves the items of f to an empty tree, which is much faster than to Set each. It is fastest if
// items of equal rank were collected in order. keyOf returns the key of an item. Only one of the items
// that have the same key is added.
func (t *Tree[K, T]) Fill(f *Filler[T], keyOf func(T) K) {
	compare := func(a, b entry[T]) int {
		switch {
		case t.order.Compare == nil:
			return 0
		case f.Precedes != nil && f.Precedes(a.item, b.item):
			return -1
		}
		return t.order.Compare(a.item, keyOf(b.item))
	}
	rest := slices.Concat(f.chunks...)
	f.chunks = nil
	rest = sortedByRank(rest)
	entries := rest[:0]
	for len(rest) > 0 {
		size, ascends := 1, true
		for ; size < len(rest) && rest[size].rank == rest[0].rank; size++ {
			ascends = ascends && compare(rest[size-1], rest[size]) < 0
		}
		same := rest[:size]
		if !ascends {
			slices.SortFunc(same, compare)
			same = slices.CompactFunc(same, func(a, b entry[T]) bool { return compare(a, b) == 0 })
		}
		entries, rest = append(entries, same...), rest[size:]
	}
	t.root = t.build(entries, nil)
}

// sortedByRank is a radix sort, which is stable. It overwrites entries.
func sortedByRank[T any](entries []entry[T]) []entry[T] {
	if slices.IsSortedFunc(entries, func(a, b entry[T]) int { return cmp.Compare(a.rank, b.rank) }) {
		return entries
	}
	sorted := make([]entry[T], len(entries))
	for shift := 0; shift < 64; shift += 8 {
		var next [257]int // for each value of the byte, where its next entry goes
		for i := range entries {
			next[entries[i].rank>>shift&0xff+1]++
		}
		if slices.Contains(next[:], len(entries)) {
			continue
		}
		for i := range 256 {
			next[i+1] += next[i]
		}
		for _, e := range entries {
			digit := e.rank >> shift & 0xff
			sorted[next[digit]] = e
			next[digit]++
		}
		entries, sorted = sorted, entries
	}
	return entries
}

// build returns the root of a tree that has the entries, which are in order, above the
// children. It makes one level of nodes. The entries between these nodes, if there are
// several, go to the level above.
func (t *Tree[K, T]) build(entries []entry[T], children []*node[T]) *node[T] {
	var nodes []*node[T]
	var between []entry[T]
	filledItems := t.order.maxItems() * 3 / 4 // leaves room for some more before a node must split
	for left := len(entries)/(filledItems+1) + 1; left > 0; left-- {
		size := (len(entries) - (left - 1)) / left
		n := &node[T]{entries: roomy(entries[:size]), epoch: t.epoch.number}
		if children != nil {
			n.children = slices.Clone(children[:size+1])
			children = children[size+1:]
		}
		n.size = n.countItems()
		t.findLeast(n)
		nodes = append(nodes, n)
		if left > 1 {
			between = append(between, entries[size])
			entries = entries[size+1:]
		}
	}
	if len(nodes) == 1 {
		return nodes[0]
	}
	return t.build(between, nodes)
}
