package client

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"lockd/api"
	"lockd/client/internal/testnodes"
	"lockd/client/internal/wire"
	"lockd/internal/waitgroup"
)

// Client talks to one cluster. All methods may be called from any goroutine.
type Client struct {
	// config lacks Credentials. They are behind a pointer, which fmt does not follow when it prints a client.
	config      Config
	credentials *string

	wire  *wire.Transport
	nodes *nodes
	// now is the clock that leases are measured with: see newClock.
	now func() time.Duration

	// Run ids are runPrefix and the next number.
	runPrefix string
	runs      atomic.Uint64
	// id is nil until the program opens a session through the HTTP API: see idFor.
	id atomic.Pointer[string]
	// quietUntil, on the clock now, is when the client may log again that no node serves.
	quietUntil atomic.Int64
	// warnedOfMode says that the client has logged that it ignores a limit which contradicts the mode.
	warnedOfMode atomic.Bool
	// mayBypassTest says that the addresses come from the environment or are the defaults, and that the client has
	// not yet warned of using them during a test.
	mayBypassTest atomic.Bool
	// learner is nil if the client must keep to the addresses that it was given.
	learner *learner
	// rereader is nil if the client has neither credentials nor a CA file.
	rereader *rereader
	// served, on the clock now, is when checkServing last succeeded. checking says that it is under way.
	served   atomic.Int64
	checking atomic.Bool
	// refusedSessions counts the sessions that wait to be opened, because a node has no room for them.
	refusedSessions atomic.Int64

	process *process
	// connected says that the client is in process.connected, and used that it has ever been.
	connected, used atomic.Bool

	// ctx ends with Close. Its cause is then ErrClosed.
	ctx    context.Context
	cancel context.CancelCauseFunc
	// background counts the goroutines that Close waits for.
	background waitgroup.Group
	// blocks counts the functions of WithLock and Campaign that are running or wait for their lock.
	blocks    waitgroup.Group
	closeOnce sync.Once
	// closed is closed when Close has finished, which may be after it has returned.
	closed chan struct{}

	mu       sync.Mutex
	sessions map[sessionKey]*sessionSlot
}

// New returns a client of the cluster that cfg names. It does not connect yet: the
// first lock opens a session. Errors wrap ErrConfig.
//
// The caller should Close the client. Without that, it keeps its locks until the process exits.
// Once it has none, it closes its sessions and connections if the process makes many more clients.
// A client that learns no voters (see Config.Addrs) also closes them within three minutes.
func New(cfg Config) (*Client, error) {
	ownAddrs := len(cfg.Addrs) > 0
	cfg, err := cfg.withCredentials()
	if err != nil {
		return nil, err
	}
	cfg = cfg.withDefaults()
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	tlsConfig, authorities, err := cfg.tls()
	if err != nil {
		return nil, err
	}
	if _, err := cfg.token(); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrConfig, err)
	}
	c := newClient(cfg, tlsConfig, newClock())
	c.process = thisProcess
	c.mayBypassTest.Store(!ownAddrs || slices.Equal(cfg.Addrs, ConfigFromEnv().Addrs))
	if cfg.Credentials != "" || cfg.CACert != "" {
		c.rereader = &rereader{ownAddrs: ownAddrs, next: c.now() + rereadEvery, addrs: cfg.Addrs, authorities: authorities}
	}
	if mayLearn(cfg.Addrs, tlsConfig) {
		c.learner = new(learner)
	}
	return c, nil
}

// defaultClient is made by the first call of Default.
var defaultClient = sync.OnceValues(func() (*Client, error) { return New(ConfigFromEnv()) })

// Default returns a client that the whole process shares. The first call configures
// it from the environment, as ConfigFromEnv does; all calls return the same client
// or the same error. Do not close it before the process exits: it stays closed for all callers.
func Default() (*Client, error) { return defaultClient() }

func newClient(cfg Config, tlsConfig *tls.Config, now func() time.Duration) *Client {
	c := &Client{
		config: cfg, nodes: newNodes(cfg.Addrs), now: now, process: newProcess(),
		runPrefix: printable(cfg.Name, maxRunPrefix) + "-" + strings.ToLower(rand.Text()[:12]),
		sessions:  make(map[sessionKey]*sessionSlot),
		closed:    make(chan struct{}),
	}
	c.credentials, c.config.Credentials = new(cfg.Credentials), ""
	c.served.Store(int64(now() - outageTime))
	c.ctx, c.cancel = context.WithCancelCause(context.Background())
	c.wire = wire.New(wire.Config{
		UserAgent: strings.ReplaceAll(printable(cfg.Name, maxNameBytes), " ", "-"),
		Token:     cfg.token, TLS: tlsConfig, DialContext: cfg.DialContext,
		PlainHTTP: cfg.PlainHTTP, OnLoss: c.onLoss, OnLanes: c.nodes.addLanes, BeforeHTTP: c.reread,
		OnGoodbye: c.nodes.leave, BeforeStream: func() { c.process.awaitTurn() },
	})
	return c
}

// newRunID returns a run id that no other call gets.
func (c *Client) newRunID() string {
	return c.runPrefix + "-" + strconv.FormatUint(c.runs.Add(1), 10)
}

// warn logs in the background, so that a slow logger delays no keepalive.
func (c *Client) warn(message string, args ...any) {
	c.background.Go(func() { c.config.Logger.Warn(message, args...) })
}

// warnIfBypassingTest logs once that a test with a node of its own changes another cluster.
func (c *Client) warnIfBypassingTest() {
	if !c.mayBypassTest.Load() || !testnodes.AreBypassedBy(c.config.Addrs) {
		return
	}
	if isFirst := c.mayBypassTest.Swap(false); isFirst {
		c.config.Logger.Warn("lockd: a test node is running, but this client uses another cluster; "+
			"pass node.Client() to the code under test", "nodes", c.config.Addrs)
	}
}

// openSessions returns the sessions that have not ended.
func (c *Client) openSessions() []*session {
	c.mu.Lock()
	defer c.mu.Unlock()
	var open []*session
	for _, slot := range c.sessions {
		if slot.session != nil && slot.session.ctx.Err() == nil {
			open = append(open, slot.session)
		}
	}
	return open
}

// onLoss handles the report of a node that a session has ended or has lost a hold.
func (c *Client) onLoss(loss *api.StreamLoss) {
	for _, s := range c.openSessions() {
		switch {
		case s.id != loss.Session, s.closing.Load(): // the answer to its release tells
		case loss.Ended != "":
			s.end(ErrSessionEnded)
		default:
			s.reportLosses(loss.Lost)
		}
	}
}
