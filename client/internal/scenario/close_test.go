package scenario

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"lockd/client"
	"lockd/test/testenv"
)

func TestTheNextLeaderStartsWhenTheLeaderOfAClosedClientHasStopped(t *testing.T) {
	for name, c := range map[string]struct{ stopping, closeTakes, nextLeads time.Duration }{
		"at once":        {0, 0, 0},
		"after a second": {time.Second, time.Second, time.Second},
		"after its TTL":  {40 * time.Second, 2 * time.Second, 40 * time.Second},
		"too late":       {90 * time.Second, 2 * time.Second, time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			testenv.Bubble(t, func(t *testing.T) {
				w := newWorld(t)
				defer w.close()
				leader, _ := w.client("A")
				rival, _ := w.client("B")
				lead := func(ctx context.Context, _ *client.Guard) error {
					<-ctx.Done()
					time.Sleep(c.stopping)
					return nil
				}
				var campaign sync.WaitGroup
				defer campaign.Wait()
				campaign.Go(func() {
					err := leader.Campaign(t.Context(), "a", lead, client.TTL(time.Second))
					if !errors.Is(err, client.ErrClosed) {
						t.Errorf("Campaign returned %v", err)
					}
				})
				settle()

				began := time.Now()
				check(t, leader.Close(t.Context()))
				if took := time.Since(began).Round(time.Second); took != c.closeTakes {
					t.Errorf("Close took %v, want %v", took, c.closeTakes)
				}
				guard, err := rival.Lock(t.Context(), "a")
				check(t, err)
				if took := time.Since(began).Round(time.Second); took != c.nextLeads {
					t.Errorf("the rival leads after %v, want %v", took, c.nextLeads)
				}
				check(t, guard.Release(t.Context()))
			})
		})
	}
}
