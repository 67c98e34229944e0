package packed

import (
	"fmt"
	"math/bits"

	"lockd/gate/internal/cowtree"
)

// Ref names a record of one Store. No two records get the same Ref.
type Ref uint64

// Nth returns how many records were added to the Store before this one.
func (r Ref) Nth() int { return int(r&^neverPacked) - 1 }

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
	// pages are ordered by their last Ref. No loose record has a Ref up to packedUntil.
	pages       cowtree.Tree[Ref, page]
	packedUntil Ref
	last        Ref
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

// Load is Add for the first records of a Store, which it packs at once. The caller must call Flush
// before any other method.
func (s *Store[T]) Load(x *T) Ref {
	if !s.codec.Fits(x) {
		return s.Add(x)
	}
	s.last++
	s.pack(s.last, x)
	return s.last
}

// pack adds a record to the page that is being written, or to the next.
func (s *Store[T]) pack(ref Ref, x *T) {
	for !s.writer.begin(ref) {
		s.Flush()
	}
	s.codec.Pack(s.writer, x)
}

// Flush finishes the page that is being written.
func (s *Store[T]) Flush() {
	if p := s.writer.finish(); p.rows() > 0 {
		s.pages.Set(p.last, p)
		s.packedUntil = max(s.packedUntil, p.last)
	}
}

// packOldest packs as many of the oldest loose records as a page can have.
func (s *Store[T]) packOldest() {
	for range min(s.young, pageRecords) {
		x, _ := s.loose.First(0)
		s.loose.Delete(x.ref)
		s.young--
		s.pack(x.ref, x.value)
	}
	s.Flush()
}

// Find returns a record if it is loose. Otherwise it returns nil, and a Reader of the record.
func (s *Store[T]) Find(ref Ref) (*T, Reader) {
	if ref > s.packedUntil {
		if x, found := s.loose.Get(ref); found {
			return x.value, Reader{}
		}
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
	buffer := new(T)
	for row := range old.rows() {
		if old.isLive(row) {
			s.codec.Unpack(old.reader(row), buffer)
			s.pack(old.ref(row), buffer)
		}
	}
	s.Flush()
}
