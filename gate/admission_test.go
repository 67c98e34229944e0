package gate

import (
	"testing"
	"time"
)

// revokesSerial refuses one API token.
type revokesSerial struct {
	allowAll
	serial uint64
}

func (p revokesSerial) Accepts(c Caller) bool { return c.Serial != p.serial }

func TestTheOldestDuplicateFollowsARequestWhoseTokenIsRevoked(t *testing.T) {
	l, wants := atLevel(t, MaxLevel), []Want{{Name: Name{Reference, "db"}}}
	l.Apply(&Command{Op: &Acquire{Run: "holder", Wants: wants, TTL: time.Minute, Nonce: 1}}, 1)
	ask := func(serial uint64, through string) uint64 {
		caller := Caller{Serial: serial}
		session := l.Apply(&Command{Caller: caller, Op: &OpenSession{TTL: time.Minute}}, 1).Result.Session
		op := &Acquire{Run: "task", Wants: wants, Wait: time.Minute, Reason: "why"}
		op.Through = through
		return l.Apply(&Command{Caller: caller, Session: session, Op: op}, 1).Result.Request
	}
	// The hotfix replaces the first request, so its number lies between those of the duplicates.
	ask(1, "")
	oldest := ask(1, "")
	hotfix := ask(2, "db")
	ask(1, "")
	ended := l.SetPolicy(revokesSerial{serial: 2}, 1).EndedRequests
	if len(ended) != 1 || ended[0].Request != hotfix {
		t.Fatalf("the policy has ended %+v, want request %d", ended, hotfix)
	}
	if queued := l.requestOf(Owner{Run: "task"}); queued == nil || queued.Number != oldest {
		t.Errorf("the queue has %+v, want request %d", queued, oldest)
	}
}
