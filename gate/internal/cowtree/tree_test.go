package cowtree

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"
)

// byHundreds gives a hundred neighbouring numbers the same rank.
var byHundreds = &Order[int, int]{
	Rank:    func(key int) uint64 { return uint64(key / 100) },
	Compare: func(item, key int) int { return cmp.Compare(item, key) },
}

var byNumber = &Order[int, int]{Rank: func(key int) uint64 { return uint64(key) }}

var wide = &Order[int, int]{Rank: byHundreds.Rank, Compare: byHundreds.Compare, Wide: true}

func itemsOf(t *Tree[int, int]) (items []int) {
	for item := range t.All {
		items = append(items, item)
	}
	return items
}

// checkNodes verifies what every search and change relies on.
func checkNodes(t *testing.T, tree *Tree[int, int]) {
	t.Helper()
	if items := itemsOf(tree); len(items) != tree.Len() || !slices.IsSorted(items) || len(slices.Compact(items)) != tree.Len() {
		t.Fatalf("%d items are counted, in order: %v", tree.Len(), items)
	}
	depths := make(map[int]bool)
	var visit func(n *node[int], depth int)
	visit = func(n *node[int], depth int) {
		if count := len(n.entries); count > tree.order.maxItems() || n != tree.root && count < tree.order.minItems() {
			t.Fatalf("a node of %d items", count)
		}
		if n.size != n.countItems() {
			t.Fatalf("a node counts %d items, not %d", n.size, n.countItems())
		}
		if n.children == nil {
			depths[depth] = true
			return
		}
		if len(n.children) != len(n.entries)+1 {
			t.Fatalf("%d children around %d items", len(n.children), len(n.entries))
		}
		for _, child := range n.children {
			visit(child, depth+1)
		}
	}
	if tree.root != nil {
		visit(tree.root, 0)
	}
	if len(depths) > 1 {
		t.Fatalf("leaves at depths %v", depths)
	}
}

// The tree grows to three levels and shrinks to none again and again, beside a
// sorted list that changes alike.
func TestATreeIsASortedListAndItsSnapshotsStay(t *testing.T) {
	type kept struct {
		snapshot Tree[int, int]
		items    []int
	}
	for _, order := range []*Order[int, int]{byNumber, byHundreds, wide} {
		random := rand.New(rand.NewPCG(7, 11))
		epoch := new(Epoch)
		tree, list := New(epoch, order), []int(nil)
		var snapshots []kept
		for step := range 60_000 {
			grow := step/6000%2 == 0
			item := random.IntN(20_000)
			if !grow && len(list) > 0 && random.IntN(8) > 0 {
				item = list[random.IntN(len(list))]
			}
			i, known := slices.BinarySearch(list, item)
			if _, found := tree.Get(item); found != known {
				t.Fatalf("get %d: %v", item, found)
			}
			list = slices.Clone(list)
			if grow {
				if _, replaced := tree.Set(item, item); replaced != known {
					t.Fatalf("set %d: replaced %v, want %v", item, replaced, known)
				}
				if !known {
					list = slices.Insert(list, i, item)
				}
			} else {
				if old, found := tree.Delete(item); found != known || found && old != item {
					t.Fatalf("delete %d: %d, %v", item, old, found)
				}
				if known {
					list = slices.Delete(list, i, i+1)
				}
			}
			if step%1000 == 0 {
				checkNodes(t, &tree)
				snapshots = append(snapshots, kept{tree, list})
				epoch.Advance()
			}
		}
		for i, s := range snapshots {
			checkNodes(t, &s.snapshot)
			if !slices.Equal(itemsOf(&s.snapshot), s.items) {
				t.Fatalf("snapshot %d was changed", i)
			}
		}
	}
}

// Nodes of every level at either end take items of a neighbour, or merge with it.
func TestATreeEmptiesFromEitherEnd(t *testing.T) {
	const items = 20_000
	for _, fromEnd := range []bool{false, true} {
		tree := New(new(Epoch), byHundreds)
		for _, item := range rand.New(rand.NewPCG(5, 9)).Perm(items) {
			tree.Set(item, item)
		}
		for i := range items {
			item := i
			if fromEnd {
				item = items - 1 - i
			}
			if old, found := tree.Delete(item); !found || old != item {
				t.Fatalf("delete %d: %d, %v", item, old, found)
			}
			if i%500 == 0 {
				checkNodes(t, &tree)
			}
		}
	}
}

func TestATreeAscendsFromAnyKeyAndStopsAnywhere(t *testing.T) {
	tree := New(new(Epoch), byHundreds)
	for i := range 10_000 {
		item := 2 * (i * 7919 % 10_000)
		tree.Set(item, item)
	}
	for from := 0; from < 20_001; from += 37 {
		first := (from + 1) / 2 * 2
		for _, limit := range []int{1, 2, 63, 64, 65, 700} {
			var got []int
			for item := range tree.From(from) {
				if got = append(got, item); len(got) == limit {
					break
				}
			}
			if n := min(limit, max(0, (20_000-first)/2)); len(got) != n {
				t.Fatalf("from %d: %d items, want %d", from, len(got), n)
			}
			for i, item := range got {
				if item != first+2*i {
					t.Fatalf("from %d: item %d is %d", from, i, item)
				}
			}
		}
	}
}

func TestATreeCountsTheItemsBetweenTwoKeys(t *testing.T) {
	for _, order := range []*Order[int, int]{byNumber, byHundreds} {
		tree := New(new(Epoch), order)
		if count := tree.Count(0, 10); count != 0 {
			t.Fatalf("%d items in an empty tree", count)
		}
		for i := range 10_000 {
			tree.Set(2*i, 2*i)
		}
		for from := 0; from < 20_100; from += 371 {
			for to := 0; to < 20_100; to += 173 {
				want := max(0, min(10_000, (to+1)/2)-(from+1)/2)
				if count := tree.Count(from, to); count != want {
					t.Fatalf("%d items from %d to %d, want %d", count, from, to, want)
				}
			}
		}
	}
}

func TestAtFindsEachItemByItsPositionInATreeAndInItsSnapshot(t *testing.T) {
	for _, order := range []*Order[int, int]{byNumber, byHundreds, wide} {
		for _, size := range []int{1, order.maxItems(), order.maxItems() + 1, 20_000} {
			epoch := new(Epoch)
			tree := New(epoch, order)
			for _, item := range rand.New(rand.NewPCG(3, 8)).Perm(size) {
				tree.Set(item, item)
			}
			snapshot := tree
			epoch.Advance()
			for odd := 1; odd < size; odd += 2 {
				tree.Delete(odd)
			}
			for position := range size {
				if got := snapshot.At(position); got != position {
					t.Fatalf("all items below %d: At(%d) = %d", size, position, got)
				}
			}
			for position := range (size + 1) / 2 {
				if got := tree.At(position); got != 2*position {
					t.Fatalf("even items below %d: At(%d) = %d", size, position, got)
				}
			}
		}
	}
}

func TestAnUpdateChangesTheTreeAndNoSnapshot(t *testing.T) {
	epoch := new(Epoch)
	tree := New(epoch, &Order[int, [2]int]{Rank: func(key int) uint64 { return uint64(key) }})
	for i := range 1000 {
		tree.Set(i, [2]int{i, 0})
	}
	snapshot := tree
	epoch.Advance()
	for i := range 1000 {
		tree.Update(i)[1] = 7
	}
	if tree.Update(1000) != nil {
		t.Error("an item was found that is not there")
	}
	for i := range 1000 {
		now, _ := tree.Get(i)
		before, _ := snapshot.Get(i)
		if now != [2]int{i, 7} || before != [2]int{i, 0} {
			t.Fatalf("item %d is %v, and %v in the snapshot", i, now, before)
		}
	}
}

func TestAFilledTreeEqualsOneThatGrew(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 5))
	sizes := []int{5000, 50_000, 200_000}
	for size := range 300 {
		sizes = append(sizes, size)
	}
	for _, order := range []*Order[int, int]{byNumber, byHundreds, wide} {
		for _, size := range sizes {
			epoch := new(Epoch)
			filled, grown := New(epoch, order), New(epoch, order)
			items := random.Perm(size)
			for _, item := range items {
				grown.Set(item, item)
			}
			var filler Filler[int]
			for _, item := range slices.Concat(items, items[:size/2]) {
				filled.Collect(&filler, item, item)
			}
			filled.Fill(&filler, func(item int) int { return item })
			checkNodes(t, &filled)
			if !slices.Equal(itemsOf(&filled), itemsOf(&grown)) {
				t.Fatalf("%d items: the filled tree has others", size)
			}
			for _, item := range items[:min(size, 500)] {
				filled.Set(size+item, size+item)
				if _, found := filled.Delete(item); !found {
					t.Fatalf("%d items: %d was not found", size, item)
				}
			}
			checkNodes(t, &filled)
		}
	}
}

func TestAWideTreeHasFewerNodes(t *testing.T) {
	var nodes func(n *node[int]) int
	nodes = func(n *node[int]) int {
		count := 1
		for _, child := range n.children {
			count += nodes(child)
		}
		return count
	}
	build := func(order *Order[int, int]) (grownNodes, filledNodes int) {
		grown, filled := New(new(Epoch), order), New(new(Epoch), order)
		var filler Filler[int]
		for _, item := range rand.New(rand.NewPCG(1, 2)).Perm(100_000) {
			grown.Set(item, item)
			filled.Collect(&filler, item, item)
		}
		filled.Fill(&filler, func(item int) int { return item })
		checkNodes(t, &grown)
		return nodes(grown.root), nodes(filled.root)
	}
	narrowGrown, narrowFilled := build(byHundreds)
	if grown, filled := build(wide); 3*grown > narrowGrown || 3*filled > narrowFilled {
		t.Errorf("%d and %d nodes, against %d and %d", grown, filled, narrowGrown, narrowFilled)
	}
}

// The least item of any range is that of a sorted list, while the tree grows and shrinks.
func TestLeastFindsTheFirstItemOfARangeInTheSecondOrder(t *testing.T) {
	second := func(item int) int { return item * 7919 % 20_011 }
	for _, by := range []*Order[int, int]{byNumber, byHundreds} {
		order := *by
		order.Less = func(a, b int) bool { return second(a) < second(b) }
		random := rand.New(rand.NewPCG(5, 9))
		tree, list := New(new(Epoch), &order), []int(nil)
		for step := range 8000 {
			item := random.IntN(5000)
			i, known := slices.BinarySearch(list, item)
			switch {
			case !known:
				tree.Set(item, item)
				list = slices.Insert(list, i, item)
			case step > 4000:
				tree.Delete(item)
				list = slices.Delete(list, i, i+1)
			}
			from, to := random.IntN(5000), random.IntN(6000)
			skip := func(item int) bool { return item%10 == 0 }
			got, found := tree.Least(from, func(item int) bool { return item < to }, skip)
			want, wanted := 0, false
			for _, item := range list {
				if item >= from && item < to && !skip(item) && (!wanted || order.Less(item, want)) {
					want, wanted = item, true
				}
			}
			if got != want || found != wanted {
				t.Fatalf("step %d: the least item from %d to %d is %d (%v), want %d (%v)", step, from, to, got, found, want, wanted)
			}
		}
	}
}
