package readmodel

import (
	"fmt"
	"testing"
	"time"

	"lockd/gate"
	"lockd/internal/tabletest"
)

func TestAnOverviewOfTooManyFreezesStillFindsThoseOfAName(t *testing.T) {
	table := tabletest.New()
	apply := func(op gate.Op) { table.Apply(&gate.Command{Op: op}, 1) }
	freeze := func(ref string) {
		apply(&gate.SetFreeze{Name: gate.Name{Kind: gate.Reference, Text: ref}, ID: "a", Reason: "why"})
	}
	apply(&gate.RaiseLevel{Level: gate.MaxLevel})
	for i := range maxSummarized {
		freeze(fmt.Sprintf("lab/%06d", i))
	}
	freeze("prod")
	for search, want := range map[string]int{"": maxSummarized, "prod/db": 1, "lab/000007": 1} {
		page := Overview(table.Snapshot(), gate.Nobody, &OverviewQuery{Search: search, Limit: 1}, time.Time{})
		if !page.Partial || page.FreezeCount != want {
			t.Errorf("%q: %d freezes, want %d; partial: %v", search, page.FreezeCount, want, page.Partial)
		}
	}
}

func TestThePagesOfFreezesHaveThoseAboveAndBelowAReference(t *testing.T) {
	table := tabletest.New()
	table.Apply(&gate.Command{Op: &gate.RaiseLevel{Level: gate.MaxLevel}}, 1)
	for _, ref := range []string{"a", "a-2", "a/0", "a/b", "a/b-2", "a/b/c", "a/b/c/d", "a/b2", "a/c", "b"} {
		for _, id := range []string{"x", "y"} {
			op := &gate.SetFreeze{Name: gate.Name{Kind: gate.Reference, Text: ref}, ID: id, Reason: "why"}
			table.Apply(&gate.Command{Op: op}, 1)
		}
	}
	const want = "a#x a#y a/b#x a/b#y a/b/c#x a/b/c#y a/b/c/d#x a/b/c/d#y "
	for limit := 1; limit <= 9; limit++ {
		got, q := "", &Query{Text: "a/b", Limit: limit}
		for hasMore := true; hasMore && len(got) <= len(want); hasMore = q.After != "" {
			page := newTableReader(table.Snapshot(), gate.Nobody, time.Time{}).freezeList(q)
			for _, f := range page.Freezes {
				got += f.Ref + "#" + f.ID + " "
			}
			q.After = page.Next
		}
		if got != want {
			t.Errorf("pages of %d: %s", limit, got)
		}
	}
}
