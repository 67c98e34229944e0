package client

import (
	"cmp"
	"context"
	"net"
	"os"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"lockd/api"
	"lockd/test/testenv"
)

// keepaliveTimes returns when the nodes have received keepalives, from the first on.
func (f *fake) keepaliveTimes() (times []time.Duration) {
	all := f.seen(keepalivePath)
	for _, r := range all {
		times = append(times, r.at.Sub(all[0].at))
	}
	return times
}

func TestAKeepaliveAddsConnectionsAtDoublingIntervalsThatTheLeaseBounds(t *testing.T) {
	const ms = time.Millisecond
	for ttl, want := range map[time.Duration][]time.Duration{
		testTTL: {0, 2500 * ms, 5500 * ms, 7000 * ms, 7750 * ms, 8250 * ms},
		time.Minute: {
			0, 2500 * ms, 7000 * ms, 16000 * ms, 25000 * ms, 34000 * ms, 43000 * ms, 48000 * ms, 50500 * ms, 52500 * ms,
		},
	} {
		testenv.Bubble(t, func(t *testing.T) {
			f := newFake(t)
			c, _ := f.clientWithDelays(ttl, nil)
			defer f.stop(c)
			mustLock(t, c, "a")
			f.react(neverAnswer)
			time.Sleep(ttl)
			if got := f.keepaliveTimes(); !slices.Equal(got, want) {
				t.Errorf("TTL %v: keepalives after %v, want %v", ttl, got, want)
			}
			f.react(nil)
		})
	}
}

func TestTheFirstConnectionOfAKeepaliveWinsHoweverSlowItIs(t *testing.T) {
	withDefaultTTL(t, func(t *testing.T, f *fake, _ *Client, g *Guard) {
		const delay = 40 * time.Second
		first := make(chan struct{})
		time.AfterFunc(5*time.Second+delay, func() { close(first) })
		f.react(func(r *request) reaction {
			if r.node == 0 {
				return reaction{hang: first}
			}
			return neverAnswer(r)
		})
		time.Sleep(delay + 6*time.Second)
		before := len(f.keepaliveNodes())
		time.Sleep(time.Minute)
		if later := slices.Compact(f.keepaliveNodes()[before:]); g.Err() != nil || !slices.Equal(later, []int{0}) {
			t.Errorf("the later keepalives went to %v, and the guard has the error %v", later, g.Err())
		}
		f.react(nil)
	})
}

func TestAKeepaliveWaitsForAShortElectionOnItsConnection(t *testing.T) {
	withDefaultTTL(t, func(t *testing.T, f *fake, _ *Client, g *Guard) {
		elected := time.Now().Add(5900 * time.Millisecond) // the node asks for a pause of 1 s
		f.react(func(r *request) (re reaction) {
			if r.at.Before(elected) {
				re.problem = api.CodeNoLeader
			}
			return re
		})
		time.Sleep(20 * time.Second)
		if got := slices.Compact(f.keepaliveNodes()); g.Err() != nil || !slices.Equal(got, []int{0}) {
			t.Errorf("the keepalives went to %v, and the guard has the error %v", got, g.Err())
		}
	})
}

func TestAKeepaliveLeavesANodeThatIsCutOff(t *testing.T) {
	inBubble(t, func(t *testing.T, f *fake, c *Client, _ *bubbleClock) {
		g := mustLock(t, c, "a")
		f.react(func(r *request) (re reaction) {
			if r.node == 0 {
				re.problem = api.CodeNoLeader
			}
			return re
		})
		if least := leastLease(g); least < usualLease-firstTimeout {
			t.Errorf("the lease fell to %v", least)
		}
	})
}

func TestAHolderWaitsLongerForAHandshakeThanForAConnection(t *testing.T) {
	for _, row := range []struct {
		name string
		dial time.Duration // at the second node, which hangs
		want time.Duration // when the third node gets the keepalive
	}{
		{"hung", 0, handshakeTime},
		{"off", time.Hour, dialTime},
	} {
		testenv.Bubble(t, func(t *testing.T) {
			f := newFake(t)
			c, _ := f.clientWithDelays(time.Minute, map[string]time.Duration{"n2:80": row.dial})
			defer f.stop(c)
			mustLock(t, c, "a")
			f.react(func(r *request) reaction {
				if r.node == 1 {
					return neverAnswer(r)
				}
				return reaction{}
			})
			f.crash()
			due := time.Now().Add(5 * time.Second)
			time.Sleep(15 * time.Second)
			after := f.seen(keepalivePath)[slices.Index(f.keepaliveNodes(), 2)].at.Sub(due)
			if after != row.want {
				t.Errorf("%s: the third node got the keepalive after %v", row.name, after)
			}
		})
	}
}

func TestAKeepaliveHasTwoDialsAtMost(t *testing.T) {
	testenv.Bubble(t, func(t *testing.T) {
		f := newFake(t)
		dialing, isDown := make(chan struct{}, 100), make(chan struct{})
		c := f.client(newBubbleClock().Now, func(cfg *Config) {
			cfg.TTL = time.Minute
			cfg.DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
				select {
				case <-isDown:
					dialing <- struct{}{}
					defer func() { <-dialing }()
					return nil, sleep(ctx, time.Hour)
				default:
					return f.dial(ctx, network, addr)
				}
			}
		})
		defer f.close()
		mustLock(t, c, "a")
		close(isDown)
		f.react(neverAnswer)
		if time.Sleep(45 * time.Second); len(dialing) != 2 {
			t.Errorf("%d dials are under way", len(dialing))
		}
		_ = c.Close(t.Context()) // no node responds
	})
}

func TestANodeThatHangsDoesNotHideTheReturnOfTheOthers(t *testing.T) {
	for outage := 20 * time.Second; outage < 40*time.Second; outage += 1700 * time.Millisecond {
		withDefaultTTL(t, func(t *testing.T, f *fake, _ *Client, g *Guard) {
			mended := time.Now().Add(outage)
			f.react(func(r *request) reaction {
				if r.node == 0 {
					return neverAnswer(r)
				}
				return reaction{cutBefore: r.at.Before(mended)}
			})
			if time.Sleep(outage + time.Second); g.Left() < 55*time.Second {
				t.Errorf("a second after an outage of %v, %v are left", outage, g.Left())
			}
		})
	}
}

// A fleet has little time after such an outage, and the handshakes of all its clients make the nodes slow.
func TestLostPacketsCostAHolderOneHandshake(t *testing.T) {
	for outage := 30 * time.Second; outage < 40*time.Second; outage += 700 * time.Millisecond {
		testenv.Bubble(t, func(t *testing.T) {
			f := newFake(t)
			from := time.Now().Add(time.Second)
			mended := from.Add(outage)
			var made atomic.Int32
			c := f.client(newBubbleClock().Now, func(cfg *Config) {
				cfg.TTL = time.Minute
				cfg.DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
					if now := time.Now(); now.After(from) && now.Before(mended) {
						return nil, cmp.Or(sleep(ctx, 5*time.Second), os.ErrDeadlineExceeded)
					}
					made.Add(1)
					return f.dial(ctx, network, addr)
				}
			})
			defer f.stop(c)
			g := mustLock(t, c, "a")
			made.Store(0)
			f.react(func(r *request) reaction {
				if r.at.Before(mended) {
					return neverAnswer(r)
				}
				slow := make(chan struct{})
				time.AfterFunc(2*time.Second, func() { close(slow) })
				return reaction{hang: slow}
			})
			if time.Sleep(time.Minute); g.Err() != nil || made.Load() != 1 {
				t.Errorf("after an outage of %v: %d connections, and the error %v", outage, made.Load(), g.Err())
			}
			f.react(nil)
		})
	}
}
