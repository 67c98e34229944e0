package client

import (
	"cmp"
	"math/rand/v2"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"lockd/client/internal/wire"
	"lockd/internal/hostname"
)

// nodes chooses the node for the next attempt, by the rule in clients/DESIGN.md. It avoids nodes that have
// failed. It turns to a learned node only when the given ones fail.
type nodes struct {
	mu sync.Mutex
	// given are the nodes of the configuration. The slice is replaced, and never modified.
	given []*node
	// keepsToGiven says that the configuration has changed so that the client must use no learned node.
	keepsToGiven bool
	// all has the given nodes, and then the learned ones and the further lanes. Each part is sorted by rank.
	all []*node
	// own is the node that the client uses until it fails.
	own *node
	// voters is how many voters the cluster has named, or zero. votersVersion is the version of that list, or "".
	voters        int
	votersVersion string
	// named is the leader as the last response has spelled it, and leader its canonical URL.
	named, leader string
	traffic       traffic
	// prefetchAt is when takePrefetch is due again.
	prefetchAt time.Time
}

type node struct {
	// route is url, or a lane of it if several nodes share the name of its host.
	url, route string
	// rank is random, so that clients neither start at the same node nor move to the same one.
	rank float64
	// failures counts the failures since the last request that the node has answered.
	failures int
	// pausedUntil is when the node may be asked again, and avoidedUntil when it may be
	// asked again although another node is well.
	pausedUntil, avoidedUntil time.Time
	// lastSign is when the node last answered anything, unless it has failed since.
	lastSign time.Time
}

// newNode ranks a Unix socket first, because its node is on this machine.
func newNode(url, route string) *node {
	if strings.HasPrefix(url, wire.SocketScheme) {
		return &node{url: url, route: route, rank: -1}
	}
	return &node{url: url, route: route, rank: rand.Float64()}
}

func newNodes(urls []string) *nodes {
	n := new(nodes)
	n.setGiven(urls, true)
	return n
}

// arrange sets all to the given nodes and the others. The caller must hold n.mu.
func (n *nodes) arrange(others []*node) {
	byRank := func(a, b *node) int { return cmp.Compare(a.rank, b.rank) }
	n.all = slices.Concat(n.given, others)
	slices.SortStableFunc(n.all[:len(n.given)], byRank)
	slices.SortStableFunc(n.all[len(n.given):], byRank)
	if !slices.Contains(n.all, n.own) {
		n.own = n.all[0]
	}
}

func (n *nodes) givenNodes() []*node {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.given
}

// setGiven replaces the given nodes. The learned ones stay only if mayLearn is set and the addresses are the same.
func (n *nodes) setGiven(urls []string, mayLearn bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	var given, lanes []*node
	for _, u := range urls {
		at := newNode(canonicalURL(u), canonicalURL(u))
		if known := findNode(n.all, at.url); known >= 0 {
			at = n.all[known]
		}
		given = append(given, at)
	}
	n.keepsToGiven = !mayLearn
	if mayLearn && slices.Equal(given, n.given) {
		return
	}
	for _, at := range n.all {
		if at.route != at.url && findNode(given, at.url) >= 0 {
			lanes = append(lanes, at)
		}
	}
	n.given, n.voters, n.votersVersion = given, 0, ""
	n.arrange(lanes)
}

func (n *nodes) count() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return len(n.all)
}

// majority returns how many nodes speak for the cluster. Given nodes may have left it.
func (n *nodes) majority() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.voters > 0 {
		return n.voters/2 + 1
	}
	return len(n.all)/2 + 1
}

// learn replaces the learned nodes with those of voters, which are canonical URLs, that were not given.
func (n *nodes) learn(voters []string, version string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.keepsToGiven {
		return
	}
	var others []*node
	for _, url := range voters {
		if findNode(n.given, url) >= 0 {
			continue
		}
		at := newNode(url, url)
		if i := findNode(n.all, url); i >= 0 {
			at = n.all[i]
		}
		others = append(others, at)
	}
	for _, at := range n.all {
		if at.route != at.url {
			others = append(others, at)
		}
	}
	n.arrange(others)
	n.voters, n.votersVersion, n.prefetchAt = len(voters), version, time.Time{}
}

// hasLearned reports whether the learned nodes come from that version of the voters.
func (n *nodes) hasLearned(version string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return version != "" && version == n.votersVersion
}

// takePrefetch returns all nodes once in prefetchEvery, and after learn. Otherwise it returns nil.
func (n *nodes) takePrefetch() []*node {
	n.mu.Lock()
	defer n.mu.Unlock()
	if time.Until(n.prefetchAt) > 0 {
		return nil
	}
	n.prefetchAt = time.Now().Add(prefetchEvery)
	return n.all
}

// addLanes counts each address of a given host as a node, so that one that hangs is avoided like any other.
func (n *nodes) addLanes(host string, lanes int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, given := range n.given {
		if u, err := url.Parse(given.url); err != nil || u.Hostname() != host {
			continue
		}
		for lane := range lanes {
			route := wire.Lane(given.url, lane)
			if !slices.ContainsFunc(n.all, func(at *node) bool { return at.route == route }) {
				n.arrange(append(slices.Clip(n.all[len(n.given):]), newNode(given.url, route)))
			}
		}
	}
}

func findNode(list []*node, url string) int {
	return slices.IndexFunc(list, func(at *node) bool { return at.url == url })
}

// noteRequest counts a request towards making the client busy. It returns the time for noteResponse.
func (n *nodes) noteRequest() (began time.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()
	began = time.Now()
	n.traffic.count(began)
	return began
}

// noteResponse records that a request which noteRequest has counted was served or refused.
func (n *nodes) noteResponse(began time.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.traffic.countResponse(began, time.Now())
}

// pickFor is like pick, but prefers the leader for the commands and queries of a busy client. A learned leader
// counts only once the client has turned to the learned nodes.
func (n *nodes) pickFor(r *call) (*node, time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if r.Urgent || !n.traffic.isBusy(time.Now()) {
		return n.best(n.own, nil)
	}
	i := findNode(n.all, n.leader)
	if i < 0 || i >= len(n.given) && slices.Contains(n.given, n.own) {
		return n.best(n.own, nil)
	}
	return n.best(n.all[i], nil)
}

// pick returns the best node to ask next, except those in asked, and how long to wait
// before. It returns nil if asked has all nodes.
func (n *nodes) pick(asked []*node) (*node, time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.best(n.own, asked)
}

// best is pick with a node that comes first unless it has failed. The caller must hold n.mu.
func (n *nodes) best(first *node, asked []*node) (*node, time.Duration) {
	now := time.Now()
	var best *node
	consider := func(at *node) {
		if !slices.Contains(asked, at) && (best == nil || at.isBetter(best, now)) {
			best = at
		}
	}
	consider(first)
	consider(n.own)
	for _, at := range n.all {
		consider(at)
	}
	if best == nil {
		return nil, 0
	}
	return best, jitter(best.pausedUntil.Sub(now))
}

// isBetter reports whether a node should be asked before another one that is preferred.
func (at *node) isBetter(other *node, now time.Time) bool {
	if other.pausedUntil.After(now) {
		return at.pausedUntil.Before(other.pausedUntil)
	}
	return !at.pausedUntil.After(now) && !at.avoidedUntil.After(now) && other.avoidedUntil.After(now)
}

// isAlive reports whether at has answered recently and has not failed since.
func (n *nodes) isAlive(at *node) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return time.Since(at.lastSign) < aliveTime
}

// pickOpen is pick, but prefers a node that isAlive, because the client has a connection to it. It ignores pauses.
func (n *nodes) pickOpen(asked []*node) *node {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, at := range n.all {
		if time.Since(at.lastSign) < aliveTime && !slices.Contains(asked, at) {
			return at
		}
	}
	best, _ := n.best(n.own, asked)
	return best
}

// responded records that at has answered a probe, and knows a leader.
func (n *nodes) responded(at *node) {
	n.mu.Lock()
	defer n.mu.Unlock()
	at.lastSign = time.Now()
}

// answered records that at has answered a request, and named the leader.
func (n *nodes) answered(at *node, leader string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	at.failures, at.pausedUntil, at.avoidedUntil, at.lastSign = 0, time.Time{}, time.Time{}, time.Now()
	if leader != "" && leader != n.named {
		n.named, n.leader = leader, spelledAs(n.given, leader)
	}
	if n.own.avoidedUntil.After(time.Now()) && slices.Contains(n.all, at) { // at may have been forgotten meanwhile
		n.own = at
	}
}

// failed pauses a node for its backoff, or for retryAfter if that is longer. Requests
// that fail together count as one failure.
func (n *nodes) failed(at *node, retryAfter time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	at.lastSign = time.Time{}
	if now := time.Now(); !at.pausedUntil.After(now) {
		at.failures++
		at.pausedUntil = now.Add(max(backoff(at.failures), retryAfter))
		at.avoidedUntil = now.Add(min(minAvoidance<<min(at.failures-1, 16), maxAvoidance))
	}
}

// leave gives the client another own node if the one with that route is shutting down, although it may still serve.
func (n *nodes) leave(route string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if next, _ := n.best(n.own, []*node{n.own}); next != nil && n.own.route == route {
		n.own = next
	}
}

// backoff returns how long to wait after that many failures in a row.
func backoff(failures int) time.Duration {
	return jitter(min(minBackoff<<min(failures-1, 16), maxBackoff))
}

// jitter lengthens d by up to a half, so that clients that failed together do not
// return together.
func jitter(d time.Duration) time.Duration {
	if d <= 0 {
		return 0
	}
	return d + rand.N(d/2+1)
}

// spelledAs returns the URL of the node in list that raw names, or else its canonicalURL.
func spelledAs(list []*node, raw string) string {
	withoutDot := func(address string) string {
		scheme, host, _ := strings.Cut(address, "://")
		return scheme + "://" + hostname.CanonicalAddress(host)
	}
	raw = canonicalURL(raw)
	for _, at := range list {
		if withoutDot(at.url) == withoutDot(raw) {
			return at.url
		}
	}
	return raw
}

// canonicalURL returns the same text for different spellings of a node's URL. A final dot of the host stays, because it
// keeps a lookup from the search domains.
func canonicalURL(raw string) string {
	u, err := url.Parse(raw)
	if err != nil || strings.HasPrefix(raw, wire.SocketScheme) {
		return raw
	}
	u.Host = strings.ToLower(u.Host)
	u.Path = strings.TrimRight(u.Path, "/")
	return u.String()
}
