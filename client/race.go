package client

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"lockd/api"
	"lockd/client/internal/wire"
	"lockd/internal/chans"
)

// A race gets one request through while nodes may be silent, or busy with the handshakes of a whole fleet. It gives up
// no connection for being slow. It starts another beside it, at doubling intervals that the time left bounds. The
// first response wins. clients/DESIGN.md has the reasons.
type race struct {
	c *Client
	// path is that of the request on whose behalf the race runs. mayWarn lets the race log that no node serves it.
	path    string
	mayWarn bool
	// send sends the request once, and calls sending just before it leaves. It is called concurrently.
	send func(ctx context.Context, line *wire.Line, sending func()) (*wire.Response, error)
	// judge returns the outcome of send, and records how the node did.
	judge func(at *node, response *wire.Response, err error) outcome
	// left returns how long the request is still of use. That shortens no wait below minWait, or the clients that are
	// about to fail would drag down the others.
	left    func() time.Duration
	minWait time.Duration
	// maxPause bounds the waits after which no new handshake begins.
	maxPause time.Duration
	// failed collects what was wrong with the nodes.
	failed *unansweredError

	// runners are the attempts that are under way, the oldest first. The next one is due when next fires, or when
	// pacer has failed.
	runners []*runner
	pacer   *runner
	next    *time.Timer
	// down says of each node whether its last runner has failed promptly. again fires when those nodes are due. It is
	// nil unless pacer has a connection to a node that is slow already.
	down  map[*node]bool
	again <-chan time.Time
	// asked are the nodes that have had their turn in this round.
	asked []*node
	// rounds counts the rounds that are over, dials the runners since the last connection, and handshakes the new
	// connections.
	rounds, dials, handshakes int
	// connected and finished have the news of the runners.
	connected chan connection
	finished  chan finish
}

// A runner sends the request over one connection, and again there if the node asks for that.
type runner struct {
	at      *node
	began   time.Time
	line    *wire.Line
	ctx     context.Context
	cancel  context.CancelFunc
	sending sync.WaitGroup
	// sent, on the client's clock, is when the request last left.
	sent        atomic.Int64
	isConnected bool
	// isAside says that it asks a node that has failed, without delaying the next runner.
	isAside bool
	// refusals counts how often the node could not serve. hasRefused says that it did so since the last runner began.
	refusals   int
	hasRefused bool
}

type connection struct {
	*runner
	isNew bool
}

type finish struct {
	*runner
	response *wire.Response
	err      error
}

// run begins at first, and returns the finish with a final outcome, and that outcome's error. If ctx is done, or no
// node will accept the request, it returns x.failed.
func (x *race) run(ctx context.Context, first *node) (finish, error) {
	x.connected, x.finished, x.next = make(chan connection), make(chan finish), time.NewTimer(x.maxPause)
	defer x.next.Stop()
	defer x.stop(func(*runner) bool { return true }, false)
	warnAt := time.Now().Add(warnAfter)
	for x.start(ctx, first); ; {
		select {
		case <-x.next.C:
			if x.mayWarn && time.Now().After(warnAt) {
				x.c.warnNoNode(x.path)
			}
			x.startNext(ctx)
		case <-x.again:
			x.askFailedNodes(ctx)
		case news := <-x.connected:
			x.noteConnection(news)
		case f := <-x.finished:
			if o := x.noteFinish(f); o.final {
				return f, o.err
			}
			if x.failed.cause = x.c.givenUp(ctx, x.failed.nodes); x.failed.cause != nil {
				return finish{}, x.failed
			}
		case <-ctx.Done():
			for _, r := range x.runners {
				x.failed.nodes.add(r.at, outcome{err: errNoAnswer})
			}
			x.failed.cause = ended(ctx)
			return finish{}, x.failed
		}
	}
}

// doubled returns first doubled that many times, but no more than that part of the time left.
func (x *race) doubled(first time.Duration, times int, parts time.Duration) time.Duration {
	return min(first<<min(times, 16), max(x.left()/parts, x.minWait))
}

// pause returns the wait before a step that costs the nodes next to nothing.
func (x *race) pause(first time.Duration, times int) time.Duration {
	return min(x.doubled(first, times, pauseParts), x.maxPause)
}

// start adds a runner, and makes it the pacer.
func (x *race) start(ctx context.Context, at *node) {
	dialing := 0
	x.stop(func(other *runner) bool { // the oldest dial may only be slow, and the new one replaces any other
		if !other.isConnected {
			dialing++
		}
		return !other.isConnected && dialing > 1
	}, false)
	x.asked, x.pacer, x.again = append(x.asked, at), x.addRunner(ctx, at), nil
	x.next.Reset(x.pause(dialTime, x.dials))
	x.dials++
}

// askFailedNodes keeps a node that hangs from hiding the return of the others.
func (x *race) askFailedNodes(ctx context.Context) {
	for at, isDown := range x.down {
		if isDown && !slices.ContainsFunc(x.runners, func(r *runner) bool { return r.at == at }) {
			x.addRunner(ctx, at).isAside = true
		}
	}
	x.again = time.After(x.pause(dialTime, 0))
}

func (x *race) addRunner(ctx context.Context, at *node) *runner {
	if len(x.runners) >= maxRunners {
		oldest := x.runners[0]
		x.stop(func(r *runner) bool { return r == oldest }, true)
	}
	r := &runner{at: at, began: time.Now()}
	r.ctx, r.cancel = context.WithCancel(ctx)
	var beside []*wire.Line
	for _, other := range x.runners {
		beside = append(beside, other.line)
	}
	r.line = x.c.wire.NewLine(at.route, beside, func(isNew bool) {
		chans.Send(r.ctx, x.connected, connection{r, isNew})
	})
	x.runners = append(x.runners, r)
	x.sendAfter(r, 0)
	return r
}

func (x *race) sendAfter(r *runner, pause time.Duration) {
	r.sending.Go(func() {
		if sleep(r.ctx, pause) == nil {
			response, err := x.send(r.ctx, r.line, func() { r.sent.Store(int64(x.c.now())) })
			if r.ctx.Err() == nil {
				chans.Send(r.ctx, x.finished, finish{r, response, err})
			}
		}
	})
}

// startNext gives the next node its turn. It skips those that keep responding, because another connection would get
// the same response.
func (x *race) startNext(ctx context.Context) {
	var responding []*node
	for _, r := range x.runners {
		if r.hasRefused {
			responding, r.hasRefused = append(responding, r.at), false
		}
	}
	if x.pacer != nil {
		x.c.nodes.failed(x.pacer.at, 0)
	}
	at := x.c.nodes.pickOpen(slices.Concat(x.asked, responding))
	if at == nil {
		x.asked = nil
		at = x.c.nodes.pickOpen(responding)
	}
	if at == nil {
		x.pacer = nil
		x.next.Reset(x.doubled(handshakeTime, 0, handshakeParts))
		return
	}
	x.start(ctx, at)
}

// noteConnection gives a runner with a connection its time. The others stop dialing, so that the end of an outage
// costs one handshake.
func (x *race) noteConnection(news connection) {
	if news.isConnected = true; news.ctx.Err() != nil || news.isAside {
		return
	}
	x.pacer, x.dials = news.runner, 0
	x.stop(func(r *runner) bool { return !r.isConnected }, false)
	if slices.ContainsFunc(x.runners, func(r *runner) bool { return r.at == news.at && r != news.runner }) {
		x.again = time.After(x.pause(dialTime, 0))
	}
	if !news.isNew {
		x.next.Reset(x.doubled(firstTimeout, 0, handshakeParts))
		return
	}
	x.next.Reset(min(x.doubled(handshakeTime, x.handshakes, handshakeParts), maxHandshakeTime))
	x.handshakes++
}

// noteFinish returns the outcome of f. Unless that is final, it lets the runner ask again, or replaces it.
func (x *race) noteFinish(f finish) outcome {
	if f.ctx.Err() != nil {
		return outcome{}
	}
	if f.err == nil && isSuccess(f.response) {
		older := slices.Clone(x.runners[:slices.Index(x.runners, f.runner)])
		for _, r := range older {
			x.c.nodes.failed(r.at, 0)
		}
		x.stop(func(r *runner) bool { return slices.Contains(older, r) }, true)
	}
	o := x.judge(f.at, f.response, f.err)
	if o.final {
		return o
	}
	x.failed.nodes.add(f.at, o)
	if e, ok := errors.AsType[*Error](o.err); o.overloaded || ok && e.Problem.Code == api.CodeNoLeader {
		x.sendAfter(f.runner, x.pause(max(backoff(f.refusals+1), jitter(o.retryAfter)), 0))
		f.refusals, f.hasRefused = f.refusals+1, true
		return o
	}
	x.stop(func(r *runner) bool { return r == f.runner }, false)
	if x.down == nil {
		x.down = make(map[*node]bool)
	}
	x.down[f.at] = !o.permanent && time.Since(f.began) < firstTimeout
	if f.isAside || x.pacer != nil && x.pacer != f.runner {
		return o
	}
	x.pacer, x.dials = nil, max(0, x.dials-1)
	if len(x.asked) < x.c.nodes.count() {
		x.next.Reset(0)
		return o
	}
	x.next.Reset(x.pause(jitter(minBackoff), x.rounds))
	x.rounds++
	return o
}

// stop ends the runners for which which returns true, and waits for them.
func (x *race) stop(which func(*runner) bool, areOvertaken bool) {
	x.runners = slices.DeleteFunc(x.runners, func(r *runner) bool {
		if !which(r) {
			return false
		}
		r.cancel()
		r.sending.Wait()
		r.line.Close(areOvertaken)
		return true
	})
}
