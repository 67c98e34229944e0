package gate

import (
	"slices"

	"lockd/gate/internal/cowtree"
	"lockd/gate/internal/packed"
)

// A holdFiller does putHold for all holds of a table that has no requests yet.
type holdFiller struct {
	byName    [3][2][2]nameFiller // by kind, mode and scope
	byRun     cowtree.Filler[runEntry]
	bySession cowtree.Filler[sessionEntry]
	bySlot    cowtree.Filler[*Hold]

	runs runOrder
}

// A runOrder notes which hold of a run came before which. That saves reading the holds again to sort them,
// which would take a fifth of the time to load a snapshot.
type runOrder struct {
	// previous[ref.Nth()] is an earlier hold of the same run with a lower name, or zero.
	previous []packed.Ref
	// A run's hash chooses its bucket. tags[bucket] is a part of the hash of the bucket's latest run.
	tags []uint8
	// last[bucket] is that run's latest hold. It is written only when a tag repeats, so that runs with one
	// hold touch little memory.
	last []lastHold
}

type lastHold struct {
	runKey
	ref packed.Ref
}

// rememberedRuns bounds the buckets of a runOrder.
const rememberedRuns = 16_384

func (o *runOrder) add(h *Hold, ref packed.Ref) {
	if n := len(o.previous); n == cap(o.previous) {
		o.previous = slices.Grow(o.previous, n)
		if buckets := min(2*n+1, rememberedRuns); buckets > len(o.tags) {
			o.tags, o.last = make([]uint8, buckets), make([]lastHold, buckets)
		}
	}
	hash, previous := hashOwner(h.Owner()), packed.Ref(0)
	bucket, tag := hash%uint64(len(o.tags)), uint8(hash>>56)
	if last := &o.last[bucket]; o.tags[bucket] == tag {
		if last.run == h.Owner() && compareNames(last.name, h.Name) < 0 {
			previous = last.ref
		}
		*last = lastHold{h.runKey(), ref}
	}
	o.tags[bucket], o.previous = tag, append(o.previous, previous)
}

func (o *runOrder) precedes(a, b runEntry) bool {
	return o.previous[packed.Ref(b).Nth()] == packed.Ref(a)
}

// A nameFiller notes whether the holds of an index come in its order, as those of a snapshot do. Then
// they need not be read again to sort them.
type nameFiller struct {
	cowtree.Filler[nameEntry]
	last      indexKey
	unordered bool
}

func (f *nameFiller) add(to *index[indexKey, nameEntry, *Hold], h *Hold, ref packed.Ref) {
	key := h.indexKey()
	f.last, f.unordered = key, f.unordered || f.last.compare(key) >= 0
	to.Collect(&f.Filler, key, nameEntry{ref, headOf(h.Name.Text)})
}

func (f *nameFiller) fill(to *index[indexKey, nameEntry, *Hold]) {
	if !f.unordered {
		f.Precedes = func(a, b nameEntry) bool { return a.ref.Nth() < b.ref.Nth() }
	}
	to.Fill(&f.Filler)
}

func (f *holdFiller) add(s *state, h *Hold) {
	s.noteHold(h)
	ref := s.holdStore.Load(h)
	f.byName[h.Name.Kind][h.Mode][h.Scope].add(s.holds[h.Name.Kind].of(h.strength()), h, ref)
	f.runs.add(h, ref)
	if h.Limit > 1 {
		s.slots.Collect(&f.bySlot, h.slotKey(), h)
	}
	if h.isClosed() {
		return
	}
	s.holdsByRun.Collect(&f.byRun, h.runKey(), runEntry(ref))
	if !h.Session.IsZero() {
		s.holdsBySession.Collect(&f.bySession, h.sessionKey(), sessionEntry{ref, h.Token})
	}
}

func (f *holdFiller) fill(s *state, together Together) {
	s.holdStore.Flush()
	together.run(func() {
		f.byRun.Precedes = f.runs.precedes
		s.holdsByRun.Fill(&f.byRun)
		f.runs = runOrder{} // frees its memory
		s.holdsBySession.Fill(&f.bySession)
	}, func() {
		for _, k := range kinds {
			for m := range f.byName[k] {
				for scope := range f.byName[k][m] {
					f.byName[k][m][scope].fill(&s.holds[k].trees[m][scope])
				}
			}
		}
		s.slots.Fill(&f.bySlot, (*Hold).slotKey)
	})
}
