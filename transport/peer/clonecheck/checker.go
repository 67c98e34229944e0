package clonecheck

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"lockd/internal/chans"
	"lockd/internal/waitgroup"
)

// Config says who this node is. ID, Store and OnFatal must be set.
type Config struct {
	// ID is this node's member id. No other member ever has or had it.
	ID string
	// Store keeps what this node has in common with each other member, see File.
	Store Store
	// OnFatal is called at most once, when this process must end: another member has shown that it is
	// a copy of a node (ErrRunsElsewhere, ErrOutdated), or its store has failed (ErrStore). The reason
	// tells an operator what happened and what to do. By then all meetings are ending, and there will
	// be no others. OnFatal must not wait for Close.
	OnFatal func(reason error)

	// Interval is the time from the start of one replacement of the number that two members have in
	// common to the start of the next. The package comment says how far a directory can go back
	// unnoticed. The default is DefaultInterval.
	Interval time.Duration
	// Random is optional. It may be read from several goroutines.
	Random io.Reader
}

// A Checker meets the other members for one process. All methods may be called from any goroutine.
type Checker struct {
	config  Config
	process string // identifies this process
	records *records
	ctx     context.Context
	end     context.CancelCauseFunc
	failed  sync.Once // calls OnFatal
	hear    sync.Once // closes heard
	serving waitgroup.Group

	mu sync.Mutex
	// meetings has at most one meeting with each member.
	meetings map[string]*Meeting
	// former has the last complete meeting with each member, until another process takes its place.
	former map[string]formerMeeting
	// unreachable lists the members that could not be reached since the start, and tried those whose
	// connection has ended.
	unreachable, tried map[string]bool
	// heard is closed when this process has heard of each member in the first round.
	heard chan struct{}
	// changed is closed and replaced when FirstRound may have to look again.
	changed chan struct{}
}

// New reads the records of the node. Only one process may use a store.
func New(config Config) (*Checker, error) {
	config.Interval = cmp.Or(config.Interval, DefaultInterval)
	config.Random = cmp.Or(config.Random, rand.Reader)
	c := &Checker{
		config:   config,
		meetings: make(map[string]*Meeting), unreachable: make(map[string]bool), tried: make(map[string]bool),
		former: make(map[string]formerMeeting), heard: make(chan struct{}), changed: make(chan struct{}),
	}
	var err error
	if c.records, err = loadRecords(config.Store, c.fatal); err != nil {
		return nil, err
	}
	c.process = fmt.Sprintf("%016x", c.random())
	c.ctx, c.end = context.WithCancelCause(context.Background())
	return c, nil
}

// random returns a random number. It panics if there is no randomness, as crypto/rand does.
func (c *Checker) random() uint64 {
	var b [8]byte
	if _, err := io.ReadFull(c.config.Random, b[:]); err != nil {
		panic(fmt.Sprintf("clonecheck: no randomness: %v", err))
	}
	return binary.BigEndian.Uint64(b[:])
}

// Serve meets another member on a connection that the two have just opened, and stays until the
// connection ends. It then closes the connection and returns why. The caller has verified that
// the other side is this member or a copy of it.
//
// The member with the lower id dials. After an error it dials again a little later, with some
// randomness in the delay, unless the error is ErrRemoved. It also dials a new address of the
// member while a meeting exists, because a copy may have announced it.
func (c *Checker) Serve(ctx context.Context, member string, conn net.Conn) error {
	if !c.serving.Add() {
		return errors.Join(ErrClosed, conn.Close())
	}
	defer c.serving.Done()
	m := &Meeting{checker: c, member: member, gone: make(chan struct{}), lost: make(chan refusal, 1)}
	m.connection = newConnection(ctx, conn, c.who, m.noteSlow)
	defer context.AfterFunc(c.ctx, func() { m.end(context.Cause(c.ctx)) })()
	m.tasks.Go(m.read)
	m.tasks.Go(m.write)
	err := m.serve()
	c.remove(m)
	if refused := (refusal{}); errors.As(err, &refused) {
		err = m.refuse(refused)
	}
	m.end(err)
	m.tasks.Wait()
	return fmt.Errorf("%s: %w", member, err)
}

// Met returns the meeting with a member, or nil. This node must not vote for the member, acknowledge
// its messages or serve it in another way without a meeting.
func (c *Checker) Met(member string) *Meeting {
	c.mu.Lock()
	defer c.mu.Unlock()
	if m := c.meetings[member]; m != nil && m.met() {
		return m
	}
	return nil
}

// Admit returns the meeting that a connection belongs to, or nil if the process at its other end is
// not the one that this process has met. The other process sends the ticket when it opens the
// connection, see Meeting.Ticket.
func (c *Checker) Admit(member, ticket string) *Meeting {
	c.mu.Lock()
	defer c.mu.Unlock()
	if m := c.meetings[member]; m != nil && m.ctx.Err() == nil && m.hasTicket(ticket) {
		return m
	}
	return nil
}

// Unreachable says that a member could not be reached just now, so that FirstRound does not wait for
// it.
func (c *Checker) Unreachable(member string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.unreachable[member] = true
	c.notify()
}

// FirstRound waits until this process has met each of the members that can be reached. No meeting is
// complete before it is called, and the process must not take part in anything before it returns: a
// member that it has not met yet may know another process with the id of one that it has met.
//
// FirstRound gives up on a member after 5 s. The caller tells it at once whom it cannot reach, see
// Unreachable. The search for copies needs no disk, so it fits into that time. With slow disks a
// meeting may become complete only after FirstRound has returned.
func (c *Checker) FirstRound(ctx context.Context, members []string) error {
	soon, cancel := context.WithTimeout(ctx, firstRoundTimeout)
	defer cancel()
	defer context.AfterFunc(c.ctx, cancel)()
	c.await(soon, members, func(member string, m *Meeting) bool { return c.tried[member] || m != nil && m.verified })
	c.hear.Do(func() { close(c.heard) })
	c.await(soon, members, func(_ string, m *Meeting) bool { return m != nil && m.met() })
	if c.ctx.Err() != nil {
		return context.Cause(c.ctx)
	}
	return ctx.Err()
}

// await waits until each member is unreachable or done, or until ctx ends.
func (c *Checker) await(ctx context.Context, members []string, done func(string, *Meeting) bool) {
	for {
		c.mu.Lock()
		changed := c.changed
		missing := slices.ContainsFunc(members, func(member string) bool {
			return !c.unreachable[member] && !done(member, c.meetings[member])
		})
		c.mu.Unlock()
		if !missing {
			return
		}
		if !chans.Await(ctx, changed) {
			return
		}
	}
}

// Forget ends the meeting with a member that was removed from the cluster. Serve returns ErrRemoved
// for this member from then on, also after a restart.
func (c *Checker) Forget(member string) error {
	if !c.serving.Add() {
		return ErrClosed
	}
	defer c.serving.Done()
	saved := c.records.forget(member)
	c.mu.Lock()
	m := c.meetings[member]
	c.mu.Unlock()
	if m != nil {
		m.end(ErrRemoved)
		<-m.gone
	}
	<-saved.done
	return saved.err
}

// Close ends all meetings and waits until each Serve has returned and the store is no longer used.
func (c *Checker) Close() {
	c.end(ErrClosed)
	_ = c.serving.Wait(context.Background()) // this context does not end
	c.records.saving.Wait()
}

// fatal ends all meetings for good.
func (c *Checker) fatal(reason error) {
	c.failed.Do(func() {
		c.end(reason)
		c.config.OnFatal(reason)
	})
}

// remove makes room for another meeting with the same member.
func (c *Checker) remove(m *Meeting) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.meetings[m.member] == m {
		delete(c.meetings, m.member)
		if m.ticket != (number{}) {
			c.former[m.member] = formerMeeting{process: m.process, ticket: m.ticket, tickets: m.tickets}
		}
	}
	c.tried[m.member] = true
	c.notify()
	close(m.gone)
}

// notify wakes FirstRound. The caller holds mu.
func (c *Checker) notify() {
	close(c.changed)
	c.changed = make(chan struct{})
}

// hostOf returns the other side's host, without the port, which says nothing if it has dialled.
func hostOf(conn net.Conn) string {
	address := conn.RemoteAddr().String()
	if host, _, err := net.SplitHostPort(address); err == nil {
		return host
	}
	return address
}
