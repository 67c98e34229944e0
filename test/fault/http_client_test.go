package fault

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"time"

	"lockd/api"
	"lockd/test/history"
	"lockd/test/real"
)

// An httpClient is one client that uses the HTTP API without the SDK.
type httpClient struct {
	name     string
	nodes    []string
	home     int
	caller   *caller
	recorder *history.Recorder
	random   *rand.Rand
	// numbered clients give their commands a seq and repeat them until they get an
	// answer. The others give up a command that may have been applied.
	numbered bool

	session *session
	runs    int
	keepers sync.WaitGroup
}

// A session is open and kept alive until left is called.
type session struct {
	id  string
	seq uint64
	// delay is its lock delay.
	delay time.Duration
	left  context.CancelFunc
}

func newHTTPClient(name string, nodes []string, home int, recorder *history.Recorder) *httpClient {
	return &httpClient{
		name: name, nodes: nodes, home: home % len(nodes), caller: newCaller(), recorder: recorder,
		random: rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())), numbered: home%2 == 0,
	}
}

// run calls operate, with an open session, until ctx is done. Then it releases what it holds.
func (c *httpClient) run(ctx context.Context, operate func(context.Context)) {
	defer c.caller.http.CloseIdleConnections()
	defer c.keepers.Wait()
	for ctx.Err() == nil {
		if c.session == nil && !c.open(ctx) {
			real.Pause(ctx, c.randomTime(10*maxThink))
			continue
		}
		operate(ctx)
		real.Pause(ctx, c.randomTime(maxThink))
	}
	if c.session != nil {
		c.close()
	}
}

// operate issues a random operation.
func (c *httpClient) operate(ctx context.Context) {
	switch chance := c.random.IntN(100); {
	case chance < 52:
		c.cycle(ctx)
	case chance < 62:
		c.acquireWithTTL(ctx)
	case chance < 82:
		c.read(c.pick()[0].Name)
	case chance < 90:
		c.releaseOthersHold()
	case chance < 96:
		c.breakAnyHold()
	default:
		c.close()
	}
}

// deploy acquires a key of its own kind, mostly with latest and min_hold, and releases it. No client
// breaks that key. The deployers tell each other through superseded that a request was superseded. Some
// holds last until then, because on a slow machine three requests seldom meet within a window.
func (c *httpClient) deploy(ctx context.Context, superseded chan struct{}) {
	name := history.Key("key-deploy")
	c.runs++
	op := c.op(history.Acquire, []history.Want{{Name: name}})
	op.Run, op.Delay, op.Latest = fmt.Sprintf("%s-%d", c.name, c.runs), c.session.delay, c.random.IntN(5) > 0
	if c.random.IntN(5) > 0 {
		op.MinHold = deployWindow
	}
	outcome := c.command(&op, true, func(once api.Once) (string, any) { return acquireBody(&op, waitTime, once) })
	c.finish(op, outcome)
	if outcome == history.Superseded {
		select {
		case superseded <- struct{}{}:
		default:
		}
	}
	if outcome == history.OK && c.runs%3 == 1 {
		select {
		case <-superseded:
		case <-time.After(deployHold):
		case <-ctx.Done():
		}
	}
	if outcome == history.OK {
		give := c.op(history.Release, op.Wants)
		give.Run = op.Run
		outcome = c.command(&give, false, func(once api.Once) (string, any) { return releaseBody(&give, once) })
		if c.finish(give, outcome); outcome == history.None {
			outcome = history.Unknown // it is still held
		}
		c.read(name)
	}
	c.endIfUncertain(outcome)
	real.Pause(ctx, c.randomTime(deployThink))
}

func (c *httpClient) randomTime(d time.Duration) time.Duration {
	return time.Duration(c.random.Int64N(int64(d)))
}

// node returns the node for the next attempt: another one if the last attempt failed.
func (c *httpClient) node(failed bool) string {
	if failed {
		c.home = c.random.IntN(len(c.nodes))
	}
	return c.nodes[c.home]
}

// pick chooses the names of an acquire.
func (c *httpClient) pick() []history.Want {
	switch chance := c.random.IntN(100); {
	case chance < 35:
		return []history.Want{{Name: history.Key(fmt.Sprintf("key-%d", c.random.IntN(plainKeys)))}}
	case chance < 50:
		return []history.Want{{Name: history.Key(fmt.Sprintf("slots-%d", c.random.IntN(slotKeys)))}}
	}
	root := fmt.Sprintf("family-%d", c.random.IntN(families))
	switch chance := c.random.IntN(100); {
	case chance < 15:
		return []history.Want{{Name: history.Ref(root), Tree: true, Shared: chance < 5}}
	case chance < 35:
		return []history.Want{{Name: history.Ref(root + "/a")}, {Name: history.Ref(root + "/b"), Shared: chance < 25}}
	case chance < 65:
		return []history.Want{{Name: history.Ref(root + "/a"), Shared: true}}
	}
	return []history.Want{{Name: history.Ref(root + "/b")}}
}

func limitOf(name history.Name) int {
	if name.IsKey() && len(name.Text()) > 5 && name.Text()[:5] == "slots" {
		return slots
	}
	return 0
}

// op begins the record of an operation.
func (c *httpClient) op(kind history.Kind, wants []history.Want) history.Op {
	op := history.Op{Client: c.name, Kind: kind, Start: history.Now(), Wants: wants}
	if c.session != nil {
		op.Session = c.session.id
	}
	return op
}

// finish records the operation with its outcome.
func (c *httpClient) finish(op history.Op, outcome history.Outcome) {
	op.Outcome, op.End = outcome, history.Now()
	if outcome == history.Unknown {
		op.End, op.Exact, op.Index = history.Never, false, 0
	}
	c.recorder.Add(op)
}

// once makes a single attempt and records it.
func (c *httpClient) once(op history.Op, method, path string, body any) (answer, history.Outcome) {
	a := c.caller.send(context.Background(), answerTime, method, c.node(false), path, body)
	outcome := a.outcome()
	if a.Err != nil || outcome == history.None {
		c.node(true)
	}
	op.Node, op.Index, op.Exact = a.Node(), a.Index(), true
	if op.Kind == history.Read && outcome == history.OK {
		op.Holders = shownIn(a, op.Wants[0].Name)
	}
	if op.Kind == history.Open && outcome == history.OK {
		op.Session = decode[api.SessionOpened](a).ID
	}
	c.finish(op, outcome)
	return a, outcome
}

// open opens a session and begins to keep it alive.
func (c *httpClient) open(ctx context.Context) bool {
	op := c.op(history.Open, nil)
	op.TTL = sessionTTL
	delay := time.Duration(0)
	if c.random.IntN(2) == 0 {
		delay = lockDelay
	}
	a, outcome := c.once(op, http.MethodPost, "/v1/sessions",
		api.SessionOpen{TTL: api.Duration(sessionTTL), LockDelay: api.Duration(delay)})
	if outcome != history.OK {
		return false
	}
	alive, left := context.WithCancel(ctx)
	c.session = &session{id: decode[api.SessionOpened](a).ID, delay: delay, left: left}
	id := c.session.id
	keeper := newHTTPClient(c.name+"k", c.nodes, c.home, c.recorder)
	c.keepers.Go(func() {
		defer keeper.caller.http.CloseIdleConnections()
		defer left()
		for alive.Err() == nil {
			op := keeper.op(history.Keepalive, nil)
			op.Session = id
			if _, outcome := keeper.once(op, http.MethodPost, "/v1/sessions/"+id+"/keepalive", nil); outcome == history.Gone {
				return
			}
			real.Pause(alive, keepEvery)
		}
	})
	return true
}

// abandon leaves the session to expire.
func (c *httpClient) abandon() {
	c.session.left()
	c.session = nil
}

// close ends the session at the server.
func (c *httpClient) close() {
	op := c.op(history.Close, nil)
	c.abandon()
	c.once(op, http.MethodDelete, "/v1/sessions/"+op.Session, nil)
}

// read returns the holders of the name, or nothing if there was no answer.
func (c *httpClient) read(name history.Name) []history.Holder {
	op := c.op(history.Read, []history.Want{{Name: name}})
	op.Session = ""
	a, outcome := c.once(op, http.MethodGet, readPath(name), nil)
	if outcome != history.OK {
		return nil
	}
	return shownIn(a, name)
}

// releaseOthersHold tries to release a hold of another client.
func (c *httpClient) releaseOthersHold() {
	op := c.op(history.Release, []history.Want{{Name: history.Key(fmt.Sprintf("key-%d", c.random.IntN(plainKeys)))}})
	op.Run, op.Session = c.name+"-nobody", ""
	c.once(op, http.MethodPost, "/v1/keys/release", api.KeyRelease{Key: op.Wants[0].Name.Text(), RunID: op.Run})
}

// cycle is cycleWith for random names.
func (c *httpClient) cycle(ctx context.Context) {
	op := c.op(history.Acquire, c.pick())
	op.Limit = limitOf(op.Wants[0].Name)
	c.cycleWith(ctx, op)
}

// cycleWith sends the acquire op, holds the locks for a moment and releases them. If an outcome
// stays unknown, it closes the session or lets it expire.
func (c *httpClient) cycleWith(ctx context.Context, op history.Op) {
	wait := time.Duration(0)
	if c.random.IntN(2) == 0 {
		wait = waitTime
	}
	c.runs++
	op.Run, op.Delay = fmt.Sprintf("%s-%d", c.name, c.runs), c.session.delay
	outcome := c.command(&op, wait > 0, func(once api.Once) (string, any) { return acquireBody(&op, wait, once) })
	c.finish(op, outcome)
	if outcome == history.OK {
		real.Pause(ctx, c.randomTime(maxHold))
		if c.random.IntN(3) == 0 {
			outcome = c.downgrade(ctx, op)
		}
	}
	if outcome == history.OK || outcome == history.NotHeld {
		run := op.Run
		op = c.op(history.Release, op.Wants)
		op.Run = run
		outcome = c.command(&op, false, func(once api.Once) (string, any) { return releaseBody(&op, once) })
		c.finish(op, outcome)
		if outcome == history.None {
			outcome = history.Unknown // it is still held
		}
	}
	if outcome == history.NotHeld && len(op.Wants) > 1 {
		c.close() // one hold was broken, so the release changed nothing
		return
	}
	c.endIfUncertain(outcome)
}

// endIfUncertain ends the session if the outcome of its last command is not known.
func (c *httpClient) endIfUncertain(outcome history.Outcome) {
	switch {
	case outcome == history.Gone, outcome == history.Unknown && c.random.IntN(2) == 0:
		c.abandon()
	case outcome == history.Unknown:
		c.close()
	}
}

// command sends one command and adds the answer to its record. It repeats a command with
// a seq until there is an answer.
func (c *httpClient) command(op *history.Op, waits bool, body func(api.Once) (path string, body any)) history.Outcome {
	var once api.Once
	if c.numbered || waits {
		c.session.seq++
		once = api.Once{Seq: c.session.seq, Acked: c.session.seq - 1}
	}
	path, sent := body(once)
	deadline := time.Now().Add(patience)
	mayBeIn, failed := false, false
	for {
		a := c.caller.send(context.Background(), pollTime+answerTime, http.MethodPost, c.node(failed), path, sent)
		outcome := a.outcome()
		queued := a.Err == nil && a.Status == http.StatusAccepted
		switch {
		case queued:
			mayBeIn = true
			op.Queued = append(op.Queued, history.Now())
		case outcome == history.Unknown:
			mayBeIn = true
		case outcome == history.Gone && mayBeIn:
			// An earlier attempt may have been applied before the session ended.
			c.recorder.Add(history.Op{
				Client: c.name, Node: a.Node(), Kind: history.Keepalive, Outcome: history.Gone,
				Session: op.Session, Start: op.Start, End: history.Now(), Note: "told to " + op.Run,
			})
			return history.Unknown
		case outcome != history.None:
			// A node may repeat a command with a seq by itself.
			op.Node, op.Index, op.Exact = a.Node(), a.Index(), once.Seq == 0
			addAnswer(op, a, outcome)
			return outcome
		}
		failed = !queued
		tired := failed && mayBeIn && c.random.IntN(8) == 0
		if !queued && (once.Seq == 0 || tired || time.Now().After(deadline)) {
			if mayBeIn {
				return history.Unknown
			}
			return history.None
		}
		if failed {
			real.Pause(context.Background(), c.randomTime(2*maxThink))
		}
	}
}

// weakerWant returns a want to which the given one can be downgraded.
func weakerWant(want history.Want, first bool) (history.Want, bool) {
	switch {
	case want.Name.IsKey() || want.Shared:
		return want, false
	case want.Tree && first:
		want.Tree = false
	default:
		want.Shared = true
	}
	return want, true
}

// downgrade downgrades one of the acquired holds, if possible, and keeps it for a moment.
// It returns the outcome of the downgrade, or OK if no hold can be downgraded.
func (c *httpClient) downgrade(ctx context.Context, acquired history.Op) history.Outcome {
	for _, want := range acquired.Wants {
		kept, less := weakerWant(want, c.random.IntN(2) == 0)
		if !less {
			continue
		}
		op := c.op(history.Downgrade, []history.Want{kept})
		op.Run = acquired.Run
		outcome := c.command(&op, false, func(once api.Once) (string, any) { return downgradeBody(&op, once) })
		c.finish(op, outcome)
		real.Pause(ctx, c.randomTime(maxHold))
		if outcome == history.None {
			return history.OK // nothing has changed
		}
		return outcome
	}
	return history.OK
}

// breakAnyHold reads some names until it finds a hold, and breaks that.
func (c *httpClient) breakAnyHold() {
	for range breakLooks {
		name := c.pick()[0].Name
		h, found := firstHold(c.read(name))
		if !found {
			continue
		}
		op := c.op(history.Break, []history.Want{{Name: name, Token: h.Token}})
		op.Run = h.Run
		outcome := c.command(&op, false, func(once api.Once) (string, any) { return breakBody(&op, once) })
		c.finish(op, outcome)
		if c.numbered {
			c.endIfUncertain(outcome)
		}
		return
	}
}

// firstHold returns the first holder that is a run, and not a lock delay.
func firstHold(shown []history.Holder) (history.Holder, bool) {
	i := slices.IndexFunc(shown, func(h history.Holder) bool { return h.Run != "" })
	if i < 0 {
		return history.Holder{}, false
	}
	return shown[i], true
}

// privateSessionName names the session that the server opens for an acquire with a TTL.
func privateSessionName(run string) string { return "private to " + run }

// privateSession returns the record that opens such a session.
func privateSession(acquire history.Op) history.Op {
	return history.Op{
		Client: acquire.Client, Kind: history.Open, Outcome: history.OK, Start: acquire.Start, End: acquire.End,
		Session: acquire.Session, Run: acquire.Run, TTL: acquire.TTL,
	}
}

// acquireWithTTL acquires with a TTL instead of a session. It releases the hold, lets it
// expire, or keeps it alive beyond the TTL.
func (c *httpClient) acquireWithTTL(ctx context.Context) {
	c.runs++
	op := c.op(history.Acquire, c.pick())
	op.Run, op.TTL, op.Limit = fmt.Sprintf("%s-%d", c.name, c.runs), privateTTL, limitOf(op.Wants[0].Name)
	op.Session = privateSessionName(op.Run)
	wait := time.Duration(0)
	if c.random.IntN(2) == 0 {
		wait = waitTime
	}
	path, body := acquireBody(&op, wait, api.Once{})
	a := c.caller.send(context.Background(), wait+answerTime, http.MethodPost, c.node(false), path, body)
	outcome := a.outcome()
	if a.Err != nil || outcome == history.None {
		c.node(true)
	}
	if a.Err == nil && a.Status == http.StatusAccepted {
		outcome = history.Unknown // the node is shutting down, and the request is queued
	}
	op.Node, op.Index, op.Exact = a.Node(), a.Index(), wait == 0
	addAnswer(&op, a, outcome)
	c.finish(op, outcome)
	if outcome != history.None && outcome != history.Occupied {
		c.recorder.Add(privateSession(op))
	}
	if outcome != history.OK {
		return
	}
	id := decode[struct {
		Session string `json:"session"`
	}](a).Session
	switch c.random.IntN(10) {
	case 0:
		return
	case 1:
		real.Pause(ctx, privateTTL*2/3)
		keep := c.op(history.Keepalive, nil)
		keep.Session = op.Session
		c.once(keep, http.MethodPost, "/v1/sessions/"+id+"/keepalive", nil)
		real.Pause(ctx, privateTTL*2/3)
	default:
		real.Pause(ctx, c.randomTime(maxHold))
	}
	give := c.op(history.Release, op.Wants)
	give.Run, give.Session = op.Run, ""
	path, body = releaseBody(&give, api.Once{})
	c.once(give, http.MethodPost, path, body)
}

// watch reads through one node at a steady pace, without waiting for the answers. A node
// that was stopped or isolated answers these reads first when it comes back, perhaps
// before it knows that it no longer leads.
func watch(ctx context.Context, name, node string, recorder *history.Recorder) {
	picker := newHTTPClient(name, []string{node}, 0, recorder)
	var all sync.WaitGroup
	defer picker.caller.http.CloseIdleConnections()
	defer all.Wait()
	free := make(chan struct{}, maxWatches)
	for ctx.Err() == nil {
		wanted := picker.pick()[0].Name
		select {
		case free <- struct{}{}:
			all.Go(func() {
				op := history.Op{Client: name, Kind: history.Read, Start: history.Now(), Wants: []history.Want{{Name: wanted}}}
				a := picker.caller.send(context.Background(), 2*answerTime, http.MethodGet, node, readPath(wanted), nil)
				op.End = history.Now()
				if op.Outcome = a.outcome(); op.Outcome == history.OK {
					op.Node, op.Index, op.Holders = a.Node(), a.Index(), shownIn(a, wanted)
					recorder.Add(op)
				}
				<-free
			})
		default: // enough reads are under way
		}
		real.Pause(ctx, watchEvery)
	}
}
