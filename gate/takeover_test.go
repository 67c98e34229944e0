package gate

import (
	"testing"
	"time"
)

func failure(run, text string) *Release {
	op := give(run, text)
	op.Failure = "exit 1"
	return op
}

// afterFailure returns a table in which the tree shop is kept for the run v42, for an hour.
func afterFailure(t *testing.T, level uint32) *limited {
	l := atLevel(t, level)
	op := takeWith("v42", "shop", Attributes{KeepOnFailure: time.Hour})
	op.Wants[0].Scope = Tree
	l.apply(op, Acquired)
	l.apply(failure("v42", "shop"), Released)
	return l
}

func (l *limited) shop() *Hold { return l.holdOf(Owner{Run: "v42"}, ref("shop")) }

func TestKeptHoldsChangeTheirBehaviourAtLevel4(t *testing.T) {
	for name, isNew := range map[string]func(*limited) bool{
		"takeoverWaits": func(l *limited) bool {
			l.apply(takeWith("repair", "shop/db", Attributes{Through: "shop"}), Acquired)
			return l.applyTogether(take("v42", 0, "shop"))[0] == Occupied
		},
		"failureOutlastsRetries": func(l *limited) bool {
			l.apply(take("v42", 0, "shop"), Acquired)
			return l.apply(failure("v42", "shop"), Released).Result.Kept
		},
		"retryOpensWindow": func(l *limited) bool {
			retry := take("v42", 0, "shop")
			retry.MinHold = time.Minute
			l.apply(retry, Acquired)
			return l.shop().Window != nil
		},
		"poolsAvoidOwnFailures": func(l *limited) bool {
			pool := take("v42", 0, "shop", "spare")
			pool.Any = 1
			return l.apply(pool, Acquired).Result.Grants[0].Name == ref("spare")
		},
		"keptHoldKeepsReason": func(l *limited) bool { return l.shop().Reason == "build 7" },
		"hotfixPassesIdleHolds": func(l *limited) bool {
			l.apply(&Downgrade{Run: "v42", Name: ref("shop")}, Downgraded)
			return l.applyTogether(takeWith("repair", "shop", Attributes{Through: "shop"}))[0] == Acquired
		},
	} {
		t.Run(name, func(t *testing.T) {
			if at3, at4 := isNew(afterFailure(t, 3)), isNew(afterFailure(t, 4)); at3 || !at4 {
				t.Errorf("at level 3: %v, at level 4: %v", at3, at4)
			}
		})
	}
}

func TestAFailedRetryRestoresTheReasonAndTheEnd(t *testing.T) {
	l := afterFailure(t, 4)
	before := l.shop()
	retry := take("v42", 0, "shop")
	retry.Reason = "build 8"
	l.apply(retry, Acquired)
	l.Apply(&Command{Session: l.session, Op: &CloseSession{}}, 60_000)
	if h := l.shop(); h == nil || h.Reason != "build 7" || h.EndsAt() != before.EndsAt() || !h.IsKeptFailure() {
		t.Errorf("%+v has become %+v", before, h)
	}
}

func TestATakeoverWaitsForARetryThatBeganAtLevel3(t *testing.T) {
	l := afterFailure(t, 3)
	l.Apply(&Command{Op: takeWith("repair", "shop/db", Attributes{Through: "shop"})}, 1)
	l.apply(take("v42", 0, "shop"), Acquired)
	l.apply(&RaiseLevel{Level: 4}, Done)
	l.apply(take("repair", 0, "shop/db"), Occupied)
}

func TestATryBesideItsRunsWaitingTakeoverCountsAsGrowth(t *testing.T) {
	l := atLevel(t, MaxLevel)
	l.Apply(&Command{Op: take("r", 0, "a")}, 1)
	l.apply(freezeOf("a", "f"), FreezeSet)
	l.session = l.Apply(&Command{ClientID: 1, Op: &OpenSession{TTL: MaxTTL}}, 1).Result.Session
	l.apply(take("r", MaxWait, "a", "b"), Queued)
	try := &Command{ClientID: 1, Op: take("r", 0, "a", "b")}
	grows := l.Snapshot().Grows(try)
	if code := l.Apply(try, 1).Result.Code; code != Acquired || !grows {
		t.Errorf("code %d, and counted as growth: %t", code, grows)
	}
}
