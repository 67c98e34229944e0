package client

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"

	"lockd/api"
)

func TestOnlyCommandsInProgressFillTheWindow(t *testing.T) {
	const size, callers = 2, 5
	for name, tc := range map[string]struct {
		options []Option
		refusal api.Code
		sent    int
	}{
		"in progress": {options: []Option{NoWait()}, sent: size},
		"queued":      {sent: callers},
		"overloaded":  {options: []Option{NoWait()}, refusal: api.CodeOverloaded, sent: callers},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
				first := mustLock(t, c, "first")
				first.state.s.window = make(window, size)
				ctx, cancel := context.WithCancel(t.Context())
				f.react(func(r *request) reaction {
					switch {
					case !r.is("/v1/keys/acquire"):
						return reaction{}
					case tc.refusal != "":
						return reaction{problem: tc.refusal}
					}
					return reaction{hang: make(chan struct{})}
				})
				var calls sync.WaitGroup
				for i := range callers {
					calls.Go(func() { _, _ = c.AcquireKey(ctx, fmt.Sprint(i), tc.options...) })
				}
				synctest.Wait()
				if sent := len(f.seen("/v1/keys/acquire")); sent != tc.sent {
					t.Errorf("%d acquires were sent, want %d", sent, tc.sent)
				}
				cancel()
				calls.Wait()
				mustRelease(t, first)
			})
		})
	}
}
