package peer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"lockd/internal/chans"
	"lockd/internal/clusterkey"
	"lockd/internal/coalesce"
	"lockd/transport/peer/addressbook"
)

// A Greeting is what a node says of itself.
type Greeting struct {
	ID string
	// ClusterID is empty if the node belongs to no cluster yet. Founding then has the names of
	// the members that it wants to found one with.
	ClusterID string
	Founding  []string
	// HasBegun is false if the node wants to join its cluster and has nothing of the log yet.
	HasBegun bool
	// Book has the addresses of the cluster's members.
	Book []addressbook.Entry
}

// Greet asks the node at address who it is. Members of a cluster also tell each other which
// addresses they know.
func (p *Peer) Greet(ctx context.Context, address string) (*Greeting, error) {
	conn, w, err := p.greet(ctx, address, "", hello{Book: p.announcements(), Callers: p.rememberedCallers()})
	if err != nil {
		return nil, err
	}
	p.learn(w.Cluster, w.Book)
	p.learnCallers(w.Cluster, w.Callers)
	return &Greeting{ID: conn.caller.ID, ClusterID: w.Cluster, Founding: w.Founding, HasBegun: w.HasBegun, Book: w.Book}, nil
}

// greet is dialAddress for a greeting, which ends with its handshake. The connection is closed.
func (p *Peer) greet(ctx context.Context, address, id string, h hello) (*memberConn, *welcome, error) {
	h.Purpose = purposeGreet
	conn, w, err := p.dialAddress(ctx, address, id, h)
	if err == nil {
		_ = conn.Close()
	}
	return conn, w, err
}

// announcements returns the address book of a member. A node without a cluster announces nothing, because
// its id may change.
func (p *Peer) announcements() []addressbook.Entry {
	if p.config.ClusterID == "" {
		return nil
	}
	// A removed member stays in the book until forgetRemoved runs. A newcomer would count it, and try to reach it.
	return slices.DeleteFunc(p.config.Book.Entries(), func(e addressbook.Entry) bool { return p.isRemoved(e.ID) })
}

// learn adds what another member knows to the address book, except for members that were
// removed.
func (p *Peer) learn(cluster string, book []addressbook.Entry) {
	if cluster != p.config.ClusterID {
		return
	}
	book = slices.DeleteFunc(slices.Clone(book), func(e addressbook.Entry) bool { return p.isRemoved(e.ID) })
	if p.config.Book.Learn(book) {
		chans.TrySend(p.unsaved, struct{}{})
		p.meetSoon()
		p.greetSoon()
	}
}

// saveBook writes the address book after each change, so that no handshake waits for the disk.
func (p *Peer) saveBook() {
	for isOpen := true; isOpen; {
		isOpen = chans.Await(p.ctx, p.unsaved) && p.ctx.Err() == nil
		err := p.config.Book.Save()
		p.saving.Set(err)
		if err != nil {
			p.config.Logger.Error("cannot keep the members' addresses", "error", err)
			chans.Sleep(p.ctx, saveRetry)
			chans.TrySend(p.unsaved, struct{}{})
		}
	}
}

func (p *Peer) greetSoon() { chans.TrySend(p.news, struct{}{}) }

// greetAll greets the node at each address that this one knows, again and again, because
// another member may have it by now. It passes on what is new at once.
func (p *Peer) greetAll() {
	for {
		var failures atomic.Int64
		var greeting sync.WaitGroup
		p.noteFound(p.config.Book.Address(p.config.ID), p.config.ID, nil)
		for _, address := range p.knownAddresses() {
			greeting.Go(func() {
				found, err := p.Greet(p.ctx, address)
				if err != nil {
					p.config.Logger.Debug("cannot greet", "address", address, "error", err)
					failures.Add(1)
					found = new(Greeting)
				}
				p.noteFound(address, found.ID, err)
				if err == nil && p.awaitsMeeting(found.ID) {
					failures.Add(1)
				}
			})
		}
		greeting.Wait()
		pause := greetEvery
		if failures.Load() > 0 {
			pause = greetRetry
		}
		select {
		case <-p.ctx.Done():
			return
		case <-p.news:
		case <-time.After(pause):
		}
	}
}

// awaitsMeeting reports whether this node still has to meet a member. The greeting is then repeated,
// because the member may crash before it has saved the address that it must dial.
func (p *Peer) awaitsMeeting(id string) bool {
	_, err := p.meetingWith(id)
	return err != nil && p.config.Book.Address(id) != ""
}

// noteFound notes which of the members that have announced an address cannot be reached there.
// found is the member that answers, and err says why there is none.
func (p *Peer) noteFound(address, found string, err error) {
	for _, entry := range p.config.Book.Entries() {
		if entry.Address != address {
			continue
		}
		trouble := err
		if err == nil && entry.ID != found {
			trouble = fmt.Errorf("%w: %s", clusterkey.ErrOtherMember, found)
		}
		p.noteTrouble(entry.ID, trouble)
		if trouble != nil && p.config.Checker != nil {
			p.config.Checker.Unreachable(entry.ID)
		}
	}
}

// knownAddresses returns the addresses at which other members may be.
func (p *Peer) knownAddresses() []string {
	addresses := slices.Clone(p.config.Contacts)
	for _, entry := range p.config.Book.Entries() {
		addresses = append(addresses, entry.Address)
	}
	slices.Sort(addresses)
	own := p.config.Book.Address(p.config.ID)
	return slices.DeleteFunc(slices.Compact(addresses), func(address string) bool { return address == own })
}

func (p *Peer) isRemoved(id string) bool { return p.config.Membership.RemovalAdvice(id) != "" }

// forgetAllRemoved looks for members that have left the cluster until the port is closed.
func (p *Peer) forgetAllRemoved() {
	for chans.Await(p.ctx, coalesce.Next(forgetEvery)) {
		p.forgetRemoved()
	}
}

// forgetRemoved removes what this node keeps about members that have left the cluster. It thereby
// ends the connections with them. When they dial again, they learn that they were removed.
func (p *Peer) forgetRemoved() {
	for _, entry := range p.config.Book.Entries() {
		if !p.isRemoved(entry.ID) {
			continue
		}
		err := p.config.Book.Forget(entry.ID)
		if p.config.Checker != nil {
			err = errors.Join(err, p.config.Checker.Forget(entry.ID))
		}
		if err != nil {
			p.config.Logger.Error("cannot forget a former member", "member", entry.ID, "error", err)
		}
	}
}
