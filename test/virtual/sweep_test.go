package virtual

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// The sweep shows what the Go client's rules for new connections achieve. Each holder loses its connections, then
// has an outage, and then finds nodes whose handshakes are slow. Run it with -v before and after changing a rule.

// How an outage treats a dial.
const (
	dialRefused = "refused"
	// dialLost repeats the dial after 1, 3, 7 and 15 s, as TCP does.
	dialLost = "lost"
	// dialSwallowed makes a connection that stays silent, as a proxy may.
	dialSwallowed = "swallowed"
)

var (
	sweptOutagesMS    = [...]int{0, 2000, 4000, 6000, 8000}
	sweptHandshakesMS = [...]int{0, 600, 1200, 2400, 3600, 4800}
)

const holdersPerPoint = 11

// sweepFigures has a sum over all outages for each of the handshakes.
type sweepFigures [len(sweptHandshakesMS)]int

type sweepRow struct {
	client, dials     string
	lost, connections sweepFigures
}

// sweepRows has the highest figures of 25 runs, or less. Each figure covers 55 holders.
var sweepRows = []sweepRow{
	{"program", dialRefused, sweepFigures{0, 1, 2, 5, 14, 24}, sweepFigures{55, 57, 61, 85, 114, 163}},
	{"program", dialLost, sweepFigures{0, 1, 2, 6, 12, 21}, sweepFigures{55, 57, 60, 82, 134, 186}},
	{"program", dialSwallowed, sweepFigures{0, 2, 6, 21, 21, 21}, sweepFigures{55, 57, 61, 95, 144, 178}},
	{"job", dialRefused, sweepFigures{0, 0, 1, 11, 22, 27}, sweepFigures{55, 56, 71, 91, 129, 166}},
	{"job", dialLost, sweepFigures{0, 0, 0, 11, 20, 22}, sweepFigures{60, 60, 74, 95, 150, 168}},
	{"job", dialSwallowed, sweepFigures{0, 1, 11, 11, 32, 33}, sweepFigures{55, 58, 66, 96, 162, 162}},
}

// The client chooses its nodes and its pauses at random, so a run may exceed sweepRows by this much.
const spareLosses, spareConnections = 4, 30

// A sweepPoint is the link of the holders that share an outage and a handshake.
type sweepPoint struct {
	*network
	dials       string
	from, until time.Time
	handshake   time.Duration
	// made counts the connections that reach a node after the outage.
	made atomic.Int64
}

func (p *sweepPoint) isDown() bool { return !time.Now().Before(p.from) && time.Now().Before(p.until) }

func (p *sweepPoint) connect(ctx context.Context, network, addr string) (net.Conn, error) {
	if p.dials == dialRefused && p.isDown() {
		return nil, errRefused
	}
	for pause := time.Second; p.dials == dialLost && p.isDown(); pause *= 2 {
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	conn, err := p.dial(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	if time.Now().Before(p.until) {
		return doomedConn{conn, p}, nil
	}
	p.made.Add(1)
	return slowConn{conn, time.Now().Add(p.handshake)}, nil
}

// A doomedConn fails for good when the outage begins.
type doomedConn struct {
	net.Conn
	point *sweepPoint
}

func (c doomedConn) Write(b []byte) (int, error) {
	switch {
	case time.Now().Before(c.point.from):
		return c.Conn.Write(b)
	case c.point.dials == dialRefused:
		_ = c.Close() // it may be closed already
		return 0, errRefused
	}
	return len(b), nil
}

// A slowConn passes nothing on before its handshake is over.
type slowConn struct {
	net.Conn
	readyAt time.Time
}

func (c slowConn) Write(b []byte) (int, error) {
	time.Sleep(time.Until(c.readyAt))
	return c.Conn.Write(b)
}

// sweepPoint returns how many holders lose their locks, and how many connections they make.
func (w *world) sweepPoint(row sweepRow, outage, handshake time.Duration) (lost, connections int) {
	from := time.Now().Add(defaultTTL/3 + time.Second)
	p := &sweepPoint{network: w.network, dials: row.dials, from: from, until: from.Add(outage), handshake: handshake}
	start := map[string]func(time.Duration, dialer) *job{"program": w.startProgram, "job": w.startJob}[row.client]
	var holders []*job
	for i := range time.Duration(holdersPerPoint) {
		w.sleep(time.Until(from.Add(-time.Second - defaultTTL/3 + i*defaultTTL/3/holdersPerPoint)))
		holders = append(holders, start(defaultTTL, p.connect))
	}
	w.sleep(time.Until(from.Add(defaultTTL)))
	connections = int(p.made.Load())
	return countStopped(holders), connections
}

func (w *world) sweep(want sweepRow) sweepRow {
	got := sweepRow{client: want.client, dials: want.dials}
	var mu sync.Mutex
	var points sync.WaitGroup
	for i, handshakeMS := range sweptHandshakesMS {
		for _, outageMS := range sweptOutagesMS {
			points.Go(func() {
				const ms = time.Millisecond
				lost, connections := w.sweepPoint(want, time.Duration(outageMS)*ms, time.Duration(handshakeMS)*ms)
				mu.Lock()
				defer mu.Unlock()
				got.lost[i] += lost
				got.connections[i] += connections
			})
		}
	}
	points.Wait()
	return got
}

func TestHoldersOutlastOutagesAndSlowHandshakes(t *testing.T) {
	for _, want := range sweepRows {
		inWorld(t, untuned, func(w *world) {
			w.awaitVoters()
			got := w.sweep(want)
			t.Logf("%+v", got)
			for i, ms := range sweptHandshakesMS {
				if got.lost[i] > want.lost[i]+spareLosses || got.connections[i] > want.connections[i]+spareConnections {
					t.Errorf("%ss, %s dials, handshakes of %d ms: %d locks lost and %d connections, want %d and %d",
						want.client, want.dials, ms, got.lost[i], got.connections[i], want.lost[i], want.connections[i])
				}
			}
		})
	}
}
