package archive

import (
	"cmp"
	"hash/crc32"
	"iter"
	"slices"
	"strings"

	"lockd/gate/internal/cowtree"
)

// An Archive contains entries. One goroutine may change it, while any number read its copies of earlier epochs.
type Archive struct {
	trees    cowtree.Tree[string, tree]
	branches cowtree.Tree[Place, branch]
	// bytes is the capacity of all chunks.
	bytes     int
	lastOrder uint64
	hash      uint64
}

// A tree counts its branches, and the capacity of their chunks.
type tree struct {
	name            string
	bytes, branches int
}

type branch struct {
	Place
	// full are the chunks before open, oldest first. Versions share the slice as they share a chunk's data.
	full []*chunk
	open chunk
	// bytes is the capacity of all these.
	bytes int
	// cutAt is the latest time of an entry that the branch has lost, or zero.
	cutAt int64
}

// rankOf orders texts by their first eight bytes.
func rankOf(text string) (rank uint64) {
	for i := range min(len(text), 8) {
		rank |= uint64(text[i]) << (56 - 8*i)
	}
	return rank
}

var (
	treesByName = &cowtree.Order[string, tree]{
		Rank:    rankOf,
		Compare: func(t tree, name string) int { return strings.Compare(t.name, name) },
	}
	branchesByPlace = &cowtree.Order[Place, branch]{
		Rank: func(p Place) uint64 { return rankOf(p.Tree) },
		Compare: func(b branch, p Place) int {
			return cmp.Or(strings.Compare(b.Tree, p.Tree), strings.Compare(b.Branch, p.Branch))
		},
	}
)

// New returns an empty archive.
func New(epoch *cowtree.Epoch) Archive {
	return Archive{trees: cowtree.New(epoch, treesByName), branches: cowtree.New(epoch, branchesByPlace)}
}

// Bytes returns the memory that the chunks use.
func (a *Archive) Bytes() int { return a.bytes }

// Hash is equal for archives with the same content, and zero for an empty one. It is the sum of the chunks'
// checksums and capacities, and of the branches' places and cutAt.
func (a *Archive) Hash() uint64 { return a.hash + uint64(a.bytes)<<32 }

// Add copies an entry into the archive. Its name and body together must be well below 16 KiB.
func (a *Archive) Add(name string, isKey bool, at int64, body []byte) {
	b := a.branches.Update(preferredPlace(name, isKey))
	if b == nil {
		b = a.branchAt(a.placeOf(name, isKey))
	}
	if size := len(name) + len(body) + maxFrameBytes; size > b.open.room() {
		place, capacity := b.Place, max(size, minChunkBytes, min(b.bytes, maxChunkBytes))
		a.makeRoom(place.Tree, capacity)
		b = a.branchAt(place)
		a.appendChunk(b, chunk{data: make([]byte, 0, capacity)})
	}
	a.lastOrder++
	a.hash -= uint64(b.open.checksum)
	b.open.add(a.lastOrder, at, name, body)
	a.hash += uint64(b.open.checksum)
}

// branchAt returns a branch to be changed, and adds it if it is new. The next change of a.branches makes the
// pointer invalid.
func (a *Archive) branchAt(p Place) *branch {
	if b := a.branches.Update(p); b != nil {
		return b
	}
	t, found := a.trees.Get(p.Tree)
	if !found {
		t.name = strings.Clone(p.Tree) // the name may be a part of a whole log entry
	}
	t.branches++
	a.trees.Set(t.name, t)
	a.branches.Set(p, branch{Place: Place{t.name, strings.Clone(p.Branch)}})
	a.hash += uint64(crc32.Checksum([]byte(p.Tree+"/"+p.Branch), castagnoli))
	return a.branches.Update(p)
}

// branchesOf yields the branches of a tree.
func (a *Archive) branchesOf(tree string) iter.Seq[branch] {
	return func(yield func(branch) bool) {
		a.branches.Ascend(Place{Tree: tree}, func(b branch) bool { return b.Tree == tree && yield(b) })
	}
}

// appendChunk makes c the open chunk of b.
func (a *Archive) appendChunk(b *branch, c chunk) {
	if len(b.open.data) > 0 {
		b.full = append(b.full, new(b.open))
	}
	b.open = c
	a.hash += uint64(c.checksum)
	a.count(b, cap(c.data))
}

func (a *Archive) count(b *branch, bytes int) {
	b.bytes += bytes
	a.trees.Update(b.Tree).bytes += bytes
	a.bytes += bytes
}

// makeRoom drops chunks until a tree can take that many more bytes.
func (a *Archive) makeRoom(name string, bytes int) {
	for a.bytesOf(name)+bytes > MaxTreeBytes {
		a.dropOldest(a.largestBranch(name))
	}
	a.Trim(MaxBytes - bytes)
}

func (a *Archive) bytesOf(name string) int {
	t, _ := a.trees.Get(name)
	return t.bytes
}

// Trim drops chunks until at most that many bytes are left. bytes must not be negative.
func (a *Archive) Trim(bytes int) {
	for a.bytes > bytes {
		a.dropOldest(a.largestBranch(a.largestTree()))
	}
}

func (a *Archive) largestTree() string {
	var largest tree
	for t := range a.trees.All {
		if t.bytes > largest.bytes {
			largest = t
		}
	}
	return largest.name
}

func (a *Archive) largestBranch(tree string) *branch {
	var largest branch
	for b := range a.branchesOf(tree) {
		if b.bytes > largest.bytes {
			largest = b
		}
	}
	return a.branchAt(largest.Place)
}

func (a *Archive) dropOldest(b *branch) {
	var oldest chunk
	if len(b.full) > 0 {
		oldest = *b.full[0]
		b.full = slices.Clone(b.full[1:]) // the old array would keep the chunk alive
	} else {
		oldest, b.open = b.open, chunk{lastOrder: b.open.lastOrder}
	}
	a.hash -= uint64(oldest.checksum)
	a.count(b, -cap(oldest.data))
	a.cut(b, oldest.lastAt)
}

// cut notes that b has lost an entry of that time.
func (a *Archive) cut(b *branch, at int64) {
	if at > b.cutAt {
		a.hash += uint64(at - b.cutAt)
		b.cutAt = at
	}
}
