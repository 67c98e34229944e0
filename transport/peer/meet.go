package peer

import (
	"context"
	"math/rand/v2"
	"sync"

	"lockd/internal/chans"
	"lockd/transport/peer/addressbook"
)

// Meet waits until this node has met all members that it can reach. It must not take part in
// anything before, because it may be a copy.
func (p *Peer) Meet(ctx context.Context) error {
	if p.config.Checker == nil {
		return nil
	}
	var members []string
	for _, entry := range p.config.Book.Entries() {
		if entry.ID != p.config.ID {
			members = append(members, entry.ID)
		}
	}
	p.meetSoon() // the book may have grown since Listen
	return p.config.Checker.FirstRound(ctx, members)
}

// meetAll keeps a meeting with each member that has a higher id. The members with a lower id
// dial this one. If a member announces another address, it may be a copy, so that both
// addresses are dialled.
func (p *Peer) meetAll() {
	type place struct{ member, address string }
	var mu sync.Mutex
	meeting := make(map[place]bool)
	dial := func(entry addressbook.Entry) {
		at := place{entry.ID, entry.Address}
		mu.Lock()
		defer mu.Unlock()
		if entry.ID <= p.config.ID || meeting[at] {
			return
		}
		meeting[at] = p.running.Go(func() {
			p.meet(entry)
			mu.Lock()
			defer mu.Unlock()
			delete(meeting, at)
			p.meetSoon()
		})
	}
	for {
		for _, entry := range p.config.Book.Entries() {
			dial(entry)
		}
		select {
		case caller := <-p.callers:
			dial(caller)
		case <-p.unmet:
		case <-p.ctx.Done():
			return
		}
	}
}

// meetSoon has meetAll look for members without a meeting.
func (p *Peer) meetSoon() { chans.TrySend(p.unmet, struct{}{}) }

// meetCaller has meetAll dial a member that has greeted this one, at the address that it has
// announced. The address book may have another one by now, if the member has a copy.
func (p *Peer) meetCaller(id string, h *hello) {
	entry, found := h.announced(id)
	if !found || h.Cluster != p.config.ClusterID || p.config.Checker == nil {
		return
	}
	chans.TrySend(p.callers, entry) // a caller that is dropped greets again
}

// meet dials a member and stays until the meeting has ended, and then a little longer.
func (p *Peer) meet(entry addressbook.Entry) {
	conn, _, err := p.dialAddress(p.ctx, entry.Address, entry.ID, hello{Purpose: purposeMeet, Book: p.announcements()})
	p.noteTrouble(entry.ID, err)
	if err != nil {
		p.config.Checker.Unreachable(entry.ID)
	} else {
		p.serveMeeting(conn, entry.Address)
	}
	chans.Sleep(p.ctx, redialAfter/2+rand.N(redialAfter))
}

// serveMeeting returns when the meeting on conn has ended. The other process listens at address.
func (p *Peer) serveMeeting(conn *memberConn, address string) {
	defer conn.Close()
	member := conn.caller.ID
	conn.address = address
	err := p.config.Checker.Serve(p.ctx, member, conn)
	p.running.Go(func() { p.probe(member, address) })
	p.config.Logger.Debug("a meeting ended", "member", member, "cause", err)
	p.greetSoon() // which says why the member is gone
}
