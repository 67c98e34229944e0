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
