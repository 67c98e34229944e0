package client

import (
	"errors"
	"strings"
	"testing"
	"time"
)

func TestWrongValuesAreRefusedByNameBeforeAnythingIsSent(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
		refused := func(name string) func(*Guard, error) {
			return func(_ *Guard, err error) {
				t.Helper()
				isRefusal := errors.Is(err, ErrInvalidRequest) && errors.As(err, new(*Error))
				if !isRefusal || !strings.Contains(err.Error(), name) {
					t.Errorf("%s: %v", name, err)
				}
			}
		}
		for name, options := range map[string][]Option{
			"limit":    {Limit(0), Limit(maxLimit + 1)},
			"wait":     {Wait(-1), Wait(maxWait + 1)},
			"min hold": {MinHold(-1), MinHold(maxMinHold + 1)},
			"ttl":      {TTL(-time.Second), TTL(0), TTL(minTTL - 1), TTL(maxTTL + 1)},
		} {
			for _, option := range options {
				refused(name)(c.AcquireKey(t.Context(), "k", option))
			}
		}
		refused("limit")(c.Lock(t.Context(), "a", Limit(maxLimit+1)))
		refused("any is 0")(c.Lock(t.Context(), "a", Any(0)))
		refused("from 1 to 2")(c.LockAll(t.Context(), []Ref{{Ref: "a"}, {Ref: "/a"}, {Ref: "b"}}, Any(3)))
		refused("LockAll")(c.AcquireKey(t.Context(), "k", Any(1)))
		refused("no names")(c.LockAll(t.Context(), nil))
		refused("name")(c.Lock(t.Context(), ""))
		refused("name")(c.AcquireKey(t.Context(), ""))
		c.config.LockDelay = maxLockDelay + 1
		refused("lock delay")(c.Lock(t.Context(), "a"))
		if n := len(f.seen("")); n != 0 {
			t.Errorf("%d requests were sent", n)
		}
	})
}
