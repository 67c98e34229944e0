package archive

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"lockd/gate/internal/cowtree"
)

// ordersOf reads a selection in pages.
func ordersOf(a *Archive, s Selection) (orders []uint64) {
	q := Query{Selection: s, Before: math.MaxUint64, Most: 700, Accept: func(Entry) bool { return true }}
	for q.Before != 0 {
		var page []Entry
		page, q.Before = a.Search(q)
		for _, e := range page {
			orders = append(orders, e.Order)
		}
	}
	return orders
}

func reloaded(t *testing.T, a *Archive) *Archive {
	again := New(new(cowtree.Epoch))
	for r := range a.Records {
		if err := again.Load(r); err != nil {
			t.Fatal(err)
		}
	}
	return &again
}

func randomName(random *rand.Rand) Selection {
	word := fmt.Sprintf("%c%c", 'a'+random.IntN(26), 'a'+random.IntN(8))
	top := []string{word, word + "x", word + "1", fmt.Sprint("t", random.IntN(200))}[random.IntN(4)]
	switch random.IntN(8) {
	case 0:
		return Selection{Name: "t/" + word, IsKey: true}
	case 1:
		return Selection{Name: top}
	case 2:
		return Selection{Name: top + "/" + word}
	case 3, 4:
		return Selection{Name: fmt.Sprint("t/", word, "/", random.IntN(3))}
	}
	return Selection{Name: []string{"t", "u", "v1", "w", "x"}[random.IntN(5)] + "/" + word}
}

func TestAllAfterTheCutIsFoundBeyondEveryLimit(t *testing.T) {
	random, a, body := rand.New(rand.NewPCG(1, 2)), New(new(cowtree.Epoch)), make([]byte, 4000)
	twin := reloaded(t, &a)
	var added []Selection
	for i := range 50_000 {
		s, size := randomName(random), random.IntN(len(body))
		added = append(added, s)
		a.Add(s.Name, s.IsKey, int64(i+1), body[:size]) // the time equals the order
		twin.Add(s.Name, s.IsKey, int64(i+1), body[:size])
		if i == 40_000 {
			twin = reloaded(t, twin)
		}
		if busy, _ := a.trees.Get("t"); a.Bytes() > MaxBytes || busy.bytes > MaxTreeBytes || a.Hash() != twin.Hash() {
			t.Fatalf("entry %d: %d bytes, %d in one tree, hashes %x and %x",
				i, a.Bytes(), busy.bytes, a.Hash(), twin.Hash())
		}
	}
	selections := []Selection{{Below: true}, {Name: "t", Below: true, Above: true}}
	if a.CutAt(selections[0]) == 0 || a.Bytes() < MaxBytes*9/10 || a.trees.Len() > MaxTrees+2 {
		t.Fatalf("cut at %d, with %d bytes in %d trees", a.CutAt(selections[0]), a.Bytes(), a.trees.Len())
	}
	for i := range 100 {
		s := randomName(random)
		s.Below, s.Above = !s.IsKey && i%2 == 0, !s.IsKey && i%3 != 0
		selections = append(selections, s)
	}
	for _, s := range selections {
		var want []uint64
		cut := uint64(a.CutAt(s))
		for i, x := range slices.Backward(added[cut:]) {
			isBelow := s.Below && (s.Name == "" || strings.HasPrefix(x.Name, s.Name+"/"))
			isAbove := s.Above && strings.HasPrefix(s.Name, x.Name+"/")
			if x.IsKey == s.IsKey && (x.Name == s.Name || isBelow || isAbove) {
				want = append(want, cut+uint64(i)+1)
			}
		}
		got := slices.DeleteFunc(ordersOf(&a, s), func(order uint64) bool { return order <= cut })
		if !slices.Equal(got, want) {
			t.Errorf("%+v: %d entries after %d, want %d", s, len(got), cut, len(want))
		}
	}
}

func TestNamesWithIDsLeaveRoomForOthers(t *testing.T) {
	formats := []string{"tenant-%d/lock", "%016x/lock", "prod/%016x", "prod/order-%d", "%016x", "prod%d/a"}
	for _, format := range formats {
		random, a, body := rand.New(rand.NewPCG(1, 2)), New(new(cowtree.Epoch)), make([]byte, 4000)
		var ids [MaxTrees - 50]uint64
		for i := range ids {
			ids[i] = random.Uint64()
		}
		for i := range 20_000 {
			a.Add(fmt.Sprintf(format, ids[i%len(ids)]), false, 1, body)
			if i > 10_000 {
				a.Add("prod/shop", false, 1, body[:200])
			}
		}
		if a.CutAt(Selection{Name: "prod/shop"}) != 0 {
			t.Errorf("%s has displaced the deploys", format)
		}
	}
}

func TestAVersionStaysAsItWas(t *testing.T) {
	epoch := new(cowtree.Epoch)
	a := New(epoch)
	fill := func(count int) {
		for range count {
			a.Add("a/b", false, 1, make([]byte, 1000))
		}
	}
	fill(100)
	version := a
	epoch.Advance()
	before := slices.Collect(version.Records)
	fill(MaxTreeBytes / 900)
	if !slices.Equal(before, slices.Collect(version.Records)) {
		t.Error("the version has changed")
	}
}

func TestOrdersGoOnAfterAllWasTrimmed(t *testing.T) {
	a, s := New(new(cowtree.Epoch)), Selection{Name: "a/b"}
	a.Add(s.Name, false, 5, nil)
	a.Trim(0)
	again := reloaded(t, &a)
	again.Add(s.Name, false, 6, nil)
	if got := ordersOf(again, s); !slices.Equal(got, []uint64{2}) || again.CutAt(s) != 5 {
		t.Errorf("orders %v, cut at %d", got, again.CutAt(s))
	}
}

func TestDamagedRecordsAreRefused(t *testing.T) {
	a := New(new(cowtree.Epoch))
	a.Add("a/b", false, 1, []byte("body"))
	data := slices.Collect(a.Records)[0].Data
	for name, r := range map[string]Record{
		"cut":       {Capacity: 512, Data: data[:len(data)-1]},
		"twice":     {Capacity: 512, Data: data + data},
		"too small": {Capacity: 1, Data: data},
		"too large": {Capacity: math.MaxUint32, Data: data},
		"empty":     {Capacity: 512},
	} {
		if fresh := New(new(cowtree.Epoch)); fresh.Load(r) == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}
