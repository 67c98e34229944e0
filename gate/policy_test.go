package gate

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// forbidding allows everything but to lock the names with a prefix.
type forbidding struct {
	allowAll
	prefix string
}

func (f forbidding) MayLock(_ User, n Name) bool { return !strings.HasPrefix(n.Text, f.prefix) }

func TestRequestsThatLoseTheirRuleEndInPartsAndAreNeverGranted(t *testing.T) {
	for _, comesBack := range []bool{false, true} {
		l := newLimited(t)
		l.apply(take("holder", 0, "prod/first", "prod/last"), Acquired)
		for i := range many {
			l.apply(take(fmt.Sprint("r", i), time.Minute, "prod/first"), Queued)
		}
		l.apply(take("last", time.Minute, "prod/last"), Queued)
		if ended := len(l.SetPolicy(forbidding{prefix: "prod"}, 0).EndedRequests); ended == 0 || ended > MaxSteps {
			t.Errorf("one entry ended %d requests", ended)
		}
		l.apply(give("holder", "prod/last"), Released)
		if comesBack {
			l.SetPolicy(allowAll{}, 0)
		}
		l.goOn(func(Outcome) {})
		if granted := l.holdsAny(Owner{Run: "last"}); granted != comesBack || !comesBack && l.requestsByNumber.Len() > 0 {
			t.Errorf("the rule comes back: %v; granted: %v; %d requests wait", comesBack, granted, l.requestsByNumber.Len())
		}
	}
}

func TestLimitsCountByUserFromWhateverAddress(t *testing.T) {
	l := newLimited(t)
	l.apply(take("holder", 0, "x"), Acquired)
	queue := func(user User, i int) Code {
		op := take(fmt.Sprint("r", i), time.Minute, "x")
		op.TTL, op.Client.Address = time.Minute, fmt.Sprint("host", i%7)
		return l.Apply(&Command{Caller: Caller{User: user}, Op: op}, 0).Result.Code
	}
	for i := range MaxQueue / Share {
		if code := queue("ci#1", i); code != Queued {
			t.Fatalf("request %d: code %d", i, code)
		}
	}
	if same, other := queue("ci#1", MaxQueue), queue("ann#2", MaxQueue); same != Overloaded || other != Queued {
		t.Errorf("codes %d for the same user and %d for another", same, other)
	}
	l.check()
}

func TestTheTableRemembersTheLastBreaks(t *testing.T) {
	l := newLimited(t)
	for range MaxBreaks + 2 {
		l.apply(&Break{Name: ref("x"), Token: l.apply(take("r", 0, "x"), Acquired).Result.Grants[0].Token}, Broken)
	}
	if breaks := slices.Collect(l.Snapshot().AllBreaks()); len(breaks) != MaxBreaks || breaks[0].Token != 3 {
		t.Errorf("%d breaks from token %d on", len(breaks), breaks[0].Token)
	}
	l.check()
}

func TestAUserSupersedesNoRequestOfAnother(t *testing.T) {
	l := newLimited(t)
	l.apply(take("holder", 0, "x"), Acquired)
	for i, user := range []User{"ci#1", "ann#2", "ci#1"} {
		op := take(fmt.Sprint("r", i), time.Minute, "x")
		op.TTL, op.Latest = time.Minute, true
		l.Apply(&Command{Caller: Caller{User: user}, Op: op}, 0)
	}
	if l.requestOf(Owner{"ann#2", "r1"}) == nil || l.requestsByNumber.Len() != 2 {
		t.Errorf("%d requests wait, want Ann's and the newest", l.requestsByNumber.Len())
	}
	l.check()
}
