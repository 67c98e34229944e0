package client

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"lockd/api"
	"lockd/test/testenv"
)

// inBubble runs a test in virtual time with a client of a fake cluster. The client asks node
// 0 first.
func inBubble(t *testing.T, run func(t *testing.T, f *fake, c *Client, clk *bubbleClock)) {
	t.Helper()
	testenv.Bubble(t, func(t *testing.T) {
		f, clk := newFake(t), newBubbleClock()
		c := f.client(clk.Now).preferNode(0)
		defer f.stop(c)
		run(t, f, c, clk)
	})
}

// firstTime applies a reaction to the first request with that path.
func firstTime(path string, re reaction) func(*request) reaction {
	happened := false
	return func(r *request) reaction {
		if happened || !r.is(path) {
			return reaction{}
		}
		happened = true
		return re
	}
}

func TestAnAcquireWhoseAnswerIsLostIsRepeatedWithTheSameSeq(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
		f.react(firstTime("/v1/locks/acquire", reaction{cutAfter: true}))
		g := mustLock(t, c, "a")
		sent := f.seen("/v1/locks/acquire")
		if len(sent) != 2 {
			t.Fatalf("sent %d times, want 2", len(sent))
		}
		if sent[0].raw != sent[1].raw || sent[0].body.Seq == 0 {
			t.Errorf("the copies differ, or have no seq:\n%s\n%s", sent[0].raw, sent[1].raw)
		}
		if sent[0].node == sent[1].node {
			t.Errorf("both went to node %d", sent[0].node)
		}
		if g.Token() != 1 {
			t.Errorf("token %d, want that of the first copy", g.Token())
		}
		mustRelease(t, g)
	})
}

func TestAReleaseWhoseAnswerIsLostIsRepeated(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
		g := mustLock(t, c, "a")
		f.react(firstTime("/v1/locks/release", reaction{cutAfter: true}))
		mustRelease(t, g)
		if n := len(f.seen("/v1/locks/release")); n != 2 {
			t.Errorf("sent %d times, want 2", n)
		}
	})
}

func TestACommandWithoutSeqIsNotRepeatedWhenItMayHaveBeenApplied(t *testing.T) {
	command := func(c *Client, ctx context.Context) error {
		_, err := c.KeyRelease(ctx, api.KeyRelease{Key: "k", RunID: "r"})
		return err
	}
	for name, re := range map[string]reaction{
		"connection lost": {cutAfter: true}, "outcome unknown": {problem: api.CodeOutcomeUnknown},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
				f.react(firstTime("/v1/keys/release", re))
				if err := command(c, t.Context()); !errors.Is(err, ErrOutcomeUnknown) {
					t.Errorf("error %v, want ErrOutcomeUnknown", err)
				}
				if n := len(f.seen("/v1/keys/release")); n != 1 {
					t.Errorf("sent %d times, want once", n)
				}
			})
		})
	}
}

func TestACommandWithoutSeqIsRepeatedWhenItWasNotApplied(t *testing.T) {
	t.Run("no leader", func(t *testing.T) {
		inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
			f.react(firstTime("/v1/keys/acquire", reaction{problem: api.CodeNoLeader}))
			if _, err := c.KeyAcquire(t.Context(), api.KeyAcquire{Key: "k", Persistent: true, RunID: "r"}); err != nil {
				t.Error(err)
			}
		})
	})
	t.Run("connection refused", func(t *testing.T) {
		inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
			f.servers[0].Close()
			if _, err := c.KeyAcquire(t.Context(), api.KeyAcquire{Key: "k", Persistent: true, RunID: "r"}); err != nil {
				t.Error(err)
			}
		})
	})
}

func TestATransferIsRepeatedOnlyIfItNamesTheNode(t *testing.T) {
	for to, repeated := range map[string]bool{"n1": true, "": false} {
		inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
			f.react(firstTime("/v1/leader/transfer", reaction{cutAfter: true}))
			err := c.LeaderTransfer(t.Context(), to)
			if n := len(f.seen("/v1/leader/transfer")); n > 1 != repeated {
				t.Errorf("the transfer to %q was sent %d times: %v", to, n, err)
			}
		})
	}
}

func TestACommandWithSeqIsRepeated(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
		s, err := c.SessionOpen(t.Context(), api.SessionOpen{TTL: api.Duration(testTTL)})
		if err != nil {
			t.Fatal(err)
		}
		f.react(firstTime("/v1/keys/acquire", reaction{cutAfter: true}))
		_, err = c.KeyAcquire(t.Context(), api.KeyAcquire{Key: "k", RunID: "r", Session: s.ID, Once: api.Once{Seq: 1}})
		if err != nil || len(f.seen("/v1/keys/acquire")) != 2 {
			t.Errorf("%v after %d copies", err, len(f.seen("/v1/keys/acquire")))
		}
	})
}

func TestRetryAfterPausesANode(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
		f.react(func(r *request) reaction {
			return reaction{problem: api.CodeNoLeader, header: map[string]string{"Retry-After": "2"}}
		})
		ctx, cancel := context.WithTimeout(t.Context(), 7*time.Second)
		defer cancel()
		_, err := c.KeyGet(ctx, "k")
		if !errors.Is(err, context.DeadlineExceeded) || !errors.Is(err, ErrNoLeader) {
			t.Errorf("error %v, want the deadline's and the last answer's", err)
		}
		last := map[int]time.Time{}
		for _, r := range f.seen("/v1/keys?key=k") {
			if gap := r.at.Sub(last[r.node]); gap < 2*time.Second {
				t.Errorf("node %d was asked again after %v", r.node, gap)
			}
			last[r.node] = r.at
		}
		if n := len(f.seen("/v1/keys?key=k")); n < 6 {
			t.Errorf("only %d requests in 7 s", n)
		}
	})
}

func TestAnOverloadedCallWaitsAndTheNodeServesOthers(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
		began := time.Now()
		f.react(firstTime("/v1/keys/acquire", reaction{problem: api.CodeOverloaded, header: map[string]string{"Retry-After": "1"}}))
		done := make(chan error)
		go func() {
			_, err := c.KeyAcquire(t.Context(), api.KeyAcquire{Key: "k", Persistent: true, RunID: "r"})
			done <- err
		}()
		synctest.Wait()
		if _, err := c.Check(t.Context(), api.Check{Key: "x", Token: 1}); err != nil {
			t.Error(err)
		}
		if time.Since(began) != 0 {
			t.Errorf("another call waited %v", time.Since(began))
		}
		if err := <-done; err != nil {
			t.Error(err)
		}
		if waited := time.Since(began); waited < time.Second {
			t.Errorf("came back after %v", waited)
		}
	})
}

func firstNodeHangs() func(*request) reaction {
	never := make(chan struct{})
	return func(r *request) reaction {
		if r.node == 0 {
			return reaction{hang: never}
		}
		return reaction{}
	}
}

func TestDuringAnElectionEachNodeIsProbedOnce(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
		f.react(func(r *request) reaction {
			if r.is(probePath) {
				return reaction{header: map[string]string{api.HeaderLeader: ""}}
			}
			return reaction{}
		})
		if _, err := c.Check(t.Context(), api.Check{Key: "k", Token: 1}); err != nil {
			t.Fatal(err)
		}
		if n := len(f.seen(probePath)); n != 3 {
			t.Errorf("%d probes, want one for each node", n)
		}
	})
}

func TestAFrozenNodeDelaysACallOnce(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
		f.react(firstNodeHangs())
		began := time.Now()
		if _, err := c.Check(t.Context(), api.Check{Key: "k", Token: 1}); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(began); took != probeInterval {
			t.Errorf("took %v, want %v", took, probeInterval)
		}
	})
}

func TestACommandWithoutSeqIsNotSentToAFrozenNode(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
		f.react(firstNodeHangs())
		for range 2 {
			if _, err := c.KeyAcquire(t.Context(), api.KeyAcquire{Key: "k", Persistent: true, RunID: "r"}); err != nil {
				t.Fatal(err)
			}
		}
		sent := f.seen("/v1/keys/acquire")
		if len(sent) != 2 || sent[0].node == 0 || sent[1].node == 0 {
			t.Errorf("sent %d times, first to node %d", len(sent), sent[0].node)
		}
		if n := len(f.seen("/livez")); n != 2 {
			t.Errorf("%d probes, want one of the frozen node and one of the next", n)
		}
	})
}

func TestASlowNodeGetsMoreTimeInLaterAttempts(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
		f.react(func(r *request) reaction {
			slow := make(chan struct{})
			time.AfterFunc((firstTimeout+requestTimeout)/2, func() { close(slow) })
			return reaction{hang: slow}
		})
		if _, err := c.Check(t.Context(), api.Check{Key: "k", Token: 1}); err != nil {
			t.Error(err)
		}
		if n := len(f.seen("/v1/check")); n != 4 {
			t.Errorf("%d attempts, want a short one at each node and a long one", n)
		}
	})
}

func TestANodeDoesNotCountAsFailedWhenTheCallerGivesUp(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
		f.react(firstTime("/v1/check", reaction{hang: make(chan struct{})}))
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := c.Check(ctx, api.Check{Key: "k", Token: 1}); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("error %v", err)
		}
		if _, err := c.Check(t.Context(), api.Check{Key: "k", Token: 1}); err != nil || f.seen("")[1].node != 0 {
			t.Errorf("%v; the next call went to node %d", err, f.seen("")[1].node)
		}
	})
}

func TestAWaitingAcquireIsResumedAtAnyNodeWithTheSameBody(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
		f.take("a", "other")
		time.AfterFunc(25*time.Second, func() { f.free("a") })
		var polls [3]int
		f.react(func(r *request) reaction {
			if !r.is("/v1/locks/acquire") {
				return reaction{}
			}
			if polls[r.node]++; r.node < 2 && polls[r.node] > 1 {
				return reaction{problem: api.CodeShuttingDown}
			}
			return reaction{}
		})
		g := mustLock(t, c, "a")
		sent := f.seen("/v1/locks/acquire")
		var at []int
		for _, r := range sent {
			at = append(at, r.node)
			if r.raw != sent[0].raw {
				t.Errorf("bodies differ:\n%s\n%s", sent[0].raw, r.raw)
			}
		}
		if slices.Sort(at); !slices.Equal(slices.Compact(at), []int{0, 1, 2}) {
			t.Errorf("asked nodes %v", at)
		}
		mustRelease(t, g)
	})
}

func TestErrorsHaveTheCodeOfTheRefusal(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
		f.take("a", "other")
		_, err := c.TryLock(t.Context(), "a")
		e, ok := errors.AsType[*Error](err)
		if !ok || e.Problem.Status != http.StatusConflict || !errors.Is(err, ErrOccupied) || errors.Is(err, ErrDeadlock) {
			t.Errorf("error %v", err)
		}
		f.react(func(*request) reaction { return reaction{problem: api.CodeForbidden} })
		if _, err := c.KeyGet(t.Context(), "k"); !errors.Is(err, ErrForbidden) {
			t.Errorf("error %v, want ErrForbidden", err)
		}
		f.react(nil)
	})
}
