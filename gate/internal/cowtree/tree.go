package cowtree

import (
	"iter"
	"slices"
	"sort"
)

const (
	// narrowItems and wideItems bound the items of a node; see Order.Wide.
	narrowItems, wideItems = 63, 255
	// spareItems is for how many more items a node gets memory when it is copied or grows. To double
	// it, as append does, would leave a large tree half empty.
	spareItems = 4
)

// Epoch tells the nodes that a snapshot may have from those that are new. All
// trees of which one snapshot is taken share one Epoch.
type Epoch struct {
	number uint64
	// Looks is nil except in tests. It counts the nodes that are searched, and the items that are yielded.
	Looks *int
}

func (e *Epoch) countLook() {
	if e.Looks != nil {
		*e.Looks++
	}
}

// Advance makes the copies that were taken of the trees so far snapshots.
func (e *Epoch) Advance() { e.number++ }

// Tree is an ordered set of items of type T, which are found by keys of type K.
// One goroutine changes it; any number may read its snapshots, which must not be
// changed.
type Tree[K, T any] struct {
	order *Order[K, T]
	epoch *Epoch
	root  *node[T]
}

// Order says where the items of a tree belong.
type Order[K, T any] struct {
	// Rank returns a number that never falls from one key to the next in order.
	Rank func(key K) uint64
	// Compare orders an item and a key of equal rank: negative if the item comes
	// first, zero if the key is the item's. Nil says that ranks are unique.
	Compare func(item T, key K) int
	// Less, if set, is a second order of the items. Least finds the least item of a
	// range in it.
	Less func(a, b T) bool
	// Wide gives the tree fewer and larger nodes, for millions of items. The garbage collector has less
	// to visit, but a change after a snapshot has more to copy. With a million holds, the collector takes
	// 5 % of the CPU time instead of 9 % (profiles of W9 in bench).
	Wide bool
}

// maxItems bounds the items of a node.
func (o *Order[K, T]) maxItems() int {
	if o.Wide {
		return wideItems
	}
	return narrowItems
}

// minItems is how many items each node but the root has at least.
func (o *Order[K, T]) minItems() int { return o.maxItems() / 4 }

type entry[T any] struct {
	rank uint64
	item T
}

type node[T any] struct {
	entries []entry[T]
	// children is nil in a leaf, else one longer than entries.
	children []*node[T]
	// epoch is the one in which the node was made.
	epoch uint64
	// size is the number of items from here down.
	size int
	// least is the least of all items from here down, if the order has Less.
	least T
}

// New returns an empty tree.
func New[K, T any](epoch *Epoch, order *Order[K, T]) Tree[K, T] {
	return Tree[K, T]{order: order, epoch: epoch}
}

// Len returns the number of items.
func (t *Tree[K, T]) Len() int {
	if t.root == nil {
		return 0
	}
	return t.root.size
}

// search returns the index of the first entry that does not come before the key,
// and whether that is the key's.
func (t *Tree[K, T]) search(n *node[T], rank uint64, key K) (int, bool) {
	t.epoch.countLook()
	entries := n.entries
	low, high := 0, len(entries)
	for low < high {
		middle := int(uint(low+high) >> 1)
		if entries[middle].rank < rank {
			low = middle + 1
		} else {
			high = middle
		}
	}
	if low == len(entries) || entries[low].rank != rank {
		return low, false
	}
	if t.order.Compare == nil {
		return low, true
	}
	for high = len(entries); low < high; {
		middle := int(uint(low+high) >> 1)
		c := 1
		if entries[middle].rank == rank {
			c = t.order.Compare(entries[middle].item, key)
		}
		switch {
		case c == 0:
			return middle, true
		case c < 0:
			low = middle + 1
		default:
			high = middle
		}
	}
	return low, false
}

// Get returns the item of the key.
func (t *Tree[K, T]) Get(key K) (item T, found bool) {
	if t.Len() == 0 {
		return item, false
	}
	rank := t.order.Rank(key)
	for n := t.root; ; {
		i, found := t.search(n, rank, key)
		switch {
		case found:
			return n.entries[i].item, true
		case n.children == nil:
			return item, false
		}
		n = n.children[i]
	}
}

// All calls yield for each item in order until it returns false.
func (t *Tree[K, T]) All(yield func(T) bool) {
	if t.Len() > 0 {
		t.all(t.root, yield)
	}
}

func (t *Tree[K, T]) all(n *node[T], yield func(T) bool) bool {
	for i := range n.entries {
		t.epoch.countLook()
		if n.children != nil && !t.all(n.children[i], yield) || !yield(n.entries[i].item) {
			return false
		}
	}
	return n.children == nil || t.all(n.children[len(n.entries)], yield)
}

// From returns the items that do not come before the key, in order.
func (t *Tree[K, T]) From(key K) iter.Seq[T] {
	return func(yield func(T) bool) { t.Ascend(key, yield) }
}

// Ascend calls yield for the items of From until it returns false.
func (t *Tree[K, T]) Ascend(key K, yield func(T) bool) {
	if t.Len() > 0 {
		t.ascend(t.root, t.order.Rank(key), key, yield)
	}
}

// First returns the first item that does not come before the key.
func (t *Tree[K, T]) First(key K) (item T, found bool) {
	t.Ascend(key, func(first T) bool {
		item, found = first, true
		return false
	})
	return item, found
}

func (t *Tree[K, T]) ascend(n *node[T], rank uint64, from K, yield func(T) bool) bool {
	i, found := t.search(n, rank, from)
	if n.children != nil && !found && !t.ascend(n.children[i], rank, from, yield) {
		return false
	}
	for ; i < len(n.entries); i++ {
		t.epoch.countLook()
		if !yield(n.entries[i].item) || n.children != nil && !t.all(n.children[i+1], yield) {
			return false
		}
	}
	return true
}

// Least returns the least item, by Order.Less, of the range that begins at the key and
// goes on while within is true. It passes over the items for which skip is true, which
// should be few.
func (t *Tree[K, T]) Least(from K, within, skip func(T) bool) (least T, found bool) {
	if t.Len() == 0 {
		return least, false
	}
	rank := t.order.Rank(from)
	take := func(item T) {
		t.epoch.countLook()
		if !skip(item) && (!found || t.order.Less(item, least)) {
			least, found = item, true
		}
	}
	// begins and ends say whether the range may begin or end within the subtree of n.
	var visit func(n *node[T], begins, ends bool)
	visit = func(n *node[T], begins, ends bool) {
		if !begins && !ends && !skip(n.least) {
			take(n.least)
			return
		}
		low, high, exact := 0, len(n.entries), false
		if begins {
			low, exact = t.search(n, rank, from)
		}
		if ends {
			high = low + sort.Search(high-low, func(i int) bool { return !within(n.entries[low+i].item) })
		}
		for _, e := range n.entries[low:high] {
			take(e.item)
		}
		for i := low; i <= high && n.children != nil; i++ {
			if i > low || !exact {
				visit(n.children[i], begins && i == low, ends && i == high)
			}
		}
	}
	visit(t.root, true, true)
	return least, found
}

// LeastOfAll is Least for the whole tree, which must not be empty.
func (t *Tree[K, T]) LeastOfAll() T { return t.root.least }

// findLeast sets n.least. It must be called after each change of n or its children.
func (t *Tree[K, T]) findLeast(n *node[T]) {
	if t.order.Less == nil || len(n.entries) == 0 {
		return
	}
	n.least = n.entries[0].item
	for _, e := range n.entries[1:] {
		if t.order.Less(e.item, n.least) {
			n.least = e.item
		}
	}
	for _, child := range n.children {
		if t.order.Less(child.least, n.least) {
			n.least = child.least
		}
	}
}

// Count returns the number of items that do not come before from and come before to.
func (t *Tree[K, T]) Count(from, to K) int { return max(0, t.Before(to)-t.Before(from)) }

// At returns the item that has position items before it. position must be below Len.
func (t *Tree[K, T]) At(position int) T {
	t.epoch.countLook()
	n := t.root
	for n.children != nil {
		i := 0
		for ; position > n.children[i].size; i++ {
			position -= n.children[i].size + 1
		}
		if position == n.children[i].size {
			return n.entries[i].item
		}
		n = n.children[i]
	}
	return n.entries[position].item
}

// Before counts the items that come before the key.
func (t *Tree[K, T]) Before(key K) (count int) {
	if t.Len() == 0 {
		return 0
	}
	rank := t.order.Rank(key)
	for n := t.root; n != nil; {
		i, found := t.search(n, rank, key)
		count += i
		if n.children == nil {
			break
		}
		for _, child := range n.children[:i] {
			count += child.size
		}
		if found {
			return count + n.children[i].size
		}
		n = n.children[i]
	}
	return count
}

// writable returns the node at p, or a copy in its place if a snapshot has it.
func (t *Tree[K, T]) writable(p **node[T]) *node[T] {
	if n := *p; n.epoch != t.epoch.number {
		*p = &node[T]{roomy(n.entries), slices.Clone(n.children), t.epoch.number, n.size, n.least}
	}
	return *p
}

// roomy returns a copy of entries with room for spareItems more.
func roomy[T any](entries []entry[T]) []entry[T] {
	return append(slices.Grow([]entry[T](nil), len(entries)+spareItems), entries...)
}

// Update returns where the item of the key lies, or nil. The caller may change it
// there, but not its place in the order, until the next Set or Delete.
func (t *Tree[K, T]) Update(key K) *T {
	if t.Len() == 0 {
		return nil
	}
	rank := t.order.Rank(key)
	for n := t.writable(&t.root); ; {
		i, found := t.search(n, rank, key)
		switch {
		case found:
			return &n.entries[i].item
		case n.children == nil:
			return nil
		}
		n = t.writable(&n.children[i])
	}
}

// Set adds the item under its key, or puts it in place of the old one.
func (t *Tree[K, T]) Set(key K, item T) (old T, replaced bool) {
	if t.root == nil {
		t.root = &node[T]{epoch: t.epoch.number}
	}
	root := t.writable(&t.root)
	old, replaced = t.set(root, key, entry[T]{t.order.Rank(key), item})
	if len(root.entries) > t.order.maxItems() {
		t.root = &node[T]{children: []*node[T]{root}, epoch: t.epoch.number, size: root.size}
		t.split(t.root, 0)
	}
	return old, replaced
}

func (n *node[T]) countItems() int {
	count := len(n.entries)
	for _, child := range n.children {
		count += child.size
	}
	return count
}

func (t *Tree[K, T]) set(n *node[T], key K, e entry[T]) (old T, replaced bool) {
	defer t.findLeast(n)
	i, found := t.search(n, e.rank, key)
	switch {
	case found:
		old, n.entries[i].item = n.entries[i].item, e.item
		return old, true
	case n.children == nil:
		if len(n.entries) == cap(n.entries) && i < len(n.entries) { // ascending keys soon fill what Insert adds
			n.entries = roomy(n.entries)
		}
		n.entries = slices.Insert(n.entries, i, e)
		n.size++
		return old, false
	}
	child := t.writable(&n.children[i])
	if old, replaced = t.set(child, key, e); !replaced {
		n.size++
	}
	if len(child.entries) > t.order.maxItems() {
		t.split(n, i)
	}
	return old, replaced
}

// split moves the upper half of child i to a new node behind it.
func (t *Tree[K, T]) split(n *node[T], i int) {
	left := n.children[i]
	middle := len(left.entries) / 2
	right := &node[T]{entries: slices.Clone(left.entries[middle+1:]), epoch: t.epoch.number}
	n.entries = slices.Insert(n.entries, i, left.entries[middle])
	left.entries = slices.Clone(left.entries[:middle])
	if left.children != nil {
		right.children = slices.Clone(left.children[middle+1:])
		left.children = slices.Clone(left.children[:middle+1])
	}
	n.children = slices.Insert(n.children, i+1, right)
	right.size = right.countItems()
	left.size -= 1 + right.size
	t.findLeast(left)
	t.findLeast(right)
	t.findLeast(n)
}

// Delete removes the item of the key.
func (t *Tree[K, T]) Delete(key K) (old T, found bool) {
	if t.Len() == 0 {
		return old, false
	}
	root := t.writable(&t.root)
	old, found = t.remove(root, t.order.Rank(key), key)
	if len(root.entries) == 0 && root.children != nil {
		t.root = root.children[0]
	}
	return old, found
}

func (t *Tree[K, T]) remove(n *node[T], rank uint64, key K) (old T, found bool) {
	defer t.findLeast(n)
	i, found := t.search(n, rank, key)
	if found {
		old = n.entries[i].item
	}
	if n.children == nil {
		if found {
			n.entries = slices.Delete(n.entries, i, i+1)
			n.size--
		}
		return old, found
	}
	child := t.writable(&n.children[i])
	if found {
		n.entries[i] = t.removeLast(child)
	} else {
		old, found = t.remove(child, rank, key)
	}
	if found {
		n.size--
	}
	t.refill(n, i)
	return old, found
}

func (t *Tree[K, T]) removeLast(n *node[T]) entry[T] {
	defer t.findLeast(n)
	last := len(n.entries) - 1
	n.size--
	if n.children == nil {
		e := n.entries[last]
		n.entries = slices.Delete(n.entries, last, last+1)
		return e
	}
	e := t.removeLast(t.writable(&n.children[last+1]))
	t.refill(n, last+1)
	return e
}

// refill merges child i with a neighbour if it has too few items, or moves one
// item over from the neighbour if both together are too many for one node.
func (t *Tree[K, T]) refill(n *node[T], i int) {
	if len(n.children[i].entries) >= t.order.minItems() {
		return
	}
	l := max(i-1, 0)
	left, right := t.writable(&n.children[l]), t.writable(&n.children[l+1])
	defer func() {
		left.size, right.size = left.countItems(), right.countItems()
		t.findLeast(left)
		t.findLeast(right)
	}()
	switch {
	case len(left.entries)+len(right.entries) < t.order.maxItems():
		left.entries = append(append(left.entries, n.entries[l]), right.entries...)
		left.children = append(left.children, right.children...)
		n.entries = slices.Delete(n.entries, l, l+1)
		n.children = slices.Delete(n.children, l+1, l+2)
	case l == i:
		left.entries = append(left.entries, n.entries[l])
		n.entries[l] = right.entries[0]
		right.entries = slices.Delete(right.entries, 0, 1)
		if left.children != nil {
			left.children = append(left.children, right.children[0])
			right.children = slices.Delete(right.children, 0, 1)
		}
	default:
		last := len(left.entries) - 1
		right.entries = slices.Insert(right.entries, 0, n.entries[l])
		n.entries[l] = left.entries[last]
		left.entries = slices.Delete(left.entries, last, last+1)
		if left.children != nil {
			right.children = slices.Insert(right.children, 0, left.children[last+1])
			left.children = slices.Delete(left.children, last+1, last+2)
		}
	}
}
