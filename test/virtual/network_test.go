package virtual

import (
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"lockd/internal/memberid"
)

var (
	errSilence = errors.New("network: no answer")
	errRefused = errors.New("network: connection refused")
)

// network connects the nodes. Each direction between two nodes can be cut, and messages
// can be delayed or lost.
type network struct {
	mu    sync.Mutex
	rng   *rand.Rand
	ports map[string]*port
	cuts  map[[2]string]bool
	// walled has the nodes whose firewall drops what comes to their port. Their own connections work.
	walled map[string]bool
	// muted has the nodes whose requests for votes and pre-votes are lost.
	muted []string
	// doubling is the probability that a message of raft arrives a second time.
	doubling float64
	// loss is the probability that a message is lost; least and most bound its delay.
	loss        float64
	least, most time.Duration
	scale       time.Duration
	// late is an extra delay of raft's answers from one node to another.
	late  map[[2]string]time.Duration
	conns map[[2]string]*conn
	// paused has, by node, until when its messages wait.
	paused map[string]time.Time
	// healed is closed at the next repair.
	healed chan struct{}
	// elections has its own lock.
	elections elections
}

// port connects one process of a node to the network.
type port struct {
	network *network
	// name is that of the machine, id that of the member on it.
	name, id string
	dead     chan struct{}
	raft     *raftTransport
	listener *listener
	stopped  chan string
	mu       sync.Mutex
	handler  linkHandler
	deadOnce sync.Once
}

func newNetwork(seed uint64, scale int) *network {
	w := &network{
		rng:    rand.New(rand.NewPCG(seed, 1)),
		ports:  make(map[string]*port),
		cuts:   make(map[[2]string]bool),
		walled: make(map[string]bool),
		conns:  make(map[[2]string]*conn),
		paused: make(map[string]time.Time),
		scale:  time.Duration(scale),
		healed: make(chan struct{}),
	}
	w.heal()
	return w
}

// connectNode returns the port of a new process.
func (w *network) connectNode(id string) *port {
	name := memberid.Name(id)
	p := &port{network: w, name: name, id: id, dead: make(chan struct{}), listener: newListener(),
		stopped: make(chan string, 8)}
	p.raft = newRaftTransport(p)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.ports[name] = p
	return p
}

// disconnect cuts the process off for good.
func (p *port) disconnect() {
	p.deadOnce.Do(func() {
		close(p.dead)
		p.listener.close()
		w := p.network
		w.mu.Lock()
		var broken []*conn
		for _, c := range w.conns {
			if c.from == p || c.to == p {
				broken = append(broken, c)
			}
		}
		w.mu.Unlock()
		for _, c := range broken {
			c.die()
		}
	})
}

func (p *port) isDead() bool {
	select {
	case <-p.dead:
		return true
	default:
		return false
	}
}

// port returns the port of the node's current process; nil if the node is down.
func (w *network) port(name string) *port {
	w.mu.Lock()
	defer w.mu.Unlock()
	if p := w.ports[name]; p != nil && !p.isDead() {
		return p
	}
	return nil
}

// member returns the port of the member's current process; nil if it is down, or if another
// member has taken its place.
func (w *network) member(id string) *port {
	if p := w.port(memberid.Name(id)); p != nil && p.id == id {
		return p
	}
	return nil
}

// Stopped implements cluster.StopReporter.
func (p *port) Stopped() <-chan string { return p.stopped }

// reportStop tells the nodes that the port of the member id refuses connections.
func (w *network) reportStop(id string, nodes ...string) {
	for _, name := range nodes {
		if p := w.port(name); p != nil {
			delay, _ := w.nextDelay()
			time.AfterFunc(3*delay, func() {
				select {
				case p.stopped <- id:
				default:
				}
			})
		}
	}
}

// reset breaks the links of a node. New ones can be opened at once.
func (w *network) reset(name string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range w.conns {
		if c.from.name == name || c.to.name == name {
			c.die()
		}
	}
}

// pause holds the messages from and to the nodes for that long.
func (w *network) pause(long time.Duration, names ...string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, name := range names {
		w.paused[name] = time.Now().Add(long)
	}
}

// pauseLeft returns for how long messages between two nodes are still held.
func (w *network) pauseLeft(a, b string) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	return max(0, time.Until(w.paused[a]), time.Until(w.paused[b]))
}

// cut cuts the direction from one node to another.
func (w *network) cut(from, to string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.cuts[[2]string{from, to}] = true
	for _, c := range w.conns {
		if pair := [2]string{c.from.name, c.to.name}; pair == [2]string{from, to} || pair == [2]string{to, from} {
			time.AfterFunc(w.scale*silenceNoticed, func() {
				if w.isCut(from, to) {
					c.die()
				}
			})
		}
	}
}

// wall drops all that comes to the node's peer port, also on open connections.
func (w *network) wall(name string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.walled[name] = true
	for _, c := range w.conns {
		if c.to.name == name {
			time.AfterFunc(w.scale*silenceNoticed, c.die)
		}
	}
}

// mute keeps these nodes, and no others, from winning an election.
func (w *network) mute(names ...string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.muted = names
}

func (w *network) isMuted(name string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Contains(w.muted, name)
}

func (w *network) isWalled(name string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.walled[name]
}

func (w *network) double(probability float64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.doubling = probability
}

// nextCopy draws whether a message arrives again, and how much later.
func (w *network) nextCopy() (delay time.Duration, isDoubled bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.doubling == 0 || w.rng.Float64() >= w.doubling {
		return 0, false
	}
	return time.Duration(w.rng.Int64N(int64(rpcLimit >> w.rng.IntN(12)))), true
}

func (w *network) whenHealed() <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.healed
}

func (w *network) mend(from, to string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.cuts, [2]string{from, to})
}

// heal repairs the network, also for messages in transit.
func (w *network) heal() {
	w.mu.Lock()
	defer w.mu.Unlock()
	close(w.healed)
	w.healed = make(chan struct{})
	clear(w.cuts)
	clear(w.walled)
	w.late, w.muted, w.doubling = nil, nil, 0
	w.loss, w.least, w.most = 0, usualLeast, usualMost
}

// worsen delays or loses messages.
func (w *network) worsen(loss float64, least, most time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.loss, w.least, w.most = loss, least, most
}

// delay delays raft's answers from one node to another.
func (w *network) delay(from, to string, by time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.late == nil {
		w.late = make(map[[2]string]time.Duration)
	}
	w.late[[2]string{from, to}] = by
}

func (w *network) answerDelay(from, to string) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.late[[2]string{from, to}]
}

func (w *network) isCut(from, to string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.cuts[[2]string{from, to}]
}

// nextDelay draws the delay of one message, and whether it is lost.
func (w *network) nextDelay() (delay time.Duration, lost bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delay = w.least + time.Duration(w.rng.Int64N(int64(w.most-w.least)))
	return delay, w.loss > 0 && w.rng.Float64() < w.loss
}
