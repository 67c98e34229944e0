package cluster

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"lockd/fsm/access"
	"lockd/gate"
)

// wireTap records the requests of all nodes, each with its first response.
type wireTap struct {
	mu    sync.Mutex
	calls map[byte][]string
}

type tappedLink struct {
	Link
	tap *wireTap
}

func (l tappedLink) Send(to string, kind byte, request []byte, answer func([]byte, bool, error)) (func(), error) {
	sent := fmt.Sprintf("%x", request)
	return l.Link.Send(to, kind, request, func(response []byte, last bool, err error) {
		l.tap.mu.Lock()
		l.tap.calls[kind] = append(l.tap.calls[kind], fmt.Sprintf("%s > %x", sent, response))
		l.tap.mu.Unlock()
		answer(response, last, err)
	})
}

// Nodes of different releases exchange these bytes during an upgrade.
func TestTheBytesOfRequestsToTheLeaderStay(t *testing.T) {
	tap, memory := &wireTap{calls: make(map[byte][]string)}, make(chan struct{})
	tune := func(c *Config) {
		c.Link = tappedLink{c.Link, tap}
		c.Memory = func() Memory {
			select {
			case <-memory:
				return MemoryFull
			default:
				return MemoryEnough
			}
		}
	}
	inClusterOf(t, 1, tune, func(t *testing.T, c *testCluster) {
		began := time.Now().Truncate(time.Hour)
		// With one founder, the terms and the indexes are the same in each run.
		leader, ctx := c.leader(), t.Context()
		c.tune = func(config *Config) {
			tune(config)
			config.JoinNonce, config.KnownMembers = 7, func() []string { return []string{n1} }
		}
		follower := c.start(n2)
		time.Sleep(time.Until(began.Add(10 * time.Second))) // a hold contains the time of its grant
		session := openSession(t, leader, time.Minute)
		do(t, leader, acquire("run-1", "k"), gate.Acquired)
		time.Sleep(time.Second)

		holder(t, follower, "k")
		do(t, follower, acquire("run-2", "k"), gate.Occupied)
		_, err := follower.Keepalive(ctx, gate.Caller{}, []gate.SessionID{session, {Number: 300, Nonce: 2}})
		must(t, err)
		wantError(t, follower.TransferLeadership(ctx, n2), ErrTransferFailed)
		close(memory) // a node looks at its memory again after the next entry
		changeUsers(t, follower, &access.AddUser{Name: "ci", Token: access.Hash{1}})
		time.Sleep(time.Second)

		tap.mu.Lock()
		defer tap.mu.Unlock()
		for kind, want := range map[byte]string{
			// a read
			2: "6b > 000972756e2d31",
			// a keepalive
			3: "01070000ac02020000 > 0001070180b09dc2df0180b09dc2df0100ac02020000",
			// a transfer that fails
			5: "6e322d3030303030303032 > 046c65616465727368697020776173206e6f74207472616e736665727265643a" +
				"206e3220686173206e6f20766f7465",
			// a refusal
			6: "038201100a0572756e2d3212070a05080112016b > 0009030803120572756e2d323a220a05080112016b12190a05" +
				"080112016b220572756e2d3130013890a6bfd6c61b50015801",
			// a shortage of memory
			8: "026e322d3030303030303032 > 00",
			// a join
			9: "03120f0a0b6e322d30303030303030321007 > 0003080112176e322d30303030303030322069732061206d656d626572",
			// a new user
			11: "030a060a04726f6f7412260a02636912200100000000000000000000000000000000000000000000000000000000000000" +
				" > 00030801120c636920697320612075736572",
		} {
			if !slices.Contains(tap.calls[kind], want) {
				t.Errorf("kind %d: got %q, want %q", kind, slices.Compact(tap.calls[kind]), want)
			}
		}
	})
}
