package peer

import (
	"cmp"
	"crypto/tls"
	"maps"
	"slices"
	"sync"
	"time"

	"lockd/internal/clusterid"
	"lockd/internal/memberid"
	"lockd/internal/othercluster"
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
// a second. With a Config.Guard, the list has only callers with the verdict Report.
func (p *Peer) Outsiders() []Outsider { return p.outsiders.list() }

// judgeHello is judge for a caller that has the key. It ignores all but the nodes of other clusters.
func (p *Peer) judgeHello(o Outsider, h *hello) othercluster.Verdict {
	if h.Cluster == "" || h.Cluster == p.config.ClusterID {
		return othercluster.Ignore
	}
	isOld := clusterid.Supersedes(p.config.ClusterID, h.Cluster)
	return p.judge(o, othercluster.Call{IsOld: isOld, IsEmpty: h.Empty, IsStarting: !h.Running})
}

// judge gets the verdict on a call, and updates the list of Outsiders.
func (p *Peer) judge(o Outsider, call othercluster.Call) othercluster.Verdict {
	call.From = o.String()
	verdict, isNews := othercluster.Report, false
	if p.config.Guard != nil {
		verdict, isNews = p.config.Guard.Judge(call)
	}
	if isNews {
		p.greetSoon()
	}
	if verdict == othercluster.Report {
		p.outsiders.note(o)
	}
	if verdict == othercluster.Stop {
		p.outsiders.forget(o)
	}
	return verdict
}

func (p *Peer) rememberedCallers() []string {
	if p.config.Guard == nil {
		return nil
	}
	return p.config.Guard.Callers()
}

// learnCallers takes over what another member remembers, because the old cluster may know only that one's address.
func (p *Peer) learnCallers(cluster string, callers []string) {
	if p.config.Guard == nil || cluster != p.config.ClusterID {
		return
	}
	isNews := p.config.Guard.Learn(callers)
	if isNews {
		p.greetSoon()
	}
}

// notAMembersGreeting is an ALPN name that no port selects. A dial offers it if its refusal of the certificate
// would not prove a second cluster: it expects a certain member, or its own node has no log.
const notAMembersGreeting = "lockd-peer"

// isOfferOfMember tells the greeting of a member from other dials, newcomers, HTTP clients and scanners. A port
// without a cluster counts those other dials, too, because 'lockd init' listens only briefly.
func (p *Peer) isOfferOfMember(offer *tls.ClientHelloInfo) bool {
	if offer.ServerName != "" || !slices.Equal(offer.SupportedVersions, []uint16{tls.VersionTLS13}) {
		return false
	}
	if slices.Contains(offer.SupportedProtos, notAMembersGreeting) {
		return p.config.ClusterID == ""
	}
	return len(offer.SupportedProtos) == 0
}

// outsiders records the last call of each Outsider.
type outsiders struct {
	mu       sync.Mutex
	calledAt map[Outsider]time.Time
}

func (s *outsiders) forget(o Outsider) {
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
