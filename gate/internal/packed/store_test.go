package packed

import (
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"lockd/gate/internal/cowtree"
)

type sample struct {
	number      uint64
	own, shared string
	unusual     bool
}

var codec = &Codec[sample]{
	Fits: func(x *sample) bool { return !x.unusual },
	Pack: func(w *Writer, x *sample) {
		w.Number(x.number)
		w.Text(x.own)
		w.SharedText(x.shared)
	},
	Unpack: func(r Reader, x *sample) { x.number, x.own, x.shared = r.Number(), r.Text(), r.Text() },
}

func expect(t *testing.T, s *Store[sample], want map[Ref]sample) {
	t.Helper()
	counts := make(map[sample]int)
	for ref, x := range want {
		if got, borrowed := s.Get(ref), s.Borrow(ref, new(sample)); *got != x || *borrowed != x {
			t.Fatalf("record %d is %.99v, and %.99v if borrowed; want %.99v", ref, *got, *borrowed, x)
		}
		counts[x]++
	}
	for x := range s.All {
		counts[*x]--
	}
	for x, count := range counts {
		if count != 0 {
			t.Fatalf("All yields %.99v %d times too seldom", x, count)
		}
	}
}

func TestEachVersionKeepsItsRecords(t *testing.T) {
	for seed, mostLoose := range []int{0, 1, 10, 100, 1000} {
		random, epoch := rand.New(rand.NewPCG(1, uint64(seed))), new(cowtree.Epoch)
		text := func() string { return strings.Repeat("ab"[random.IntN(2):], []int{0, 1, 9, 250, 1500}[random.IntN(5)]) }
		s, want, refs := New(epoch, codec, mostLoose), make(map[Ref]sample), []Ref(nil)
		for range 50 * seed {
			x := sample{own: text(), shared: text(), unusual: random.IntN(10) == 0}
			refs = append(refs, s.Load(&x))
			want[refs[len(refs)-1]] = x
		}
		s.Flush()
		epoch.Advance()
		version, wantThen := *s, maps.Clone(want)
		for step := range 20_000 {
			if grows := step%8000 < 4000; len(refs) > 0 && (random.IntN(4) == 0) == grows {
				i := random.IntN(len(refs))
				s.Delete(refs[i])
				delete(want, refs[i])
				refs = slices.Delete(refs, i, i+1)
			} else {
				if random.IntN(100) == 0 {
					s.last += math.MaxUint16 - Ref(random.IntN(20)) // as if that many had come and gone
				}
				x := sample{random.Uint64() >> random.IntN(64), text(), text(), random.IntN(10) == 0}
				refs = append(refs, s.Add(&x))
				want[refs[len(refs)-1]] = x
			}
			if step%1000 == 0 {
				expect(t, &version, wantThen)
				version, wantThen = *s, maps.Clone(want)
				epoch.Advance()
			}
		}
		expect(t, s, want)
	}
}

func TestAPageIsSplitIfItsRecordsLoseTheTextThatTheyShared(t *testing.T) {
	s, want := New(new(cowtree.Epoch), codec, pageRecords-1), make(map[Ref]sample)
	for i := range pageRecords {
		x := sample{shared: strings.Repeat("s", 3000)}
		if i >= pageRecords/2 && i < pageRecords/2+sharedTexts { // they will use up the shared texts
			x.shared = strings.Repeat("t", i)
		}
		x.own = strings.Repeat("o", 500)
		want[s.Add(&x)] = x
	}
	for ref := Ref(1); ref <= pageRecords/2; ref++ {
		s.Delete(ref)
		delete(want, ref)
	}
	if expect(t, s, want); s.pages.Len() != 2 {
		t.Errorf("%d pages", s.pages.Len())
	}
}

func TestDeletedRecordsGiveTheirMemoryBack(t *testing.T) {
	s := New(new(cowtree.Epoch), codec, 100)
	size := func() (bytes int) {
		for p := range s.pages.All {
			bytes += len(p.records)
		}
		return bytes
	}
	const records, own = 10_000, 20
	for range records {
		s.Add(&sample{own: strings.Repeat("o", own), shared: strings.Repeat("s", 100)})
	}
	full := size()
	if full < records*own || full > 2*records*own {
		t.Fatalf("%d records with %d bytes of their own take %d bytes", records, own, full)
	}
	for ref := Ref(1); ref <= records; ref++ {
		if ref%10 != 0 {
			s.Delete(ref)
		}
	}
	if left := size(); left > full/3 {
		t.Errorf("a tenth of the records take %d of %d bytes", left, full)
	}
}
