package packed

import (
	"fmt"
	"math/bits"

	"lockd/gate/internal/cowtree"
)

// Ref names a record of one Store. No two records get the same Ref.
type Ref uint64

// neverPacked is set in the Ref of a record that Codec.Fits has refused.
const neverPacked Ref = 1 << 63

// A Codec encodes and decodes records of type T.
type Codec[T any] struct {
	// Fits reports whether Pack would write all of a record. Other records are never packed.
	Fits func(*T) bool
	Pack func(*Writer, *T)
	// Unpack overwrites a record that is zero, or that it has written before.
	Unpack func(Reader, *T)
}

// Store is a set of records. One goroutine changes it; any number may read its snapshots. Its methods
// panic if they get the Ref of a record that it does not contain.
type Store[T any] struct {
	// MostLoose is how many of the newest records stay as they are.
	MostLoose int

	codec *Codec[T]
	// loose contains the records that are not packed. young counts those that will be.
	loose cowtree.Tree[Ref, record[T]]
	young int
	// pages are ordered by their last Ref.
	pages cowtree.Tree[Ref, page]
	last  Ref
	// writer is only a buffer. Snapshots do not use it.
	writer *Writer
}

type record[T any] struct {
	ref   Ref
	value *T
}

func rankOf(ref Ref) uint64 { return uint64(ref) }

// New returns an empty Store.
func New[T any](epoch *cowtree.Epoch, codec *Codec[T], mostLoose int) *Store[T] {
	return &Store[T]{
		MostLoose: mostLoose, codec: codec, writer: new(Writer),
		loose: cowtree.New(epoch, &cowtree.Order[Ref, record[T]]{Rank: rankOf}),
		pages: cowtree.New(epoch, &cowtree.Order[Ref, page]{Rank: rankOf}),
	}
}

// Add adds a record, which must not change afterwards.
func (s *Store[T]) Add(x *T) Ref {
	s.last++
	ref := s.last
	if s.codec.Fits(x) {
		s.young++
	} else {
		ref |= neverPacked
	}
	s.loose.Set(ref, record[T]{ref, x})
	if s.young > s.MostLoose {
		s.packOldest()
	}
	return ref
}

// packOldest moves the oldest loose records to a new page.
func (s *Store[T]) packOldest() {
	for x := range s.loose.All {
		if x.ref >= neverPacked || !s.writer.begin(x.ref) {
			break
		}
		s.codec.Pack(s.writer, x.value)
	}
	p := s.writer.finish()
	for row := range p.rows() {
		s.loose.Delete(p.ref(row))
	}
	s.young -= p.rows()
	s.pages.Set(p.last, p)
}

// Find returns a record if it is loose. Otherwise it returns nil, and a Reader of the record.
func (s *Store[T]) Find(ref Ref) (*T, Reader) {
	if x, found := s.loose.Get(ref); found {
		return x.value, Reader{}
	}
	p, row := s.locate(ref)
	return nil, p.reader(row)
}

func (s *Store[T]) locate(ref Ref) (page, int) {
	p, _ := s.pages.First(ref)
	row, found := p.find(ref)
	if !found {
		panic(fmt.Sprintf("packed: no record %d", ref))
	}
	return p, row
}

// Get returns a record, or an equal one. The caller may keep it.
func (s *Store[T]) Get(ref Ref) *T {
	x, r := s.Find(ref)
	if x == nil {
		x, r.Copies = new(T), true
		s.codec.Unpack(r, x)
	}
	return x
}

// Borrow is Get without an allocation: it unpacks a packed record into buffer.
func (s *Store[T]) Borrow(ref Ref, buffer *T) *T {
	x, r := s.Find(ref)
	if x == nil {
		x = buffer
		s.codec.Unpack(r, x)
	}
	return x
}

// All calls yield for each record, in no useful order, until it returns false. A record is valid only
// during the call.
func (s *Store[T]) All(yield func(*T) bool) {
	buffer := new(T)
	for p := range s.pages.All {
		for row := range p.rows() {
			if !p.isLive(row) {
				continue
			}
			if s.codec.Unpack(p.reader(row), buffer); !yield(buffer) {
				return
			}
		}
	}
	for x := range s.loose.All {
		if !yield(x.value) {
			return
		}
	}
}

// Delete removes a record.
func (s *Store[T]) Delete(ref Ref) {
	if _, found := s.loose.Delete(ref); found {
		if ref < neverPacked {
			s.young--
		}
		return
	}
	p, row := s.locate(ref)
	if p.live &^= 1 << row; 2*bits.OnesCount64(p.live) > p.rows() {
		s.pages.Set(p.last, p)
		return
	}
	s.pages.Delete(p.last)
	s.repack(p)
}

// repack writes the remaining records of a page anew, so that the memory of the others is free.
func (s *Store[T]) repack(old page) {
	flush := func() {
		if p := s.writer.finish(); p.rows() > 0 {
			s.pages.Set(p.last, p)
		}
	}
	buffer := new(T)
	for row := range old.rows() {
		if !old.isLive(row) {
			continue
		}
		for !s.writer.begin(old.ref(row)) { // records grow if a text that they shared is gone
			flush()
		}
		s.codec.Unpack(old.reader(row), buffer)
		s.codec.Pack(s.writer, buffer)
	}
	flush()
}
