package clonecheck

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// A world has machines with data directories in memory and a network between them. It lives in
// virtual time.
type world struct {
	t        *testing.T
	machines []*machine
	interval time.Duration
	// roundTrip is that of all connections. Set it before a process starts.
	roundTrip time.Duration
	cables    []*cable
	blocked   map[[2]*machine]bool // pairs that do not reach each other
	mu        sync.Mutex           // guards all fields and those of the machines
	running   sync.WaitGroup
	// unnoticed is for how long two living processes may go on after a cut. It is zero before the first cut.
	unnoticed time.Duration
}

// A machine has one data directory and runs at most one process on it.
type machine struct {
	world   *world
	id      string
	address string
	disk    *disk
	state   time.Time // when the directory had its present content, unless a process runs
	process *process  // nil if none runs
	// exits lists the reasons for which processes of this machine ended themselves, see refused.
	exits []error
}

// A process is one run of a node.
type process struct {
	*Checker
	machine   *machine
	state     time.Time // the machine's when the process started
	dead      atomic.Bool
	stop      chan struct{}
	takesPart atomic.Bool
}

// inWorld runs a test in a world.
func inWorld(t *testing.T, test func(w *world)) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, interval: 10 * time.Second, blocked: make(map[[2]*machine]bool)}
		test(w)
		w.end()
	})
}

// end stops everything and waits for it.
func (w *world) end() {
	for _, m := range w.machines {
		m.kill(false)
	}
	w.mu.Lock()
	for _, c := range w.cables {
		_ = c.Conn.Close()
	}
	w.mu.Unlock()
	w.running.Wait()
}

// machine adds a machine with an empty directory.
func (w *world) machine(id, address string) *machine {
	m := &machine{world: w, id: id, address: address, disk: &disk{}}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.machines = append(w.machines, m)
	return m
}

// clone adds a machine with a copy of the directory.
func (m *machine) clone(address string) *machine {
	c := m.world.machine(m.id, address)
	c.restore(m.backup())
	return c
}

// running returns the machine's process, or nil.
func (m *machine) running() *process {
	m.world.mu.Lock()
	defer m.world.mu.Unlock()
	return m.process
}

// refused returns why processes of this machine have ended themselves since the last call of forgive.
func (m *machine) refused() []error {
	m.world.mu.Lock()
	defer m.world.mu.Unlock()
	return m.exits
}

func (m *machine) forgive() {
	m.world.mu.Lock()
	defer m.world.mu.Unlock()
	m.exits = nil
}

// A backup is a copy of a data directory.
type backup struct {
	text  []byte
	state time.Time
}

func (m *machine) backup() backup {
	m.world.mu.Lock()
	defer m.world.mu.Unlock()
	if m.process != nil {
		return backup{m.disk.content(), time.Now()}
	}
	return backup{m.disk.content(), m.state}
}

// restore replaces the directory. No process runs.
func (m *machine) restore(b backup) { m.disk.text, m.state = b.text, b.state }

// start starts a process, if none is running.
func (m *machine) start() *process {
	w := m.world
	w.mu.Lock()
	defer w.mu.Unlock()
	if m.process != nil {
		return m.process
	}
	p := &process{machine: m, state: m.state, stop: make(chan struct{})}
	c, err := New(Config{
		ID: m.id, Store: &mount{disk: m.disk, process: p}, Interval: w.interval,
		OnFatal: func(reason error) {
			if !p.dead.Load() {
				w.mu.Lock()
				m.exits = append(m.exits, reason)
				w.mu.Unlock()
			}
			w.running.Go(func() { p.kill(false) })
		},
	})
	if err != nil {
		w.t.Error(err)
		return nil
	}
	p.Checker = c
	m.process = p
	for _, other := range w.machines {
		if other.id != m.id && other.process != nil {
			low, high := p, other.process
			if low.machine.id > high.machine.id {
				low, high = high, low
			}
			w.running.Go(func() { low.dial(high) })
		}
	}
	w.running.Go(p.join)
	return p
}

// join takes part after the first round.
func (p *process) join() {
	w := p.machine.world
	var others []string
	w.mu.Lock()
	for _, m := range w.machines {
		if m.id != p.machine.id && !slices.Contains(others, m.id) {
			others = append(others, m.id)
		}
	}
	for _, id := range others {
		reachable := func(m *machine) bool { return m.id == id && m.process != nil && !w.blocked[[2]*machine{p.machine, m}] }
		if !slices.ContainsFunc(w.machines, reachable) {
			p.Unreachable(id)
		}
	}
	w.mu.Unlock()
	if p.FirstRound(context.Background(), others) == nil {
		p.takesPart.Store(true)
	}
}

// kill ends the machine's process. The others' connections break, or stay open and silent if the
// machine has lost its power.
func (m *machine) kill(powerLoss bool) {
	if p := m.running(); p != nil {
		p.kill(powerLoss)
	}
}

func (p *process) kill(powerLoss bool) {
	if p.dead.Swap(true) {
		return
	}
	w := p.machine.world
	w.mu.Lock()
	p.machine.process, p.machine.state = nil, time.Now()
	for _, c := range w.cables {
		if c.owner != p {
			continue
		}
		if c.silent.Store(true); !powerLoss {
			_ = c.Conn.Close()
		}
	}
	close(p.stop)
	w.mu.Unlock()
	w.running.Go(p.Close)
}

// dial connects two processes again and again, until one of them ends.
func (p *process) dial(q *process) {
	w := p.machine.world
	for {
		w.mu.Lock()
		blocked := w.blocked[[2]*machine{p.machine, q.machine}]
		w.mu.Unlock()
		if !blocked {
			time.Sleep(3 * w.roundTrip) // TCP, TLS and the hello
			near, far := w.connect(p, q)
			w.running.Go(func() { _ = q.Serve(context.Background(), p.machine.id, far) })
			if err := p.Serve(context.Background(), q.machine.id, near); errors.Is(err, ErrProtocol) {
				w.t.Error(err)
			}
		}
		select {
		case <-p.stop:
			return
		case <-q.stop:
			return
		case <-time.After(100*time.Millisecond + rand.N(200*time.Millisecond)):
		}
	}
}

// connect opens a connection between two processes.
func (w *world) connect(p, q *process) (near, far net.Conn) {
	a, b := w.pipe()
	w.mu.Lock()
	defer w.mu.Unlock()
	x, y := &cable{Conn: a, owner: p, peer: q}, &cable{Conn: b, owner: q, peer: p}
	w.cables = append(slices.DeleteFunc(w.cables, func(c *cable) bool { return c.closed.Load() }), x, y)
	if p.dead.Load() || q.dead.Load() {
		_ = a.Close()
	}
	return x, y
}

// pipe returns the ends of a connection on which bytes take half a round trip.
func (w *world) pipe() (a, b net.Conn) {
	a, nearA := net.Pipe()
	if w.roundTrip == 0 {
		return a, nearA
	}
	b, nearB := net.Pipe()
	w.delay(nearA, nearB)
	w.delay(nearB, nearA)
	return a, b
}

// delay copies from one connection to the other, half a round trip later.
func (w *world) delay(from, to net.Conn) {
	type packet struct {
		bytes []byte
		due   time.Time
	}
	packets := make(chan packet, 1024)
	w.running.Go(func() {
		defer close(packets)
		for b := make([]byte, maxMessageBytes); ; {
			n, err := from.Read(b)
			if err != nil {
				return
			}
			packets <- packet{slices.Clone(b[:n]), time.Now().Add(w.roundTrip / 2)}
		}
	})
	w.running.Go(func() {
		defer to.Close()
		for p := range packets {
			time.Sleep(time.Until(p.due))
			_ = to.SetWriteDeadline(time.Now().Add(time.Minute)) // a process without power does not read
			if _, err := to.Write(p.bytes); err != nil {
				return
			}
		}
	})
}

// reset closes all connections, as a proxy does that is restarted.
func (w *world) reset() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range w.cables {
		if !c.silent.Load() {
			_ = c.Conn.Close()
		}
	}
}

// block interrupts the network between two machines, or repairs it.
func (w *world) block(a, b *machine, blocked bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.blocked[[2]*machine{a, b}], w.blocked[[2]*machine{b, a}] = blocked, blocked
	for _, c := range w.cables {
		if blocked && (c.owner.machine == a && c.peer.machine == b || c.owner.machine == b && c.peer.machine == a) {
			c.silent.Store(true)
		}
	}
}

// A cable is one end of a connection. If it is silent, nothing comes through any more, and the other
// end does not learn of it.
type cable struct {
	net.Conn
	owner, peer    *process
	silent, closed atomic.Bool
	abandoned      atomic.Bool // closed while it was silent
}

type address string

func (address) Network() string  { return "tcp" }
func (a address) String() string { return string(a) + ":7411" }

func (c *cable) RemoteAddr() net.Addr { return address(c.peer.machine.address) }

func (c *cable) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	switch {
	case !c.silent.Load():
		return n, err
	case errors.Is(err, os.ErrDeadlineExceeded) && !c.abandoned.Load():
		return 0, err
	}
	return 0, io.EOF
}

func (c *cable) Write(b []byte) (int, error) {
	if c.silent.Load() {
		return len(b), nil
	}
	time.Sleep(rand.N(time.Millisecond))
	return c.Conn.Write(b)
}

func (c *cable) Close() error {
	if c.silent.Load() {
		c.abandoned.Store(true)
		return c.Conn.SetDeadline(time.Now())
	}
	c.closed.Store(true)
	return c.Conn.Close()
}

// A disk has the content of a data directory.
type disk struct {
	mu    sync.Mutex
	text  []byte
	crash float64
	fsync func() time.Duration // how long the next one takes; nil if no time
	thaw  time.Time            // until then no fsync returns
}

// slow makes each fsync take as long as fsync returns.
func (d *disk) slow(fsync func() time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.fsync = fsync
}

// stall makes the disk stand still.
func (d *disk) stall(length time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.thaw = time.Now().Add(length)
}

// sync takes the time of one fsync.
func (d *disk) sync() {
	d.mu.Lock()
	wait := max(0, time.Until(d.thaw))
	if d.fsync != nil {
		wait += d.fsync()
	}
	d.mu.Unlock()
	time.Sleep(wait)
}

func (d *disk) content() []byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.text
}

// crashes makes each write end the process with this probability, before or after it.
func (d *disk) crashes(probability float64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.crash = probability
}

// A mount is one process's view of a disk. A dead process writes nothing.
type mount struct {
	disk    *disk
	process *process
}

func (m *mount) Load() ([]byte, error) { return m.disk.content(), nil }

func (m *mount) Save(text []byte) error {
	m.disk.sync()       // the file
	defer m.disk.sync() // its directory
	m.disk.mu.Lock()
	crash := rand.Float64() < m.disk.crash
	m.disk.mu.Unlock()
	if crash && rand.N(2) == 0 {
		m.process.kill(rand.N(2) == 0)
	}
	m.disk.mu.Lock()
	if m.process.dead.Load() {
		m.disk.mu.Unlock()
		return errors.New("the process has crashed")
	}
	m.disk.text = text
	m.disk.mu.Unlock()
	if crash {
		m.process.kill(rand.N(2) == 0)
		return errors.New("the process has crashed")
	}
	return nil
}

// connected reports whether the two processes have met and both know it.
func connected(p, q *process) bool {
	there := p.Met(q.machine.id)
	return there != nil && q.Admit(p.machine.id, there.Ticket()) != nil
}
