package virtual

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
)

// checker records every answer that the clients got and compares each new answer with
// them. All clients share one clock. So whatever was acknowledged before a request
// began must be visible to it.
type checker struct {
	world *world

	mu       sync.Mutex
	sessions map[string]*lease
	holds    []*hold
	windows  []window
	// floor is the highest index and the highest token of any answer.
	floor position
	// exact has the grants whose index is known.
	exact []position
}

type position struct{ index, token uint64 }

// lease is a session as its client knows it.
type lease struct {
	id  string
	ttl time.Duration
	// renewed is when the last acknowledged keepalive was sent, tried when the last
	// keepalive was answered or failed.
	renewed, tried time.Time
	// closing is set before the client closes the session.
	closing bool
}

// lives reports whether the session certainly has not expired.
func (l *lease) lives(now time.Time) bool {
	return l == nil || !l.closing && now.Before(l.renewed.Add(l.ttl))
}

// hold is one granted name.
type hold struct {
	name   name
	run    string
	token  uint64
	lease  *lease
	acked  time.Time
	shared bool
	tree   bool
	// releasing is set before the client releases the hold, released when that is
	// acknowledged.
	releasing bool
	released  time.Time
}

// name is a key, or a reference if its limit is zero.
type name struct {
	text  string
	limit int
}

func (n name) String() string { return fmt.Sprintf("%s/%d", n.text, n.limit) }

// certainlyHeld reports whether the client may rely on the hold.
func (h *hold) certainlyHeld(now time.Time) bool { return !h.releasing && h.lease.lives(now) }

func (h *hold) String() string {
	return fmt.Sprintf("%s of %s, token %d, granted by %s", h.name, h.run, h.token, h.acked.Format("05.000000"))
}

// conflicts reports whether the two holds must not exist at once. It ignores
// semaphores.
func (h *hold) conflicts(o *hold) bool {
	if h.run == o.run || h.shared && o.shared || (h.name.limit > 0) != (o.name.limit > 0) || h.name.limit > 1 {
		return false
	}
	return h.name == o.name ||
		h.tree && strings.HasPrefix(o.name.text, h.name.text+"/") ||
		o.tree && strings.HasPrefix(h.name.text, o.name.text+"/")
}

// opened records a session that the client requested at asked.
func (b *checker) opened(id string, ttl time.Duration, asked time.Time) *lease {
	b.mu.Lock()
	defer b.mu.Unlock()
	l := &lease{id: id, ttl: ttl, renewed: asked, tried: time.Now()}
	b.sessions[id] = l
	return l
}

// kept records the end of a keepalive that was sent at sent.
func (b *checker) kept(l *lease, sent time.Time, acknowledged bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	l.tried = time.Now()
	if acknowledged && sent.After(l.renewed) {
		l.renewed = sent
	}
}

// triedAt returns when the last keepalive ended.
func (b *checker) triedAt(l *lease) time.Time {
	b.mu.Lock()
	defer b.mu.Unlock()
	return l.tried
}

// isCertain reports whether the hold's session certainly lives.
func (b *checker) isCertain(h *hold) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return h.lease.lives(time.Now())
}

// gone checks an answer that says that the session does not exist.
func (b *checker) gone(l *lease, what string) {
	b.mu.Lock()
	early := l.lives(time.Now())
	left := time.Until(l.renewed.Add(l.ttl))
	l.closing = true
	b.holds = slices.DeleteFunc(b.holds, func(h *hold) bool { return h.lease == l })
	b.mu.Unlock()
	if early {
		b.world.violated("session %s ended %v before its TTL of %v was over, said %s", l.id, left, l.ttl, what)
	}
}

// closing records that the client is about to close the session.
func (b *checker) closing(l *lease) {
	b.mu.Lock()
	defer b.mu.Unlock()
	l.closing = true
}

// begin returns the position that every later answer must reach.
func (b *checker) begin() position {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.floor
}

// answered checks the index of an answer that must not be stale.
func (b *checker) answered(from position, index uint64, what string) {
	if index == 0 {
		return
	}
	if index < from.index {
		b.world.violated("%s: answer of index %d, but %d was acknowledged before it was asked", what, index, from.index)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.floor.index = max(b.floor.index, index)
}

// granted checks and records a grant. from is the floor at the first request; index is
// zero unless it is the index of the grant itself.
func (b *checker) granted(from position, index uint64, granted ...*hold) {
	b.checkWindows(granted[0])
	b.mu.Lock()
	wrong := ""
	now := time.Now()
	for _, h := range granted {
		h.acked = now
		if h.token <= from.token {
			wrong = fmt.Sprintf("%v: token %d was acknowledged before it was asked for", h, from.token)
		}
		others := 0
		for _, o := range b.holds {
			switch {
			case o.token == h.token && o.run != h.run:
				wrong = fmt.Sprintf("one token for two: %v, and %v", o, h)
			case !o.certainlyHeld(now) || o.run == h.run:
			case h.conflicts(o) && h.certainlyHeld(now):
				wrong = fmt.Sprintf("two holds at once: %v, and %v", o, h)
			case o.name == h.name && h.name.limit > 1:
				others++
			}
		}
		if others >= h.name.limit && h.name.limit > 1 && h.certainlyHeld(now) {
			wrong = fmt.Sprintf("%v: %d others hold it", h, others)
		}
		b.floor.token = max(b.floor.token, h.token)
		if index > 0 {
			b.exact = append(b.exact, position{index, h.token})
		}
	}
	b.holds = append(b.holds, granted...)
	b.mu.Unlock()
	b.world.counters.grants.Add(int64(len(granted)))
	if wrong != "" {
		b.world.violated("%s", wrong)
	}
}

// releasing records that the client is about to release the holds.
func (b *checker) releasing(holds ...*hold) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, h := range holds {
		h.releasing = true
	}
}

// released records that a release was acknowledged.
func (b *checker) released(holds ...*hold) {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	for _, h := range holds {
		h.released = now
	}
	b.holds = slices.DeleteFunc(b.holds, func(h *hold) bool {
		return !h.released.IsZero() && now.Sub(h.released) > releasedKept
	})
}

// forget drops holds whose state is unknown from now on.
func (b *checker) forget(holds ...*hold) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.holds = slices.DeleteFunc(b.holds, func(h *hold) bool { return slices.Contains(holds, h) })
}

// lost checks a release that was refused because the run does not hold the name.
func (b *checker) lost(wasCertain bool, holds []*hold) {
	if wasCertain {
		b.world.violated("lost: %v", holds)
	}
	b.forget(holds...)
}

// read checks a linearizable read that began at began and showed the holds with these
// tokens.
func (b *checker) read(n name, began time.Time, tokens []uint64) {
	b.world.counters.reads.Add(1)
	b.mu.Lock()
	now, wrong := time.Now(), ""
	for _, h := range b.holds {
		if h.name != n {
			continue
		}
		shown := slices.Contains(tokens, h.token)
		switch {
		case !shown && h.acked.Before(began) && h.certainlyHeld(now):
			wrong = fmt.Sprintf("a read that began at %s does not show %v", began.Format("05.000000"), h)
		case shown && !h.released.IsZero() && h.released.Before(began):
			wrong = fmt.Sprintf("a read that began at %s shows %v, which was released", began.Format("05.000000"), h)
		}
	}
	b.mu.Unlock()
	if wrong != "" {
		b.world.violated("%s", wrong)
	}
}

// close checks that tokens increase with the indices.
func (b *checker) close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	slices.SortFunc(b.exact, func(x, y position) int { return int(int64(x.token) - int64(y.token)) })
	for i := 1; i < len(b.exact); i++ {
		if b.exact[i].index < b.exact[i-1].index {
			b.world.violated("token %d was granted at index %d, the later token %d at %d",
				b.exact[i-1].token, b.exact[i-1].index, b.exact[i].token, b.exact[i].index)
		}
	}
}
