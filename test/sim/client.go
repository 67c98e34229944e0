package sim

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"lockd/gate"
)

// clientKind is how a client uses the service.
type clientKind uint8

const (
	// withSeq has a session and numbers its commands, like the SDK.
	withSeq clientKind = iota
	// withSession has a session and releases by token.
	withSession
	withoutSession
	// withTTL acquires with a TTL, which opens a private session.
	withTTL
	// operator lists holders and breaks some of their holds.
	operator
)

// client is a process with several workers.
type client struct {
	process
	kind clientKind
	user gate.User
	rng  rng
	// clientID is sent with each command, or is zero.
	clientID gate.ClientID
	// home is the node that the client asks first.
	home    *node
	session *session
	// opening is set while the client opens a session.
	opening bool
	workers []*worker
	// runs is the number of run ids that the client has used.
	runs int
}

// worker does one operation after the other.
type worker struct {
	client  *client
	number  int
	run     string
	actions []action
	next    int
	done    bool
	// formerRuns are the runs that the worker has left.
	formerRuns []string
	// needsSession is set while the worker waits for its client to open a session.
	needsSession bool
	// generation counts the operations that the worker has begun. A callback that belongs to an
	// earlier one does nothing.
	generation int
	current    *call
	holds      []*clientHold
	// private is the session of a worker of a withTTL client.
	private *session
	rng     rng
}

func (x *worker) name() string { return fmt.Sprintf("%s/%d", x.client.name, x.number) }

func (x *worker) newRun() {
	x.client.runs++
	x.formerRuns = append(x.formerRuns, x.run)
	x.run = fmt.Sprintf("%s-%d-%d", x.client.name, x.number, x.client.runs)
}

// start starts the client. After a crash it remembers only its run ids.
func (c *client) start() {
	c.life++
	c.down, c.opening, c.session = false, false, nil
	c.chooseID()
	for _, x := range c.workers {
		x.private = nil
		x.restart()
	}
}

func (c *client) crash() {
	c.down = true
	c.pausedUntil = 0
	for _, x := range c.workers {
		x.dropAll()
	}
	if c.session != nil {
		c.session.over = true
	}
}

// restart abandons the worker's operation and holds, and continues with the next operation.
func (x *worker) restart() {
	if x.current != nil {
		x.current.finish()
	}
	x.generation++
	x.dropAll()
	if x.client.rng.chance(x.client.newRunChance()) {
		x.newRun()
	}
	x.proceed()
}

// newRunChance is the probability, in a thousand, that a worker uses a new run id after its
// session is over or its client has crashed. It is certain where the same run would get the
// same token again, because storage could not tell the two apart.
func (c *client) newRunChance() int {
	if c.kind == withoutSession || c.kind == withTTL {
		return 1000
	}
	return c.w.params.newRun
}

// mayOmitToken reports whether a late command of the client is harmless without a token.
func (c *client) mayOmitToken() bool { return c.kind == withSeq && c.newRunChance() == 1000 }

// proceed begins the worker's next operation after a pause.
func (x *worker) proceed() {
	if x.done {
		return
	}
	x.generation++
	x.needsSession = false
	generation := x.generation
	x.client.after(x.client.rng.between(0, x.client.w.params.think), func() {
		if x.generation == generation {
			x.nextAction()
		}
	})
}

func (x *worker) nextAction() {
	c := x.client
	if x.next == len(x.actions) {
		if len(x.holds) > 0 {
			x.rng = newRNG(c.w.config.Seed, uint64(c.id), uint64(x.number))
			x.release(x.holds)
			return
		}
		x.done = true
		c.w.active--
		return
	}
	number := x.actions[x.next].number
	if c.w.config.Skip[number] {
		x.next++
		x.proceed()
		return
	}
	if (c.kind == withSeq || c.kind == withSession) && (c.session == nil || !c.session.alive()) {
		x.needsSession = true
		c.openSession()
		return
	}
	x.next++
	x.rng = newRNG(c.w.config.Seed, uint64(number))
	c.w.stats.Operations++
	x.operate()
}

// call is a command of a client. The client sends copies of it until one is answered.
type call struct {
	worker *worker
	// session is the session that the command belongs to, or nil.
	session *session
	cmd     *gate.Command
	rng     rng
	copies  int
	over    bool
	// life is that of the client. A restarted client ignores the answer.
	life uint32
	// seen is the log index of the newest answer that any client had when the call began.
	seen uint64
	then func(result *gate.Result, a *attempt)
}

func (k *call) client() *client { return k.worker.client }

func (x *worker) newCall(cmd *gate.Command, then func(*gate.Result, *attempt)) *call {
	c := x.client
	return &call{worker: x, cmd: cmd, rng: newRNG(x.rng.uint64()), life: c.life, seen: c.w.checker.answered, then: then}
}

// call sends a command and passes the answer to then.
func (x *worker) call(cmd *gate.Command, then func(*gate.Result, *attempt)) {
	k := x.newCall(cmd, then)
	if s := x.session(); s != nil && cmd.Session == s.id {
		k.session = s
		if x.client.kind == withSeq {
			s.number(cmd)
		}
	}
	x.current = k
	x.client.w.stats.Calls++
	k.send()
}

// send sends the command, and sends it again if there is no answer in time.
func (k *call) send() {
	if k.over {
		return
	}
	c := k.client()
	if k.session != nil && !k.session.alive() {
		c.endSession(k.session, true)
		return
	}
	k.sendCopy()
	if k.copies > 1 {
		c.w.stats.Retries++
	}
	timeout := answerTimeout
	if op, ok := k.cmd.Op.(*gate.Acquire); ok && op.Wait > 0 {
		timeout = pollTimeout
	}
	k.sendAgainAfter(timeout)
}

// sendCopy sends the command with the newest API token of the client, or of the user that it names.
func (k *call) sendCopy() {
	k.copies++
	c, cmd := k.client(), *k.cmd
	cmd.Caller = c.w.caller(cmp.Or(cmd.Caller.User, c.user))
	cmd.ClientID = c.clientID
	a := &attempt{call: k, cmd: &cmd, rng: newRNG(k.rng.uint64()), sent: c.clock()}
	a.node = c.w.nodes[k.rng.n(len(c.w.nodes))]
	if k.copies == 1 && k.rng.chance(700) {
		a.node = c.home
	}
	c.w.send(&c.process, &a.node.process, &a.rng, func() {
		a.node.submit(a.proposal(a.cmd))
	})
}

func (k *call) sendAgainAfter(d time.Duration) {
	copies := k.copies
	k.client().after(d, func() {
		if k.copies == copies {
			k.send()
		}
	})
}

// handleAnswer handles the answer to one copy. A nil result says that it was not applied.
func (k *call) handleAnswer(a *attempt, result *gate.Result, index uint64) {
	c := k.client()
	if k.over || k.life != c.life {
		return
	}
	if result == nil || result.Code == gate.Unauthenticated {
		k.sendAgainAfter(k.rng.between(10*time.Millisecond, 100*time.Millisecond))
		return
	}
	c.w.checker.answerReceived(k, index)
	c.w.mix(index<<8 | uint64(result.Code))
	if c.w.tracing() {
		c.w.log("%s %s: %s", k.worker.name(), commandText(k.cmd), resultText(result))
	}
	k.finish()
	if result.Code == gate.SessionNotFound && k.session != nil {
		c.endSession(k.session, false)
		return
	}
	k.then(result, a)
}

// finish ends the call, so that the worker can begin the next one.
func (k *call) finish() {
	k.over = true
	k.worker.current = nil
	if k.session != nil && k.cmd.Seq > 0 {
		k.session.finished(k.cmd.Seq)
	}
}

// session is a client's knowledge of one of its sessions.
type session struct {
	client *client
	id     gate.SessionID
	ttl    time.Duration
	// deadline is when the client stops relying on the session, by its own clock.
	deadline time.Duration
	over     bool
	// seq is the last number that was given to a command. The client has the answers of all
	// commands up to acked, and of those in done.
	seq, acked uint64
	done       []uint64
}

// session returns the session of the worker's holds, or nil.
func (x *worker) session() *session {
	if x.client.kind == withTTL {
		return x.private
	}
	return x.client.session
}

// newSession returns a session whose lease starts at sent.
func (c *client) newSession(id gate.SessionID, ttl, sent time.Duration) *session {
	s := &session{client: c, id: id, ttl: ttl}
	s.extend(sent)
	return s
}

// alive reports whether the client may rely on the session.
func (s *session) alive() bool { return !s.over && s.client.clock() < s.deadline }

// extend renews the lease. It counts from when the client sent the keepalive.
func (s *session) extend(sent time.Duration) {
	if s.client.w.config.Bug == ClientLeaseFromAnswer {
		sent = s.client.clock()
	}
	s.deadline = max(s.deadline, sent+s.ttl-s.client.w.leaseMargin(s.ttl))
}

// leaseMargin is how long before the end of the TTL a client stops relying on its lease: the
// SDK's margin, or more where clocks differ by more than that covers.
func (w *world) leaseMargin(ttl time.Duration) time.Duration {
	margin := min(max(ttl/10, 100*time.Millisecond), 2*time.Second)
	if w.config.Bug == SmallMargin {
		return margin
	}
	slowest, fastest := million-w.params.drift, million+w.params.drift
	return max(margin, ttl-ttl*time.Duration(slowest)/time.Duration(fastest))
}

// openSession opens a session for all workers that need one. If the answer is lost, the client
// opens another session, and the first one expires.
func (c *client) openSession() {
	if s := c.session; s != nil {
		c.endSession(s, true)
	}
	if c.opening {
		return
	}
	c.opening = true
	w := c.w
	ttl := c.rng.between(w.params.ttl/2, 2*w.params.ttl).Truncate(time.Millisecond)
	op := &gate.OpenSession{TTL: max(ttl, gate.MinTTL), Nonce: c.rng.uint64(), Client: gate.Client{Name: c.name}}
	if c.rng.chance(w.params.lockDelay) {
		op.LockDelay = c.rng.between(0, 2*time.Second)
	}
	x := &worker{client: c, number: -1, rng: newRNG(c.rng.uint64())}
	if c.kind == withSeq && w.params.reserves > 0 && c.rng.chance(w.params.reserves) && !c.home.down {
		if id, ok := c.home.view().Counters().Reserve(op.Nonce); ok {
			x.openReserved(id, op)
			return
		}
	}
	x.call(&gate.Command{Op: op}, func(result *gate.Result, a *attempt) {
		if result.Code == gate.SessionOpened {
			x.useSession(result.Session, op.TTL, a.sent)
		}
		c.finishOpening()
	})
}

// openReserved opens a session with a try, and releases what that gets. A repeat of the try renews nothing, so the
// lease counts from the first copy.
func (x *worker) openReserved(id gate.SessionID, open *gate.OpenSession) {
	c, sent := x.client, x.client.clock()
	x.newRun()
	x.done = true // it has no further operations
	op := &gate.Acquire{Run: x.run, Wants: c.randomWants(&x.rng, 2), Open: open}
	x.addStops(op)
	x.addPassing(op)
	x.call(&gate.Command{Session: id, Seq: 1, Op: op}, func(result *gate.Result, _ *attempt) {
		if result.Code != gate.SessionNotFound {
			x.useSession(id, open.TTL, sent)
			c.session.seq, c.session.acked = 1, 1
		}
		if result.Code == gate.Acquired {
			x.acquired(op, result, c.session)
			x.release(x.holds)
		}
		c.finishOpening()
	})
}

// useSession gives the client a session that it has asked for at sent.
func (x *worker) useSession(id gate.SessionID, ttl, sent time.Duration) {
	c, w := x.client, x.client.w
	c.session = c.newSession(id, ttl, sent)
	w.checker.keepaliveAcknowledged(id.Number, w.now-c.toTrue(c.clock()-sent))
	c.session.keepAlive()
	if c.rng.chance(w.params.ballast) {
		x.takeBallast()
	}
}

func (c *client) finishOpening() {
	c.opening = false
	for _, x := range c.workers {
		if x.needsSession {
			x.proceed()
		}
	}
}

// endSession ends a session and restarts the workers that used it. With tell, the client
// sometimes sends a close command, without waiting for the answer.
func (c *client) endSession(s *session, tell bool) {
	if s.over {
		return
	}
	s.over = true
	if c.w.tracing() {
		c.w.log("%s's session %v is over", c.name, s.id)
	}
	for _, x := range c.workers {
		if x.private == s || s == c.session {
			x.private = nil
			x.restart()
		}
	}
	if tell && c.rng.chance(500) {
		x := &worker{client: c, number: -1, rng: newRNG(c.rng.uint64())}
		k := x.newCall(&gate.Command{Session: s.id, Op: &gate.CloseSession{}}, func(*gate.Result, *attempt) {})
		k.sendCopy()
	}
}

// keepAlive sends keepalives until the session is over.
func (s *session) keepAlive() {
	c := s.client
	c.after(s.ttl/3, func() {
		switch {
		case s.over:
		case !s.alive():
			c.endSession(s, true)
		default:
			s.renew(nil)
			s.keepAlive()
		}
	})
}

// renew sends a keepalive. If then is not nil, it is called with the acknowledgement, which may
// then come after the deadline.
func (s *session) renew(then func()) {
	c, sent, sentTrue := s.client, s.client.clock(), s.client.w.now
	n := c.w.nodes[c.rng.n(len(c.w.nodes))]
	c.w.send(&c.process, &n.process, &c.rng, func() {
		n.keepalive(s.id, &c.rng, func(alive bool, _ uint64) {
			c.w.send(&n.process, &c.process, &c.rng, func() {
				if alive {
					c.w.checker.keepaliveAcknowledged(s.id.Number, sentTrue)
				}
				switch {
				case s.over:
				case !alive:
					c.endSession(s, false)
				case then == nil && !s.alive():
					c.endSession(s, true)
				default:
					s.extend(sent)
					if then != nil {
						then()
					}
				}
			})
		})
	})
}

// number assigns the next seq to a command.
func (s *session) number(cmd *gate.Command) {
	s.seq++
	cmd.Seq, cmd.Acked, cmd.Done = s.seq, s.acked, slices.Clone(s.done)
}

// finished notes that the client needs no answer to the command any more.
func (s *session) finished(seq uint64) {
	if seq <= s.acked {
		return
	}
	s.done = append(s.done, seq)
	slices.Sort(s.done)
	for len(s.done) > 0 && s.done[0] == s.acked+1 {
		s.acked++
		s.done = s.done[1:]
	}
}
