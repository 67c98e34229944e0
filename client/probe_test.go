package client

import (
	"slices"
	"testing"
	"time"

	"lockd/api"
)

// keepaliveNodes returns the nodes that have received a keepalive, in order.
func (f *fake) keepaliveNodes() (nodes []int) {
	for _, r := range f.seen(keepalivePath) {
		nodes = append(nodes, r.node)
	}
	return nodes
}

func TestAKeepaliveDoesNotTakeTurnsBetweenTwoNodesThatHang(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
		g := mustLock(t, c, "a")
		f.react(func(r *request) (re reaction) {
			if r.node != 2 && r.is(keepalivePath) {
				re.hang = make(chan struct{})
			}
			return re
		})
		time.Sleep(DefaultTTL - time.Second)
		if got := f.keepaliveNodes(); g.Err() != nil || !slices.Equal(got, []int{0, 1, 2}) {
			t.Errorf("the keepalive went to %v, and the guard has the error %v", got, g.Err())
		}
		f.react(nil)
	})
}

func TestAfterAnElectionAKeepaliveSkipsANodeThatStillKnowsNoLeader(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
		g := mustLock(t, c, "a")
		elected := time.Now().Add(DefaultTTL/3 + firstTimeout + time.Second)
		f.react(func(r *request) (re reaction) {
			if r.node != 1 && r.at.After(elected) {
				return re
			}
			if r.is(keepalivePath) {
				re.hang = make(chan struct{})
			}
			re.header = map[string]string{api.HeaderLeader: ""}
			return re
		})
		time.Sleep(DefaultTTL - time.Second)
		if got := f.keepaliveNodes(); g.Err() != nil || slices.Contains(got, 1) {
			t.Errorf("the keepalive went to %v, and the guard has the error %v", got, g.Err())
		}
		f.react(nil)
	})
}
