package packed

import (
	"encoding/binary"
	"math"
	"sort"
	"strings"
)

const (
	// pageRecords bounds the records of a page: page.live has a bit for each.
	pageRecords = 64
	// rowBytes is the size of a row of page.table: the Ref's distance from page.first, and the
	// record's offset in page.records, as two 16-bit numbers.
	rowBytes = 4
	// sharedTexts is how many texts the records of a page can share.
	sharedTexts = 12
)

// A page contains records in the order of their Refs. Only live changes.
type page struct {
	first, last Ref
	// live has a bit for each row whose record is not deleted.
	live           uint64
	table, records string
}

func (p *page) rows() int { return len(p.table) / rowBytes }

func (p *page) number(at int) int { return int(p.table[at]) | int(p.table[at+1])<<8 }

func (p *page) ref(row int) Ref { return p.first + Ref(p.number(row*rowBytes)) }

func (p *page) isLive(row int) bool { return p.live>>row&1 != 0 }

func (p *page) reader(row int) Reader { return Reader{p.records, p.number(row*rowBytes + 2), false} }

// find returns the row of a record that is not deleted.
func (p *page) find(ref Ref) (row int, found bool) {
	row = int(min(ref-p.first, pageRecords)) // right if no Ref is missing in between
	if row >= p.rows() || p.ref(row) != ref {
		row = sort.Search(p.rows(), func(row int) bool { return p.ref(row) >= ref })
	}
	return row, row < p.rows() && p.ref(row) == ref && p.isLive(row)
}

// A Writer encodes the records of one page.
type Writer struct {
	first, last    Ref
	table, records []byte
	// shared are the first texts that SharedText has written.
	shared []sharedText
}

type sharedText struct {
	text string
	at   int
}

// begin starts the next record. It returns false if the page is full.
func (w *Writer) begin(ref Ref) bool {
	if len(w.table) == 0 {
		w.first = ref
	}
	if len(w.table) == pageRecords*rowBytes || ref-w.first > math.MaxUint16 || len(w.records) > math.MaxUint16 {
		return false
	}
	w.last = ref
	w.table = binary.LittleEndian.AppendUint16(w.table, uint16(ref-w.first))
	w.table = binary.LittleEndian.AppendUint16(w.table, uint16(len(w.records)))
	return true
}

// finish returns the page and empties w.
func (w *Writer) finish() page {
	var b strings.Builder
	b.Grow(len(w.table) + len(w.records))
	b.Write(w.table)
	b.Write(w.records)
	both, rows := b.String(), len(w.table)/rowBytes
	p := page{w.first, w.last, 1<<rows - 1, both[:len(w.table)], both[len(w.table):]}
	clear(w.shared)
	w.table, w.records, w.shared = w.table[:0], w.records[:0], w.shared[:0]
	return p
}

// Number writes x. Small numbers take less room.
func (w *Writer) Number(x uint64) { w.records = binary.AppendUvarint(w.records, x) }

// Text writes s.
func (w *Writer) Text(s string) {
	w.Number(uint64(len(s)) << 1)
	w.records = append(w.records, s...)
}

// SharedText is Text for a text that other records of the page may have, too. It then writes only
// where the text is.
func (w *Writer) SharedText(s string) {
	if s == "" {
		w.Text(s)
		return
	}
	for _, known := range w.shared {
		if known.text == s {
			w.Number(uint64(len(s))<<1 | 1)
			w.Number(uint64(known.at))
			return
		}
	}
	if w.Text(s); len(w.shared) < sharedTexts {
		w.shared = append(w.shared, sharedText{s, len(w.records) - len(s)})
	}
}

// A Reader decodes one record, in the order in which a Writer has written it.
type Reader struct {
	records string
	at      int
	// Copies makes Text return copies. Otherwise a text keeps its whole page in memory.
	Copies bool
}

// Number reads a number.
func (r *Reader) Number() (x uint64) {
	for shift := 0; ; shift += 7 {
		b := r.records[r.at]
		r.at++
		if x |= uint64(b&0x7f) << shift; b < 0x80 {
			return x
		}
	}
}

// Text reads a text, shared or not.
func (r *Reader) Text() string {
	head := r.Number()
	at, size := r.at, int(head>>1)
	if head&1 != 0 {
		at = int(r.Number())
	} else {
		r.at += size
	}
	if r.Copies {
		return strings.Clone(r.records[at : at+size])
	}
	return r.records[at : at+size]
}
