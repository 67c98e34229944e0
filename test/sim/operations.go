package sim

import (
	"slices"
	"time"

	"lockd/gate"
)

// clientHold is a hold that a worker relies on, until it releases it or its lease ends.
type clientHold struct {
	worker  *worker
	run     string
	want    gate.Want
	token   uint64
	limit   uint32
	session *session
	over    bool
	// attributes are those of the grant.
	attributes gate.Attributes
	// asked is the acquire that has returned the hold, or nil after a downgrade.
	asked *gate.Acquire
}

// mayHavePassed reports whether h may overlap other as a hotfix. The client of other may not know that its hold was
// strengthened or has got an end since.
func (k *checker) mayHavePassed(h, other *clientHold) bool {
	isPassable := h.session != nil || other.attributes.Through == ""
	for token := other.token; token != 0; token = k.replacedBy[token] {
		isPassable = isPassable || k.treeLocks[token]
	}
	return other.session == nil && isPassable && goesThrough(&h.attributes, other.want.Name)
}

// operate begins a random operation.
func (x *worker) operate() {
	if p := &x.client.w.params; p.selectors > 0 && x.rng.chance(p.selectors/4) {
		x.editResource()
		return
	}
	if p := &x.client.w.params; p.freezes > 0 && x.rng.chance(p.freezes) {
		x.editFreeze()
		return
	}
	r := &x.rng
	if x.client.kind == operator {
		x.read(true)
		return
	}
	if len(x.holds) == 0 && r.chance(x.client.w.params.duplicates) {
		x.takeDuplicate()
		return
	}
	if len(x.holds) == 0 {
		switch r.weighted(20, 40, 8, 2, 1) {
		case 0:
			x.acquire(x.client.randomWants(r, 1), 0)
		case 1:
			x.acquire(x.client.randomWants(r, 1+r.weighted(6, 2, 1)), x.randomWait())
		case 2:
			x.read(false)
		case 3: // releases what it does not hold
			// A real token would let a duplicate end the hold of its twin (rule 32).
			const neverGranted = 1 << 40
			x.release([]*clientHold{{want: x.client.randomWants(r, 1)[0], token: neverGranted}})
		case 4:
			x.closeSession()
		}
		return
	}
	h := x.holds[r.n(len(x.holds))]
	if r.chance(x.client.w.params.works) {
		x.work(h)
		return
	}
	switch r.weighted(34, 8, 26, 8, 6, 8, 4, 5, 1) {
	case 0:
		x.release(x.holds)
	case 1:
		x.release([]*clientHold{h})
	case 2:
		x.updateStorage(h)
	case 3:
		x.acquire(x.client.randomWants(r, 1), x.randomWait())
	case 4:
		x.acquire(x.client.randomWants(r, 1), 0)
	case 5:
		x.downgrade(h)
	case 6:
		if h.want.Name.Kind == gate.Reference && r.chance(2*x.client.w.params.stops) {
			x.extend(h)
		} else {
			x.askAgain(h)
		}
	case 7:
		x.read(false)
	case 8:
		x.releaseRun()
	}
}

func (x *worker) releaseRun() {
	x.call(&gate.Command{Op: &gate.ReleaseRun{Run: x.run}}, func(result *gate.Result, _ *attempt) {
		// A refusal ends nothing (rule 32), so the worker lets the lease of its dropped holds run out.
		if result != nil && result.SameRun && x.private != nil {
			x.private.over = true
			x.private = nil
		}
		x.proceed()
	})
	x.dropAll()
}

// askAgain acquires a hold again. For a pool or a slot of a reference, it repeats the whole acquire.
func (x *worker) askAgain(h *clientHold) {
	if op := h.asked; op != nil && h.want.Name.Kind == gate.Reference && op.Any+op.Limit > 0 {
		x.sendAcquire(&gate.Acquire{Run: x.run, Wants: op.Wants, Limit: op.Limit, Reason: op.Reason, Attributes: op.Attributes})
	} else {
		x.acquire([]gate.Want{h.want}, 0)
	}
}

// randomWants returns one key, or up to n references.
func (c *client) randomWants(r *rng, n int) []gate.Want {
	p := &c.w.params
	if n == 1 && r.chance(450) {
		return []gate.Want{{Name: p.keys[r.n(len(p.keys))]}}
	}
	var wants []gate.Want
	for range n {
		w := gate.Want{Name: p.refs[r.n(len(p.refs))]}
		if r.chance(350) {
			w.Mode = gate.Shared
		}
		if r.chance(200) {
			w.Scope = gate.Tree
		}
		wants = append(wants, w)
	}
	return gate.MergeWants(wants)
}

func (x *worker) randomWait() time.Duration {
	if x.client.kind == withoutSession {
		return 0
	}
	return x.rng.between(50*time.Millisecond, x.client.w.params.wait)
}

// addPoolAndLimit sometimes turns an acquire of references into one for a pool, and sometimes gives it a limit.
func (x *worker) addPoolAndLimit(op *gate.Acquire) {
	p, r := &x.client.w.params, &x.rng
	if p.pool > 0 && r.chance(p.pool) {
		for range 1 + r.n(3) {
			op.Wants = append(op.Wants, gate.Want{Name: p.refs[r.n(len(p.refs))], Mode: op.Wants[0].Mode})
		}
		op.Wants = gate.MergeWants(op.Wants)
		op.Any = uint32(min(1+r.n(2), len(op.Wants)))
	}
	if p.refLimit > 0 && r.chance(p.refLimit) {
		op.Limit = uint32(2 + r.weighted(3, 1))
		for i := range op.Wants {
			op.Wants[i].Mode = gate.Shared
		}
	}
}

// acquire acquires wants, with random options.
func (x *worker) acquire(wants []gate.Want, wait time.Duration) {
	c := x.client
	op := &gate.Acquire{Run: x.run, Wants: wants, Wait: wait}
	if wants[0].Name.Kind == gate.Key && x.rng.chance(970) {
		op.Limit = c.w.params.limit(wants[0].Name)
		if x.rng.chance(100) {
			op.Limit++
		}
	}
	if wants[0].Name.Kind == gate.Reference {
		x.addPoolAndLimit(op)
	}
	op.Latest = c.kind == withSeq && wait > 0 && x.rng.chance(c.w.params.latest)
	if x.rng.chance(c.w.params.minHold) {
		op.MinHold = x.rng.between(time.Millisecond, time.Second).Truncate(time.Millisecond)
	}
	x.addStops(op)
	x.addSelector(op)
	x.addPassing(op)
	x.sendAcquire(op)
}

// sendAcquire sends op in the worker's session. The worker sometimes gives up before there is an answer.
func (x *worker) sendAcquire(op *gate.Acquire) {
	c, cmd := x.client, &gate.Command{Op: op}
	switch {
	case c.kind == withTTL && x.private == nil:
		op.TTL, op.Nonce = max(c.w.params.ttl, gate.MinTTL), x.rng.uint64()
	case c.kind == withTTL:
		cmd.Session = x.private.id
	case c.session != nil:
		cmd.Session = c.session.id
	}
	x.call(cmd, func(result *gate.Result, a *attempt) {
		// A late copy of an acquire in an earlier session may have moved the request there.
		moved := !cmd.Session.IsZero() && result.Session != cmd.Session
		switch {
		case result.Code != gate.Acquired || moved:
			x.proceed()
		case op.TTL > 0:
			x.acquiredPrivately(op, result, a.sent)
		default:
			x.acquired(op, result, x.session())
			x.proceed()
		}
	})
	if k := x.current; c.mayOmitToken() && op.Wait > 0 && x.rng.chance(100) {
		c.after(x.rng.between(0, op.Wait), func() { x.giveUp(k, op) })
	}
}

// acquired notes the holds that an acquire has returned, or with a nil op a downgrade.
func (x *worker) acquired(op *gate.Acquire, result *gate.Result, s *session) {
	for _, g := range result.Grants {
		x.drop(g.Name)
		h := &clientHold{
			worker: x, run: x.run, want: gate.Want{Name: g.Name, Mode: g.Mode, Scope: g.Scope},
			token: g.Token, limit: g.Limit, session: s, asked: op, attributes: g.Attributes,
		}
		if g.Name.Kind == gate.Key {
			h.limit = result.Limit
		}
		x.holds = append(x.holds, h)
		x.client.w.checker.clientHolds(h)
	}
}

// acquiredPrivately uses the private session of an acquire that was sent at sent. If the lease may
// be over already, the worker first sends a keepalive.
func (x *worker) acquiredPrivately(op *gate.Acquire, result *gate.Result, sent time.Duration) {
	s := x.client.newSession(result.Session, op.TTL, sent)
	x.private = s
	use := func() {
		x.acquired(op, result, s)
		s.keepAlive()
		x.proceed()
	}
	if s.alive() {
		use()
		return
	}
	generation := x.generation
	s.renew(func() {
		if x.generation == generation && s.alive() {
			use()
		}
	})
	x.client.after(s.ttl, func() {
		if x.generation == generation {
			x.client.endSession(s, true)
		}
	})
}

// giveUp abandons an acquire and releases what it may have acquired.
func (x *worker) giveUp(k *call, op *gate.Acquire) {
	if k.over || x.current != k {
		return
	}
	k.finish()
	if op.Any > 0 { // a release must name exactly what was granted
		x.releaseRun()
		return
	}
	var holds []*clientHold
	for _, w := range op.Wants {
		holds = append(holds, &clientHold{want: w})
	}
	x.release(holds)
}

// release releases holds, by token where a late copy could release a newer hold otherwise.
func (x *worker) release(holds []*clientHold) {
	c := x.client
	op := &gate.Release{Run: x.run}
	cmd := &gate.Command{Op: op}
	if s := x.session(); s != nil {
		cmd.Session = s.id
	}
	if x.rng.chance(c.w.params.stops) {
		op.Failure, op.NoKeep = "test", x.rng.chance(200)
	}
	withToken := !c.mayOmitToken() || x.rng.chance(500)
	for _, h := range slices.Clone(holds) {
		give := gate.Give{Name: h.want.Name}
		if withToken {
			give.Token = h.token
		}
		op.Gives = append(op.Gives, give)
		x.drop(h.want.Name)
	}
	x.call(cmd, func(*gate.Result, *attempt) {
		if c.kind == withTTL && len(x.holds) == 0 && x.private != nil {
			x.private.over = true
			x.private = nil
		}
		x.proceed()
	})
}

// drop forgets the worker's hold on a name.
func (x *worker) drop(name gate.Name) {
	x.holds = slices.DeleteFunc(x.holds, func(h *clientHold) bool {
		h.over = h.over || h.want.Name == name
		return h.want.Name == name
	})
}

func (x *worker) dropAll() {
	for _, h := range x.holds {
		h.over = true
	}
	x.holds = nil
}

// downgrade weakens a hold. The worker relies on the weaker one as soon as it sends the command.
func (x *worker) downgrade(h *clientHold) {
	weaker := h.want
	if x.rng.chance(500) {
		weaker.Mode = gate.Shared
	} else {
		weaker.Scope = gate.Node
	}
	op := &gate.Downgrade{Run: x.run, Name: h.want.Name, Token: h.token, Mode: weaker.Mode, Scope: weaker.Scope}
	cmd := &gate.Command{Op: op}
	s := x.session()
	if s != nil {
		cmd.Session = s.id
	}
	if h.want.Name.Kind == gate.Reference {
		h.want = weaker
	}
	x.call(cmd, func(result *gate.Result, _ *attempt) {
		switch result.Code {
		case gate.Downgraded:
			x.acquired(nil, result, s)
		case gate.NotHeld:
			x.release([]*clientHold{h}) // lets go, in case it was broken
			return
		}
		x.proceed()
	})
}

func (x *worker) closeSession() {
	if s := x.client.session; s != nil && x.client.kind != withTTL {
		x.client.endSession(s, true)
	} else {
		x.proceed()
	}
}

// read reads a name. An operator then breaks some of the holds.
func (x *worker) read(breaks bool) {
	p := &x.client.w.params
	name := p.refs[x.rng.n(len(p.refs))]
	if x.rng.chance(400) {
		name = p.keys[x.rng.n(len(p.keys))]
	}
	x.readName(name, func(lock gate.Lock) {
		if !breaks {
			x.proceed()
		} else if !x.promote(lock) {
			x.breakHold(lock)
		}
	})
}

// readName passes the state of a name to then. Without a response, the worker begins its next operation.
func (x *worker) readName(name gate.Name, then func(gate.Lock)) {
	c := x.client
	seen, generation, holds := c.w.checker.answered, x.generation, slices.Clone(x.holds)
	c.w.stats.Reads++
	r := newRNG(x.rng.uint64())
	n := c.w.nodes[r.n(len(c.w.nodes))]
	c.w.send(&c.process, &n.process, &r, func() {
		n.read(name, &r, func(lock gate.Lock, index uint64) {
			c.w.send(&n.process, &c.process, &r, func() {
				if x.generation != generation {
					return
				}
				c.w.checker.readReceived(x, holds, lock, index, seen)
				then(lock)
			})
		})
	})
	c.after(answerTimeout, func() {
		if x.generation == generation && x.current == nil {
			x.proceed()
		}
	})
}

// breakHold sometimes breaks one of the holds or closed names, preferably one without a session.
func (x *worker) breakHold(lock gate.Lock) {
	for _, h := range lock.Holders {
		chance := 60
		if h.Session.IsZero() {
			chance = 400
		}
		if !x.rng.chance(chance) {
			continue
		}
		passing := x.client.w.params.passing
		lifts := passing > 0 && x.rng.chance(passing)
		cmd := &gate.Command{Op: &gate.Break{Name: h.Name, Token: h.Token, Reason: "test", Lift: lifts}}
		if h.Run != "" && x.rng.chance(100) {
			cmd.Caller.User, cmd.Op = h.User, &gate.ReleaseRun{Run: h.Run}
		}
		x.generation++
		x.call(cmd, func(*gate.Result, *attempt) { x.proceed() })
		return
	}
	x.proceed()
}

// storage is what the locks protect: a value for each name. Clients read a value and replace it
// by one that is made from it. An update is lost if it replaces a value that was not read.
//
// Every value exists twice: in storage that ignores tokens, and in storage that refuses a token
// lower than one it has seen.
type storage map[gate.Name]*value

type value struct {
	// unfenced and fenced are the versions of the value in the two kinds of storage.
	unfenced, fenced uint64
	highestToken     uint64
}

func (s storage) value(name gate.Name) *value {
	v := s[name]
	if v == nil {
		v = &value{}
		s[name] = v
	}
	return v
}

// updateStorage reads the value that h protects and replaces it a little later. In between,
// messages may be late, and the client may be paused and lose its lease.
func (x *worker) updateStorage(h *clientHold) {
	c := x.client
	w := c.w
	if h.want.Mode != gate.Exclusive || h.limit > 1 || !w.checker.reliesOn(h) {
		x.proceed()
		return
	}
	r, v, generation := newRNG(x.rng.uint64()), w.storage.value(h.want.Name), x.generation
	recheck := r.chance(500)
	proceed := func() {
		if x.generation == generation {
			x.proceed()
		}
	}
	w.sendToStorage(&r, func() {
		read := *v
		accepted := h.token >= v.highestToken
		v.highestToken = max(v.highestToken, h.token)
		w.schedule(&c.process, r.between(minLatency, maxLatency), func() {
			if recheck && !w.checker.reliesOn(h) {
				proceed()
				return
			}
			w.sendToStorage(&r, func() {
				w.write(h, v, read, accepted)
				w.schedule(&c.process, r.between(minLatency, maxLatency), proceed)
			})
		})
	})
}

// sendToStorage delivers a message that may be late but is never lost.
func (w *world) sendToStorage(r *rng, do func()) {
	delay, arrives := w.latency(r)
	if !arrives {
		delay = r.between(maxLatency, maxDelay)
	}
	w.schedule(nil, delay, do)
}

// write replaces a value by one that was made from read. accepted says whether the fenced storage
// has accepted the read.
func (w *world) write(h *clientHold, v *value, read value, accepted bool) {
	w.stats.Writes++
	if v.unfenced != read.unfenced {
		w.stats.LostUpdates++
	}
	v.unfenced++
	if !accepted || h.token < v.highestToken && w.config.Bug != NoFencing {
		w.stats.Fenced++
		return
	}
	if v.fenced != read.fenced {
		w.fail("fencing", "%v: the write with token %d by %s loses an update", h.want.Name, h.token, h.worker.name())
	}
	v.fenced++
}
