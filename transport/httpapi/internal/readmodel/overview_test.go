package readmodel

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"lockd/api"
	"lockd/gate"
	"lockd/internal/tabletest"
)

// longNames returns a table with that many holds.
func longNames(count int) *gate.View {
	table, random := tabletest.New(), rand.New(rand.NewPCG(1, 2))
	table.Apply(&gate.Command{Op: &gate.RaiseLevel{Level: gate.MaxLevel}}, 1)
	for i := range count {
		ref := fmt.Sprintf("europe-west-4/kubernetes-production/service-%d/replica-%d", random.IntN(500), i)
		want := gate.Want{Name: gate.Name{Kind: gate.Reference, Text: ref}, Mode: gate.Exclusive, Scope: gate.Node}
		table.Apply(&gate.Command{Op: &gate.Acquire{Run: fmt.Sprint("run-", i), Wants: []gate.Want{want}, Persistent: true}},
			gate.Wall(1+i/100))
	}
	return table.Snapshot()
}

func TestThePagesOfAnOverviewAreThoseOfTheWholeList(t *testing.T) {
	const count, limit = 200, 7
	view := longNames(count)
	refs := func(skip, limit int) (list []string) {
		query := &OverviewQuery{Order: api.ByAge, Skip: skip, Limit: limit}
		for _, x := range Overview(view, gate.Nobody, query, time.Time{}).Names {
			list = append(list, x.Ref)
		}
		return list
	}
	var paged []string
	for skip := 0; skip < count+limit; skip += limit {
		paged = append(paged, refs(skip, limit)...)
	}
	if whole := refs(0, count); len(whole) != count || !slices.Equal(paged, whole) {
		t.Errorf("the pages have %q, and the whole list %q", paged, whole)
	}
}

func BenchmarkOverview(b *testing.B) {
	view := longNames(10_000)
	for name, query := range map[string]OverviewQuery{
		"contended": {Order: api.ByContention, Limit: 100},
		"waiting":   {Order: api.ByWait, Limit: 1},
		"search":    {Order: api.ByContention, Limit: 100, Search: "no-such-host"},
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				Overview(view, gate.Nobody, &query, time.Time{})
			}
		})
	}
}
