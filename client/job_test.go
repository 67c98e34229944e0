package client

import (
	"context"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"lockd/internal/joblease"
	"lockd/test/testenv"
)

// jobOutage is what docs/GUARANTEES.md promises that a job with a TTL of 15 s survives.
const jobOutage = 8 * time.Second

// connectionsOfAJob returns how many connections a job makes because of an outage that begins after offset. No request
// of that time is ever answered. With losesDials, a dial hangs until TCP repeats it after the outage.
func connectionsOfAJob(t *testing.T, offset time.Duration, losesDials bool) int {
	f := newFake(t)
	from := time.Now().Add(offset)
	isDown := func() bool { return time.Now().After(from) && time.Since(from) < jobOutage }
	var made atomic.Int64
	c := f.client(newBubbleClock().Now, func(cfg *Config) {
		cfg.Margin = joblease.Margin(testTTL, joblease.DefaultKillAfter(testTTL))
		cfg.DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
			for losesDials && isDown() {
				if err := sleep(ctx, time.Second); err != nil {
					return nil, err
				}
			}
			made.Add(1)
			return f.dial(ctx, network, addr)
		}
	})
	defer f.stop(c)
	f.react(func(r *request) reaction {
		if isDown() {
			return neverAnswer(r)
		}
		return reaction{}
	})
	g, err := c.Lock(joblease.Mark(t.Context()), "a")
	if err != nil {
		t.Fatal(err)
	}
	made.Store(0)
	time.Sleep(offset + testTTL)
	if g.Err() != nil {
		t.Errorf("outage after %v, lost dials %t: %v", offset, losesDials, g.Err())
	}
	return int(made.Load())
}

func TestAJobSurvivesAnOutageWithFewConnections(t *testing.T) {
	for _, losesDials := range []bool{true, false} {
		for offset := time.Second; offset < 2*time.Second; offset += 90 * time.Millisecond {
			testenv.Bubble(t, func(t *testing.T) {
				if made := connectionsOfAJob(t, offset, losesDials); made > 10 {
					t.Errorf("outage after %v, lost dials %t: %d connections", offset, losesDials, made)
				}
			})
		}
	}
}

// delayAfterOutage returns how long after an outage the first keepalive of a job arrives. blockDial says what
// happens to a dial during the outage.
func delayAfterOutage(t *testing.T, outage time.Duration, blockDial func(context.Context) error) time.Duration {
	f := newFake(t)
	var isDown atomic.Bool
	c := f.client(newBubbleClock().Now, func(cfg *Config) {
		cfg.DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
			if isDown.Load() {
				return nil, blockDial(ctx)
			}
			return f.dial(ctx, network, addr)
		}
	})
	defer f.stop(c)
	f.react(func(*request) reaction { return reaction{cutBefore: isDown.Load()} })
	if _, err := c.Lock(joblease.Mark(t.Context()), "a"); err != nil {
		t.Fatal(err)
	}
	isDown.Store(true)
	time.Sleep(outage)
	isDown.Store(false)
	before, mended := len(f.seen(keepalivePath)), time.Now()
	time.Sleep(testTTL)
	return f.seen(keepalivePath)[before].at.Sub(mended)
}

// After the promised outage, a job has about a second left.
func TestAJobRenewsWithinASecondAfterAnOutage(t *testing.T) {
	for name, blockDial := range map[string]func(context.Context) error{
		"refused": func(context.Context) error { return syscall.ECONNREFUSED },
		"lost":    func(ctx context.Context) error { return sleep(ctx, time.Hour) },
	} {
		for outage := 2010 * time.Millisecond; outage < jobOutage; outage += 230 * time.Millisecond {
			testenv.Bubble(t, func(t *testing.T) {
				if delay := delayAfterOutage(t, outage, blockDial); delay >= time.Second {
					t.Errorf("dials were %s for %v, and the keepalive came %v later", name, outage, delay)
				}
			})
		}
	}
}
