package gate

import (
	"iter"

	"lockd/gate/internal/cowtree"
)

// An index is an ordered set of records of type T, which are found by keys of type K. It is a
// cowtree.Tree of entries of type E, which may refer to the holds in a store.
type index[K any, E entry[K, T], T any] struct {
	tree cowtree.Tree[probe[K], E]
	// holds is of the same version as tree. It is nil in an index of requests.
	holds *holdStore
}

// An entry stands for a record in an index.
type entry[K, T any] interface {
	record(*holdStore) T
	// key returns the record's key. It may leave out what the rank says.
	key(*holdStore) K
}

// A probe is a key, and the store that a comparison with entries needs.
type probe[K any] struct {
	key   K
	holds *holdStore
}

func (x *index[K, E, T]) probe(key K) probe[K] { return probe[K]{key, x.holds} }

// These methods are those of cowtree.Tree.

func (x *index[K, E, T]) Len() int { return x.tree.Len() }

func (x *index[K, E, T]) Set(key K, e E) { x.tree.Set(x.probe(key), e) }

func (x *index[K, E, T]) Delete(key K) (E, bool) { return x.tree.Delete(x.probe(key)) }

func (x *index[K, E, T]) Count(from, to K) int { return x.tree.Count(x.probe(from), x.probe(to)) }

func (x *index[K, E, T]) Collect(f *cowtree.Filler[E], key K, e E) {
	x.tree.Collect(f, x.probe(key), e)
}

func (x *index[K, E, T]) Fill(f *cowtree.Filler[E]) {
	x.tree.Fill(f, func(e E) probe[K] { return x.probe(e.key(x.holds)) })
}

func (x *index[K, E, T]) Least(from K, within, skip func(E) bool) (E, bool) {
	return x.tree.Least(x.probe(from), within, skip)
}

func (x *index[K, E, T]) Get(key K) (record T, found bool) {
	e, found := x.tree.Get(x.probe(key))
	if found {
		record = e.record(x.holds)
	}
	return record, found
}

func (x *index[K, E, T]) All(yield func(T) bool) {
	x.tree.All(func(e E) bool { return yield(e.record(x.holds)) })
}

func (x *index[K, E, T]) From(key K) iter.Seq[T] {
	return func(yield func(T) bool) { x.ascend(key, yield) }
}

func (x *index[K, E, T]) ascend(key K, yield func(T) bool) {
	x.tree.Ascend(x.probe(key), func(e E) bool { return yield(e.record(x.holds)) })
}
