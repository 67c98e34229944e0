package clonecheck

import (
	"context"
	"fmt"
	"sync"
	"time"

	"lockd/internal/chans"
)

// place makes m the only meeting with its member. A process that this one has accepted and that
// still answers keeps its place; then m is refused. A process that does not answer is forgotten.
func (c *Checker) place(m *Meeting) error {
	for {
		c.mu.Lock()
		old := c.meetings[m.member]
		if old == nil {
			c.meetings[m.member] = m
			if c.former[m.member].process != m.process {
				delete(c.former, m.member)
			}
			c.mu.Unlock()
			return nil
		}
		c.mu.Unlock()
		switch alive := old.answers(); {
		case !alive:
			if !chans.Await(m.ctx, old.gone) {
				return context.Cause(m.ctx)
			}
		case old.process == m.process:
			return ErrAlreadyMet
		case old.age() > 0:
			return runsElsewhere(c.config.ID, m.member, hostOf(old.conn))
		default: // it may yet be refused, so that m is the right one
			return ErrContested
		}
	}
}

// agree makes sure that this process and all that it has met know the same process behind each id:
// it asks the others about m, and m about the others. Each member does so when it meets another one.
// Of two meetings whose other ends have met each other, at least the later one finds the conflict.
func (c *Checker) agree(m *Meeting) error {
	c.mu.Lock()
	m.verified = true
	c.notify()
	c.mu.Unlock()
	if !chans.Await(m.ctx, c.heard) { // from here on, this process knows whom to ask
		return context.Cause(m.ctx)
	}
	c.mu.Lock()
	var others []*Meeting
	for _, o := range c.meetings {
		if o != m && o.verified {
			others = append(others, o)
		}
	}
	c.mu.Unlock()
	var asking sync.WaitGroup
	for _, o := range others {
		asking.Go(func() { c.compare(o, m) })
		asking.Go(func() { c.compare(m, o) })
	}
	asking.Wait()
	return nil // if m has lost, its next step says so
}

// compare asks the witness whether another process has the id of m's member. The process that was
// accepted earlier stays.
func (c *Checker) compare(witness, m *Meeting) {
	for deadline := time.Now().Add(agreeTimeout); m.ctx.Err() == nil; {
		other, ok := witness.ask(message{Kind: kindWho, Member: m.member, Process: m.process}, questionTimeout)
		switch {
		case !ok:
			witness.end(fmt.Errorf("%w to a question about %s", ErrSilent, m.member))
			return
		case other.Process == "":
			return
		case other.Age > m.age():
			m.lose(runsElsewhere(witness.member, m.member, other.Address))
			return
		case time.Now().After(deadline): // neither process is accepted, because each waits for the other
			m.end(ErrContested)
			return
		}
		// The witness asks, too, and will refuse the other process.
		if !chans.Sleep(m.ctx, agreeEvery) {
			return
		}
	}
}

// who answers a question about another member: it returns the process that this one is connected to,
// if it is another one than the question says and if it is alive.
func (c *Checker) who(question message) message {
	c.mu.Lock()
	m := c.meetings[question.Member]
	known := m != nil && m.verified && m.process != question.Process
	c.mu.Unlock()
	if !known || !m.answers() {
		return message{}
	}
	return message{Process: m.process, Age: m.age(), Address: hostOf(m.conn)}
}
