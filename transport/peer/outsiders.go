package peer

import (
	"cmp"
	"crypto/tls"
	"maps"
	"slices"
	"sync"
	"time"

	"lockd/internal/memberid"
)

// An Outsider is a member of another cluster that calls this node. It expects one of its own members at
// this address.
type Outsider struct {
	IP string
	// ID is empty if the caller has refused this node's certificate, and so has not shown its own. Any
	// stranger can pose as such a caller.
	ID string
}

func (o Outsider) String() string { return cmp.Or(memberid.Name(o.ID), "a node") + " at " + o.IP }

// Outsiders returns those that have called in the last ten seconds. A member calls a missing one about once
// a second.
func (p *Peer) Outsiders() []Outsider { return p.outsiders.list() }

// isOfferOfMember tells clusterkey.ClientConfig from newcomers, HTTP clients and scanners.
func isOfferOfMember(offer *tls.ClientHelloInfo) bool {
	return offer.ServerName == "" && len(offer.SupportedProtos) == 0 &&
		slices.Equal(offer.SupportedVersions, []uint16{tls.VersionTLS13})
}

// outsiders records the last call of each Outsider.
type outsiders struct {
	mu       sync.Mutex
	calledAt map[Outsider]time.Time
}

// noteRefused is note, but forgets a caller that exits because of the refusal.
func (s *outsiders) noteRefused(o Outsider, refusal string) {
	if refusal != refusedSuperseded {
		s.note(o)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.calledAt, o)
}

func (s *outsiders) note(o Outsider) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.expire()
	if s.calledAt == nil {
		s.calledAt = make(map[Outsider]time.Time)
	}
	room := maxOutsiders
	if o.ID == "" { // strangers must not crowd out the callers that have the key
		room /= 2
	}
	if _, isKnown := s.calledAt[o]; isKnown || len(s.calledAt) < room {
		s.calledAt[o] = time.Now()
	}
}

func (s *outsiders) list() []Outsider {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.expire()
	return slices.SortedFunc(maps.Keys(s.calledAt), func(a, b Outsider) int {
		return cmp.Or(cmp.Compare(a.ID, b.ID), cmp.Compare(a.IP, b.IP))
	})
}

func (s *outsiders) expire() {
	maps.DeleteFunc(s.calledAt, func(_ Outsider, at time.Time) bool { return time.Since(at) > outsiderMemory })
}
