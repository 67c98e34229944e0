package archive

import (
	"encoding/binary"
	"hash/crc32"
	"iter"
)

// An Entry is what Add was given. Its slices point into a chunk, and must not be changed.
type Entry struct {
	// Order counts the entries of the archive from 1.
	Order      uint64
	At         int64
	Name, Body []byte
}

// maxFrameBytes bounds what an entry needs beside its name and its body.
const maxFrameBytes = 2*binary.MaxVarintLen64 + 2*binary.MaxVarintLen16

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// A chunk contains entries, oldest first. Versions share the array of data: each reads only up to its own length,
// and only the newest appends. The capacity is fixed, and is what counts against the limits.
type chunk struct {
	data []byte
	// lastOrder and lastAt are the highest of the entries. Times need not rise, because leaders' clocks differ.
	lastOrder uint64
	lastAt    int64
	checksum  uint32
}

func (c *chunk) room() int { return cap(c.data) - len(c.data) }

func (c *chunk) add(order uint64, at int64, name string, body []byte) {
	start := len(c.data)
	c.data = AppendNumber(c.data, order)
	c.data = AppendNumber(c.data, uint64(at))
	c.data = AppendText(c.data, name)
	c.data = AppendText(c.data, body)
	c.lastOrder = order
	c.lastAt = max(c.lastAt, at)
	c.checksum = crc32.Update(c.checksum, castagnoli, c.data[start:])
}

// entries yields the entries that r contains, up to the first damaged one.
func entries(r *Reader) iter.Seq[Entry] {
	return func(yield func(Entry) bool) {
		for len(r.Rest) > 0 {
			e := Entry{Order: r.Number(), At: int64(r.Number()), Name: r.bytes(), Body: r.bytes()}
			if r.isDamaged || !yield(e) {
				return
			}
		}
	}
}

// AppendNumber appends what Reader.Number reads.
func AppendNumber(b []byte, n uint64) []byte { return binary.AppendUvarint(b, n) }

// AppendText appends what Reader.Text reads.
func AppendText[T ~string | ~[]byte](b []byte, text T) []byte {
	return append(AppendNumber(b, uint64(len(text))), text...)
}

// A Reader takes numbers and texts from Rest. After its end, it returns zero values.
type Reader struct {
	Rest      []byte
	isDamaged bool
}

// Number reads a number.
func (r *Reader) Number() uint64 {
	n, size := binary.Uvarint(r.Rest)
	if size <= 0 {
		*r = Reader{isDamaged: true}
		return 0
	}
	r.Rest = r.Rest[size:]
	return n
}

// Text reads a text.
func (r *Reader) Text() string { return string(r.bytes()) }

func (r *Reader) bytes() []byte {
	size := r.Number()
	if size > uint64(len(r.Rest)) {
		*r = Reader{isDamaged: true}
		return nil
	}
	b := r.Rest[:size]
	r.Rest = r.Rest[size:]
	return b
}
