package sdk

import (
	"context"
	"crypto/rand"
	"errors"
	"iter"
	"testing"
	"time"

	"lockd/api"
	"lockd/client"
)

func TestACandidateCampaignsAgainAfterALossAndResignsWhenItIsStopped(t *testing.T) {
	ctx, c := within(t), connect(t)
	next, stopObserving := iter.Pull2(connect(t).Observe(ctx, "/elected/"))
	defer stopObserving()
	awaitLeader := func(token uint64) {
		t.Helper()
		for {
			leader, err, _ := next()
			if err != nil {
				t.Fatal(err)
			}
			if leader == nil && token == 0 || leader != nil && leader.Token == token && leader.Reason == "a" {
				return
			}
		}
	}
	awaitLeader(0)
	running, stop := context.WithCancel(ctx)
	defer stop()
	terms, result := make(chan uint64, 2), make(chan error, 1)
	go func() {
		defer close(terms)
		result <- c.Campaign(running, "elected", func(ctx context.Context, g *client.Guard) error {
			terms <- g.Token()
			<-ctx.Done()
			return ctx.Err()
		}, client.Reason("a"))
	}()
	first := <-terms
	awaitLeader(first)
	elsewhere(t, "POST", "/v1/locks/break", api.LockBreak{Ref: "elected", Token: first, Reason: "a test"})
	second := <-terms
	if second <= first {
		t.Fatalf("token %d after %d", second, first)
	}
	awaitLeader(second)
	stop()
	if err := <-result; !errors.Is(err, context.Canceled) {
		t.Errorf("Campaign returned %v", err)
	}
	if state := must[*api.LockState](t)(c.LockGet(ctx, "elected")); state.HolderCount != 0 {
		t.Errorf("still held by %+v", state.Holders)
	}
	awaitLeader(0)
}

func TestACampaignEndsWithItsLeaderOrItsClient(t *testing.T) {
	ctx, c := within(t), connect(t)
	failure := errors.New("the work failed")
	fail := func(context.Context, *client.Guard) error { return failure }
	if err := c.Campaign(ctx, "resigned", fail); err != failure {
		t.Errorf("a leader that fails: %v", err)
	}
	if err := c.Campaign(ctx, "../up", fail); !errors.Is(err, client.ErrInvalidRequest) {
		t.Errorf("a wrong name: %v", err)
	}
	closeClient := func(context.Context, *client.Guard) error { return c.Close(ctx) }
	if err := c.Campaign(ctx, "resigned", closeClient, client.NoWait()); !errors.Is(err, client.ErrClosed) {
		t.Errorf("a client that is closed: %v", err)
	}
	for _, err := range c.Observe(ctx, "resigned") {
		if !errors.Is(err, client.ErrClosed) {
			t.Errorf("an observer of a closed client: %v", err)
		}
	}
}

func TestCloseLeavesTheLockToALeaderThatStillWorks(t *testing.T) {
	ctx, c, rival := within(t), connect(t), connect(t)
	err := c.Campaign(ctx, "closed-leader", func(term context.Context, _ *client.Guard) error {
		if err := c.Close(ctx); err != nil {
			t.Errorf("Close returned %v", err)
		}
		<-term.Done()
		if _, err := rival.TryLock(ctx, "closed-leader"); !errors.Is(err, client.ErrOccupied) {
			t.Errorf("while the leader works, a rival gets %v", err)
		}
		return nil
	}, client.TTL(time.Hour))
	if !errors.Is(err, client.ErrClosed) {
		t.Errorf("Campaign returned %v", err)
	}
	if _, err := rival.Lock(ctx, "closed-leader"); err != nil {
		t.Errorf("after the leader has returned, a rival gets %v", err)
	}
}

func TestOnlyATermThatEndsWellIsASuccess(t *testing.T) {
	ctx, c, ref := within(t), connect(t), "term-"+rand.Text()
	campaign := func(ctx context.Context, lead func() error) error {
		return c.Campaign(ctx, ref, func(context.Context, *client.Guard) error { return lead() },
			client.NoWait(), client.MinHold(time.Hour), client.UntilSuccess())
	}
	failure := errors.New("the work failed")
	if err := campaign(ctx, func() error { return failure }); err != failure {
		t.Fatalf("a term that fails: %v", err)
	}
	stopped, stop := context.WithCancel(ctx)
	defer stop()
	if err := campaign(stopped, func() error { stop(); return nil }); err != nil {
		t.Fatalf("after a failed term: %v", err)
	}
	if err := campaign(ctx, func() error { return nil }); err != nil {
		t.Fatalf("after a cancelled term: %v", err)
	}
	if _, err := c.TryLock(ctx, ref); !errors.Is(err, client.ErrOccupied) {
		t.Errorf("after a success: %v", err)
	}
}
