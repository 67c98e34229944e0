package peer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/hashicorp/raft"

	"lockd/internal/chans"
	"lockd/internal/lasterror"
	"lockd/internal/limiter"
	"lockd/internal/turns"
	"lockd/internal/waitgroup"
	"lockd/transport/peer/addressbook"
)

// A Handler serves the requests of other nodes.
type Handler interface {
	// Serve handles one request. The goroutine that reads the connection calls it
	// for each request, in the order in which they were sent. Serve must not block:
	// start a goroutine for longer work.
	//
	// The handler owns payload. It may call reply from any goroutine, as often as it
	// likes; last marks the final answer, after which reply does nothing. reply does
	// not block and does not keep its payload.
	//
	// ctx ends with the final answer, when the caller cancels the request, or with
	// the connection.
	Serve(ctx context.Context, kind byte, payload []byte, reply func(payload []byte, last bool))
}

// A Peer is a node's peer port. Any goroutine may call its methods.
type Peer struct {
	config    Config
	listener  net.Listener
	resolver  *resolver
	ctx       context.Context // ends with Close
	end       context.CancelCauseFunc
	raft      *raftStream
	transport *raftTransport
	turns     *turns.Turns     // of handshakes
	accepted  *limiter.Limiter // of the connections that other nodes have dialled, by IP address
	running   waitgroup.Group  // all goroutines

	news    chan struct{}          // has a token if there is a reason to greet the others soon
	unmet   chan struct{}          // has a token if a member may lack a meeting
	unsaved chan struct{}          // has a token if the address book has changed
	callers chan addressbook.Entry // members that have just greeted this one
	stopped chan string            // see Stopped

	// calledFrom has the netip.Addr from which each member has last connected, by id.
	calledFrom sync.Map
	outsiders  outsiders
	// accepting and saving are for Err.
	accepting, saving lasterror.Value

	// handler is nil until Serve is called.
	handler atomic.Pointer[Handler]

	mu       sync.Mutex
	links    map[string]*link         // by member id
	conns    map[*memberConn]struct{} // the open ones
	troubles map[string]error         // why a member cannot be reached, by id
	tooOld   map[string]uint32        // the level of each member that has stated one below Config.MinLevel
}

// Listen opens the peer port and accepts raft connections. It refuses links with
// ErrNotServing until Serve is called. If the configuration cannot work, the error
// wraps ErrConfig. The caller must close the Peer.
func Listen(config Config) (*Peer, error) {
	config = config.withDefaults()
	if err := config.Validate(); err != nil {
		return nil, err
	}
	listener, err := net.Listen("tcp", config.Addr)
	if err != nil {
		return nil, fmt.Errorf("listen for peers: %w", err)
	}
	p := &Peer{
		config: config, listener: listener, news: make(chan struct{}, 1), unmet: make(chan struct{}, 1),
		callers: make(chan addressbook.Entry, maxAccepted), links: make(map[string]*link), conns: make(map[*memberConn]struct{}),
		troubles: make(map[string]error), accepted: limiter.New(maxAccepted, maxAcceptedFrom), turns: turns.New(),
		stopped: make(chan string, maxStopped), unsaved: make(chan struct{}, 1), tooOld: make(map[string]uint32),
	}
	p.ctx, p.end = context.WithCancelCause(context.Background())
	p.resolver = &resolver{
		ctx: p.ctx, hosts: make(map[string]*resolved), lookup: net.DefaultResolver.LookupNetIP, start: p.running.Go,
	}
	p.startRaft()
	p.running.Go(p.accept)
	p.running.Go(p.saveBook)
	if config.ClusterID != "" {
		p.running.Go(p.greetAll)
		p.running.Go(p.forgetAllRemoved)
	}
	if config.Checker != nil {
		p.running.Go(p.meetAll)
	}
	return p, nil
}

// Addr returns the address on which this node listens.
func (p *Peer) Addr() string { return p.listener.Addr().String() }

// Err says why the port cannot accept connections or store the members' addresses, or returns nil.
func (p *Peer) Err() error { return errors.Join(p.accepting.Err(), p.saving.Err()) }

// Trouble says why this node could not reach a member when it last tried, nil if it could.
func (p *Peer) Trouble(id string) error {
	if err := p.checkLevel(id); err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.withSource(id, p.troubles[id])
}

func (p *Peer) noteTrouble(id string, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case err == nil:
		delete(p.troubles, id)
	case errors.Is(err, ErrNotMet) && p.troubles[id] != nil: // which says why they have not met
	default:
		p.troubles[id] = err
	}
}

// CheckKeys ends the connections that were opened with a key that the cluster no longer
// has. Call it when Config.Keys has changed. It returns at once and goes from one member to the
// next, so that a leader never loses a majority.
func (p *Peer) CheckKeys() {
	p.running.Go(func() {
		for first := true; ; first = false {
			old := p.connectionsWithOldKey()
			if len(old) == 0 || !first && !chans.Sleep(p.ctx, meetAgain) {
				return
			}
			for _, conn := range old {
				_ = conn.Close()
			}
		}
	})
}

// connectionsWithOldKey returns those of one member.
func (p *Peer) connectionsWithOldKey() []*memberConn {
	accepted := p.config.Keys().IDs()
	p.mu.Lock()
	defer p.mu.Unlock()
	var old []*memberConn
	for conn := range p.conns {
		if !slices.Contains(accepted, conn.caller.KeyID) && (len(old) == 0 || conn.caller.ID == old[0].caller.ID) {
			old = append(old, conn)
		}
	}
	return old
}

// RaftTransport returns the transport for this node's raft. Raft closes it when it
// shuts down, which ends raft's connections but not the links.
func (p *Peer) RaftTransport() raft.Transport { return p.transport }

// Serve hands the requests of other nodes to handler from now on. It returns at
// once. Call it once; it panics on a second call and if handler is nil.
func (p *Peer) Serve(handler Handler) {
	if handler == nil || !p.handler.CompareAndSwap(nil, &handler) {
		panic("peer: Serve needs a handler, once")
	}
}

// Close stops listening, ends every connection, and waits until all goroutines of
// the package have ended. It must not be called from an answer function or from
// Handler.Serve. Outstanding requests end with ErrConnectionLost. Calling Close again is safe.
func (p *Peer) Close() error {
	p.running.Close()
	_ = p.transport.Close() // never fails; it logs an error if its connections end before
	p.end(ErrClosed)
	err := p.listener.Close()
	if errors.Is(err, net.ErrClosed) {
		err = nil
	}
	_ = p.running.Wait(context.Background())
	return err
}

// accept serves connections until the listener is closed.
func (p *Peer) accept() {
	for {
		raw, err := p.listener.Accept()
		p.accepting.Set(err)
		switch {
		case err == nil:
			if !p.running.Go(func() { p.serve(raw) }) {
				_ = raw.Close()
			}
		case errors.Is(err, net.ErrClosed):
			return
		default:
			p.config.Logger.Error("cannot accept peer connections", "error", err)
			if !chans.Sleep(p.ctx, acceptRetry) {
				return
			}
		}
	}
}

// serve serves one accepted connection until it ends.
func (p *Peer) serve(raw net.Conn) {
	defer raw.Close()
	from, _, _ := net.SplitHostPort(raw.RemoteAddr().String())
	if !p.accepted.TryAcquire(from, 1) {
		p.warnRefused(raw, fmt.Errorf("%w: %d connections may be open, %d of them from one address",
			ErrQueueFull, maxAccepted, maxAcceptedFrom))
		return
	}
	defer p.accepted.Release(from, 1)
	conn, h, err := p.acceptHandshake(raw, from)
	if err != nil {
		p.warnRefused(raw, err)
		return
	}
	defer conn.Close()
	switch h.Purpose {
	case purposeRaft:
		p.raft.serve(conn)
	case purposeMeet:
		entry, _ := h.announced(conn.caller.ID)
		p.serveMeeting(conn, entry.Address)
	case purposeLink:
		logger := p.config.Logger.With("from", conn.caller.ID, "remote", raw.RemoteAddr())
		logger.Debug("peer link accepted")
		err = newServerConn(p.newLinkConn(conn), *p.handler.Load()).run()
		logger.Debug("peer link ended", "cause", err)
	}
}

// warnRefused logs a refused connection. Load balancers open and close a connection to check the
// port, which is not worth a warning. Nor is a connection that this node has closed for a reason that another
// one reports.
func (p *Peer) warnRefused(raw net.Conn, err error) {
	isClosed := errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, net.ErrClosed)
	if isClosed || p.ctx.Err() != nil {
		return
	}
	message := "refused a peer connection"
	if errors.Is(err, ErrOtherVersion) { // the logger would hold the upgrade step back as a repeat of any other refusal
		message = "refused a node of another release"
	}
	p.config.Logger.Warn(message, "remote", raw.RemoteAddr(), "error", err)
}
