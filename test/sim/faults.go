package sim

import "time"

// scheduleFaults runs the faults one after the other.
func (w *world) scheduleFaults(faults []action) {
	if len(faults) == 0 {
		return
	}
	r := newRNG(w.config.Seed, uint64(faults[0].number))
	w.schedule(nil, r.between(0, 700*time.Millisecond), func() {
		if w.healed {
			return
		}
		if !w.config.Skip[faults[0].number] {
			w.stats.Faults++
			w.fault(&r)
		}
		w.scheduleFaults(faults[1:])
	})
}

// fault begins a random fault and schedules its end.
func (w *world) fault(r *rng) {
	switch r.weighted(18, 8, 12, 3, 8, 14, 10, 8, 6, 8, 12, 8, 5, 12) {
	case 0:
		w.pauseNode(w.randomLeader(r), r)
	case 1:
		w.pauseNode(w.randomNode(r), r)
	case 2:
		w.crashNode(w.randomNode(r), r)
	case 3:
		for _, n := range w.nodes {
			w.crashNode(n, r)
		}
	case 4:
		w.crashNode(w.randomLeader(r), r)
	case 5:
		c := w.clients[r.n(len(w.clients))]
		w.logFault("%s is paused", c.name)
		c.pause(r.between(50*time.Millisecond, 2*w.params.ttl))
	case 6:
		w.crashClient(w.clients[r.n(len(w.clients))], r)
	case 7:
		w.isolateNode(r)
	case 8:
		a, b := w.randomNode(r), w.randomNode(r)
		w.cutLinks(r, &a.process, 1<<b.id)
	case 9:
		w.transferLeadership(r)
	case 10:
		if n := w.randomNode(r); !n.down && !n.paused() {
			w.logFault("%s takes a snapshot", n.name)
			n.takeSnapshot()
		}
	case 11:
		w.disturb(r)
	case 12:
		c, n := w.clients[r.n(len(w.clients))], w.randomNode(r)
		w.cutLinks(r, &c.process, 1<<n.id)
	case 13:
		if w.params.rotates {
			w.rotateToken(r, 1+r.n(4))
		}
	}
}

func (w *world) logFault(format string, args ...any) {
	if w.tracing() {
		w.log("FAULT "+format, args...)
	}
}

func (w *world) randomNode(r *rng) *node { return w.nodes[r.n(len(w.nodes))] }

// randomLeader returns a node that believes that it leads, or any node if there is none.
func (w *world) randomLeader(r *rng) *node {
	from := r.n(len(w.nodes))
	for i := range w.nodes {
		if n := w.nodes[(from+i)%len(w.nodes)]; n.leading != nil {
			return n
		}
	}
	return w.nodes[from]
}

// pauseNode pauses a node for half to twenty times the election timeout.
func (w *world) pauseNode(n *node, r *rng) {
	pause := r.between(electionTimeout/2, 3*electionTimeout)
	if r.chance(300) {
		pause = r.between(electionTimeout, 20*electionTimeout)
	}
	w.logFault("%s is paused for %v", n.name, pause)
	n.pause(pause)
}

func (w *world) crashNode(n *node, r *rng) {
	if n.down {
		return
	}
	w.logFault("%s crashes", n.name)
	n.crash()
	w.schedule(nil, r.between(10*time.Millisecond, 2*time.Second), func() {
		if n.down {
			w.logFault("%s starts again", n.name)
			n.start()
		}
	})
}

func (w *world) crashClient(c *client, r *rng) {
	if c.down {
		return
	}
	w.logFault("%s crashes", c.name)
	c.crash()
	w.schedule(nil, r.between(0, w.params.ttl), func() {
		if c.down {
			c.start()
		}
	})
}

// isolateNode cuts the links from a node to the others, and mostly those to it, too.
func (w *world) isolateNode(r *rng) {
	n := w.randomNode(r)
	if r.chance(500) {
		n = w.randomLeader(r)
	}
	w.cutLinks(r, &n.process, uint64(1<<len(w.nodes)-1))
	if r.chance(700) {
		for _, other := range w.nodes {
			if other != n {
				w.cutLinks(r, &other.process, 1<<n.id)
			}
		}
	}
}

// cutLinks cuts the links from a process to a set of nodes for a while.
func (w *world) cutLinks(r *rng, from *process, to uint64) {
	to &^= w.cut[from.id] | 1<<from.id
	w.logFault("links from %s to nodes %b are cut", from.name, to)
	w.cut[from.id] |= to
	w.schedule(nil, r.between(50*time.Millisecond, 2500*time.Millisecond), func() { w.cut[from.id] &^= to })
}

func (w *world) transferLeadership(r *rng) {
	from, to := w.randomLeader(r), w.randomNode(r)
	if from != to && !to.down && !to.paused() && to.leading == nil {
		w.logFault("%s transfers leadership to %s", from.name, to.name)
		to.campaign(true)
	}
}

// disturb causes something that must only cost time, or nothing.
func (w *world) disturb(r *rng) {
	switch r.n(3) {
	case 0:
		p := w.processes[r.n(len(w.processes))]
		p.wallOffset += time.Duration(r.n(3)-1) * time.Hour
		w.logFault("the wall clock of %s is wrong by %v", p.name, p.wallOffset)
	case 1:
		n := w.randomNode(r)
		w.logFault("%s applies entries slowly", n.name)
		n.applyDelay = r.between(10*time.Millisecond, 400*time.Millisecond)
		w.schedule(nil, r.between(100*time.Millisecond, 3*time.Second), func() { n.applyDelay = 0 })
	case 2:
		w.logFault("the network loses many messages")
		w.badUntil = w.now + r.between(200*time.Millisecond, 2*time.Second)
	}
}

// heal ends all faults. Pauses end by themselves.
func (w *world) heal() {
	w.healed = true
	w.badUntil = 0
	clear(w.cut)
	for _, n := range w.nodes {
		n.applyDelay = 0
		if n.down {
			n.start()
		}
	}
	for _, c := range w.clients {
		if c.down {
			c.start()
		}
	}
}
