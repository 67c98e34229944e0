package archive

import (
	"fmt"
	"hash/crc32"
)

// A Record is a chunk as a snapshot stores it. A branch that has lost all its entries has one without data.
type Record struct {
	Tree, Branch string
	CutAt        int64
	Capacity     uint32
	Data         string
	// LastOrder is that of the last entry in Data, or of the last that the branch has lost.
	LastOrder uint64
}

// Records yields all that Load needs to make the archive again.
func (a *Archive) Records(yield func(Record) bool) {
	for b := range a.branches.All {
		for _, c := range b.chunks() {
			if !yield(Record{b.Tree, b.Branch, b.cutAt, uint32(cap(c.data)), string(c.data), c.lastOrder}) {
				return
			}
		}
	}
}

// chunks returns all chunks of the branch, oldest first.
func (b branch) chunks() []*chunk { return append(b.full[:len(b.full):len(b.full)], &b.open) }

// Load adds the next of Records. It returns an error if the record is damaged or out of order.
func (a *Archive) Load(r Record) error {
	capacity := int(r.Capacity)
	fits := len(r.Data) <= capacity && capacity <= maxChunkBytes && a.bytes+capacity <= MaxBytes
	b := a.branchAt(Place{r.Tree, r.Branch})
	if !fits || r.Data == "" && capacity+b.bytes > 0 {
		return fmt.Errorf("a chunk of %q with %d of %d bytes", r.Tree, len(r.Data), capacity)
	}
	c := chunk{data: append(make([]byte, 0, capacity), r.Data...), lastOrder: b.open.lastOrder}
	reader := Reader{Rest: c.data}
	for e := range entries(&reader) {
		if e.Order <= c.lastOrder {
			return fmt.Errorf("entry %d is out of place", e.Order)
		}
		c.lastOrder = e.Order
		c.lastAt = max(c.lastAt, e.At)
	}
	if reader.isDamaged {
		return fmt.Errorf("the entry after %d is damaged", c.lastOrder)
	}
	c.lastOrder = max(c.lastOrder, r.LastOrder)
	c.checksum = crc32.Checksum(c.data, castagnoli)
	a.appendChunk(b, c)
	a.cut(b, r.CutAt)
	a.lastOrder = max(a.lastOrder, c.lastOrder)
	return nil
}
