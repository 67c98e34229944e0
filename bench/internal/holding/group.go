package holding

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"syscall"
	"time"

	"lockd/bench/system"
)

// Config describes a Group.
type Config struct {
	// The clients have the numbers First to First+Count-1. A client's lock is Prefix and its number.
	First, Count int
	Prefix       string
	// TTL is that of the sessions. A client gives up if it has no lock after Wait.
	TTL, Wait time.Duration
}

// Stats are the counts of a Group since its start.
type Stats struct {
	// Started counts clients. Granted of them got their lock, and Failed gave up. Lost counts those of
	// Granted that were told of a loss.
	Started, Granted, Failed, Lost int
	// FirstFailure is the error of the first client that gave up.
	FirstFailure string
	// Connections counts those that were made so far.
	Connections int
	// Open counts the open connections by remote address, and Only the clients that have none to another address.
	Open, Only map[string]int
}

// Add adds the counts of other.
func (s *Stats) Add(other Stats) {
	s.Started += other.Started
	s.Granted += other.Granted
	s.Failed += other.Failed
	s.Lost += other.Lost
	s.FirstFailure = cmp.Or(s.FirstFailure, other.FirstFailure)
	s.Connections += other.Connections
	if s.Open == nil {
		s.Open, s.Only = make(map[string]int), make(map[string]int)
	}
	for address, n := range other.Only {
		s.Only[address] += n
	}
	for address, n := range other.Open {
		s.Open[address] += n
	}
}

// A Group is a part of a fleet in this process. It is safe for concurrent use.
type Group struct {
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu      sync.Mutex
	counts  Stats // without Lost, Open and Only
	holders []system.FleetClient
	// conns has the connections by the number of their client.
	conns map[int][]*net.TCPConn
	// err is a failure of the benchmark, which the figures would blame on the service.
	err error
}

// Start begins to start clients at a fixed rate, and returns at once. The caller must call Close.
func Start(ctx context.Context, config Config,
	newClient func(system.DialFunc, time.Duration) (system.FleetClient, error),
) *Group {
	ctx, cancel := context.WithCancel(ctx)
	g := &Group{cancel: cancel, conns: make(map[int][]*net.TCPConn)}
	g.running.Go(func() {
		for i := config.First; i < config.First+config.Count && ctx.Err() == nil; i++ {
			client, err := newClient(g.dialerOf(i), config.TTL)
			if err != nil {
				g.locked(func() { g.err = err })
				return
			}
			g.locked(func() { g.counts.Started++ })
			g.running.Go(func() { g.hold(ctx, client, fmt.Sprint(config.Prefix, i), config.Wait) })
			time.Sleep(joinInterval)
		}
	})
	return g
}

func (g *Group) locked(f func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	f()
}

// dialerOf returns a function that connects from a client's address in Network. It does not wrap the connections,
// because a library may set options only on a net.TCPConn.
func (g *Group) dialerOf(client int) system.DialFunc {
	source := 1 + client/clientsPerAddress
	dialer := net.Dialer{
		Timeout: dialTimeout, LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 1, byte(source>>8), byte(source))},
	}
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dialer.DialContext(ctx, network, address)
		if errors.Is(err, syscall.EMFILE) {
			g.locked(func() { g.err = fmt.Errorf("raise 'ulimit -n' or use fewer clients: %w", err) })
		}
		if tcp, ok := conn.(*net.TCPConn); ok {
			g.locked(func() {
				g.counts.Connections++
				g.conns[client] = append(g.conns[client], tcp)
			})
		}
		return conn, err
	}
}

// hold acquires the lock, and closes the client when ctx is cancelled.
func (g *Group) hold(ctx context.Context, client system.FleetClient, lock string, wait time.Duration) {
	limited, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	if err := client.Lock(limited, lock); err != nil {
		g.locked(func() {
			g.counts.Failed++
			g.counts.FirstFailure = cmp.Or(g.counts.FirstFailure, err.Error())
		})
	} else {
		g.locked(func() {
			g.counts.Granted++
			g.holders = append(g.holders, client)
		})
	}
	<-ctx.Done()
	_ = client.Close(ctx) // does not wait for the service, which may be overloaded
}

// Stats returns the counts. It fails if a client could not be made, or if the process ran out of files.
func (g *Group) Stats() (Stats, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	stats := g.counts
	for _, client := range g.holders {
		if client.Lost() {
			stats.Lost++
		}
	}
	stats.Open, stats.Only = make(map[string]int), make(map[string]int)
	for client, conns := range g.conns {
		g.conns[client] = slices.DeleteFunc(conns, isClosed)
		var addresses []string
		for _, conn := range g.conns[client] {
			addresses = append(addresses, conn.RemoteAddr().String())
			stats.Open[conn.RemoteAddr().String()]++
		}
		if len(slices.Compact(addresses)) == 1 {
			stats.Only[addresses[0]]++
		}
	}
	return stats, g.err
}

func isClosed(conn *net.TCPConn) bool {
	raw, err := conn.SyscallConn()
	return err != nil || raw.Control(func(uintptr) {}) != nil
}

// Close closes all clients. Their sessions may remain until they expire.
func (g *Group) Close() {
	g.cancel()
	g.running.Wait()
}
