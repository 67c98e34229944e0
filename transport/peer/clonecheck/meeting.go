package clonecheck

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"lockd/internal/chans"
)

// A Meeting is a connection between this process and the process that is the other member.
type Meeting struct {
	*connection
	checker *Checker
	member  string
	process string        // of the other side
	gone    chan struct{} // is closed once this meeting changes no more records
	lost    chan refusal  // tells serve to refuse the other process

	// Guarded by Checker.mu.
	verified bool      // the other side has no old copy of a directory
	since    time.Time // when this side accepted the other process; zero before
	isSlow   bool      // a write of either side has taken slowWrite
	tickets  []number  // the newest numbers of this meeting
	ticket   number    // the newest one that both sides have written; zero before the first one
}

// Done returns a channel that is closed when the meeting has ended. Connections that were
// admitted with its ticket must then be closed.
func (m *Meeting) Done() <-chan struct{} { return m.ctx.Done() }

// Conn returns the connection that was passed to Checker.Serve.
func (m *Meeting) Conn() net.Conn { return m.conn }

// Ticket returns what this process must show when it opens another connection to the other one.
// It is valid for at least one interval.
func (m *Meeting) Ticket() string {
	m.checker.mu.Lock()
	defer m.checker.mu.Unlock()
	return m.ticket.String()
}

// serve meets the other member and stays until the connection ends. The steps are: tell each other
// which process this is, ping the last process of the other member, look for an old copy, look for a
// new copy, and then replace the shared number again and again.
func (m *Meeting) serve() error {
	m.send(message{Kind: kindHello, Process: m.checker.process})
	hello, err := m.next(kindHello)
	if err != nil {
		return err
	}
	m.process = hello.Process
	if err := m.checker.place(m); err != nil {
		return err
	}
	if err := m.compareNumbers(); err != nil {
		return err
	}
	if err := m.checker.agree(m); err != nil {
		return err
	}
	m.send(message{Kind: kindReady})
	if _, err := m.next(kindReady); err != nil {
		return err
	}
	m.checker.mu.Lock()
	m.since = time.Now()
	m.resume()
	m.checker.mu.Unlock()
	if m.checker.config.ID > m.member {
		return m.lead()
	}
	return m.follow()
}

// next waits for a step that the other side takes without its disk.
func (m *Meeting) next(want kind) (message, error) {
	return m.nextBefore(want, time.After(stepTimeout))
}

// nextAfterWrite waits for a step that needs the other side's disk, for as long as the other process
// gives signs of life.
func (m *Meeting) nextAfterWrite(want kind) (message, error) { return m.nextBefore(want, nil) }

func (m *Meeting) nextBefore(want kind, timeout <-chan time.Time) (message, error) {
	select {
	case r := <-m.lost: // takes precedence over a step that has arrived, too
		return message{}, r
	default:
	}
	select {
	case r := <-m.lost:
		return message{}, r
	case got := <-m.steps:
		switch got.Kind {
		case kindRefused:
			return message{}, m.isCopy(got)
		case want:
			return got, nil
		}
		return message{}, fmt.Errorf("%w: %s instead of %s", ErrProtocol, got.Kind, want)
	case <-timeout:
		return message{}, fmt.Errorf("%w: no %s message for %v", ErrSilent, want, stepTimeout)
	case <-m.ctx.Done():
		return message{}, context.Cause(m.ctx)
	}
}

// compareNumbers finds out whether the other process or this one has an old copy of a directory.
func (m *Meeting) compareNumbers() error {
	c := m.checker
	known := c.records.get(m.member)
	if known.Removed {
		return ErrRemoved
	}
	mine := side{id: c.config.ID, number: known.Number, next: known.Next}
	m.send(message{Kind: kindNumbers, Number: mine.number, Next: mine.next, Written: known.Written})
	got, err := m.next(kindNumbers)
	if err != nil {
		return err
	}
	theirs := side{id: m.member, number: got.Number, next: got.Next}
	if mine.fits(theirs) {
		return nil
	}
	if theirs.outdated(mine) {
		return outdated(c.config.ID, m.member, known, record{Number: got.Number, Written: got.Written})
	}
	// The other side comes to the same result and says so.
	_, err = m.next(kindRefused)
	return err
}

// lead replaces the number of the two members, now and in each interval.
func (m *Meeting) lead() error {
	c := m.checker
	if next := c.records.get(m.member).Next; next != (number{}) {
		// An earlier meeting was interrupted. Only the other side knows whether it has this number.
		if err := m.replace(next); err != nil {
			return err
		}
	}
	for {
		began := time.Now()
		next := number{count: c.records.get(m.member).Number.count + 1, random: c.random()}
		if err := m.replace(next); err != nil {
			return err
		}
		if err := rest(m, time.After(c.config.Interval-time.Since(began))); err != nil {
			return err
		}
	}
}

// replace writes the next number on both sides. This side accepts the last one, too, until the other
// side has written the next one.
func (m *Meeting) replace(next number) error {
	if err := m.save(m.checker.records.get(m.member).Number, next); err != nil {
		return err
	}
	m.addTicket(next)
	m.send(message{Kind: kindNext, Number: next})
	if _, err := m.nextAfterWrite(kindWritten); err != nil {
		return err
	}
	if err := m.save(next, number{}); err != nil {
		return err
	}
	m.confirm(next)
	m.send(message{Kind: kindConfirmed})
	return nil
}

// save returns when the numbers are on disk. If the meeting ends first, the write goes on without it.
func (m *Meeting) save(common, next number) error {
	saved, err := m.checker.records.set(m.member, common, next)
	if err != nil {
		return err
	}
	defer time.AfterFunc(slowWrite, func() {
		m.send(message{Kind: kindAlive, Slow: true})
		m.noteSlow()
	}).Stop()
	if err := rest(m, saved.done); err != nil {
		return err
	}
	return saved.err
}

// rest waits for over, at a time when the other side has no step to take but a refusal.
func rest[T any](m *Meeting, over <-chan T) error {
	select {
	case <-over:
		return nil
	case r := <-m.lost:
		return r
	case got := <-m.steps:
		if got.Kind == kindRefused {
			return m.isCopy(got)
		}
		return fmt.Errorf("%w: unexpected %s", ErrProtocol, got.Kind)
	case <-m.ctx.Done():
		return context.Cause(m.ctx)
	}
}

// follow writes each number that the other side has chosen.
func (m *Meeting) follow() error {
	c := m.checker
	for {
		got, err := m.nextAfterWrite(kindNext)
		if err != nil {
			return err
		}
		if known := c.records.get(m.member).Number; got.Number != known && got.Number.count <= known.count {
			return fmt.Errorf("%w: the number %v follows %v", ErrProtocol, got.Number, known)
		}
		if err := m.save(got.Number, number{}); err != nil {
			return err
		}
		m.addTicket(got.Number)
		m.send(message{Kind: kindWritten})
		if _, err := m.nextAfterWrite(kindConfirmed); err != nil {
			return err
		}
		m.confirm(got.Number)
	}
}

// refuse tells the other process that it is a copy, and gives it a moment to read that.
func (m *Meeting) refuse(r refusal) error {
	m.send(message{Kind: kindRefused, Outdated: errors.Is(r.reason, ErrOutdated), Text: r.what + ". " + r.advice})
	for over := time.After(refusalTimeout); ; {
		select {
		case got := <-m.steps:
			if got.Kind == kindRefused {
				return fmt.Errorf("%w: %s", ErrTwoClusters, got.Text)
			}
			continue
		case <-over:
		case <-m.ctx.Done():
		}
		return fmt.Errorf("%w: %w", ErrRefused, r)
	}
}

// hasTicket reports whether the text is one of the newest numbers. The caller holds Checker.mu.
func (m *Meeting) hasTicket(text string) bool {
	return slices.ContainsFunc(m.tickets, func(n number) bool { return n.String() == text })
}

// age returns for how long this process has accepted the other one, or zero if it has not yet.
func (m *Meeting) age() time.Duration {
	m.checker.mu.Lock()
	defer m.checker.mu.Unlock()
	if m.since.IsZero() {
		return 0
	}
	return max(time.Since(m.since), 1)
}

// met reports whether the members have met and are still connected. The caller holds Checker.mu.
func (m *Meeting) met() bool { return m.ticket != (number{}) && m.ctx.Err() == nil }

// lose makes the goroutine that serves m refuse the other process.
func (m *Meeting) lose(r refusal) {
	chans.TrySend(m.lost, r) // a meeting loses only once
}

// addTicket accepts a number as a ticket, besides the last ones.
func (m *Meeting) addTicket(n number) {
	m.checker.mu.Lock()
	defer m.checker.mu.Unlock()
	if !slices.Contains(m.tickets, n) {
		m.tickets = append(m.tickets[max(0, len(m.tickets)-2):], n)
	}
}

// confirm notes that both members have written a number. The first one completes the meeting.
func (m *Meeting) confirm(n number) {
	m.checker.mu.Lock()
	defer m.checker.mu.Unlock()
	m.ticket = n
	m.checker.notify()
}

// isCopy ends this process, because the other side has refused it.
func (m *Meeting) isCopy(got message) error {
	reason := ErrRunsElsewhere
	if got.Outdated {
		reason = ErrOutdated
	}
	err := fmt.Errorf("%w: %s", reason, got.Text)
	m.checker.fatal(err)
	return err
}
