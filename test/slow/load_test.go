package slow

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"lockd/api"
	"lockd/test/real"
)

// keyPrefix begins the keys of the clients.
const keyPrefix = "load/"

// A load is the clients of a trial, and what they have seen.
type load struct {
	service service
	http    *http.Client
	nodes   []*real.Node
	cancel  context.CancelFunc
	all     sync.WaitGroup

	// mu guards the fields below until stop has returned.
	mu sync.Mutex
	// avoided is a node that gets no new calls, or nil. calling counts the calls under way.
	avoided *real.Node
	calling map[*real.Node]int
	// answered is in the order of the answers.
	answered                 []call
	failed, keepalivesFailed failures
	// mayBeHeld contains the keys that are held, or may be, according to the answers.
	mayBeHeld map[string]bool
	// longestGap is the longest time without a successful keepalive.
	longestGap time.Duration
}

type call struct{ sent, answered time.Time }

// failures lists errors.
type failures []error

// where returns the errors for which keep is true.
func (f failures) where(keep func(error) bool) failures {
	return slices.DeleteFunc(slices.Clone(f), func(err error) bool { return !keep(err) })
}

func (f failures) String() string {
	counts := make(map[string]int)
	for _, err := range f {
		counts[err.Error()]++
	}
	var kinds []string
	for _, text := range slices.Sorted(maps.Keys(counts))[:min(len(counts), shownFailures)] {
		kinds = append(kinds, fmt.Sprintf("%d × %s", counts[text], text))
	}
	return strings.Join(kinds, "; ")
}

// startLoad opens the session, and spreads the clients over the nodes.
func startLoad(s service, client *http.Client, nodes []*real.Node, clients int) (*load, error) {
	session, err := s.openSession(caller{client, nodes[0], callTimeout})
	if err != nil {
		return nil, fmt.Errorf("open a session: %w", err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	l := &load{
		service: s, http: client, nodes: nodes, cancel: cancel,
		calling: make(map[*real.Node]int), mayBeHeld: make(map[string]bool),
	}
	l.all.Go(func() { l.keepAlive(ctx, session) })
	for i := range clients {
		l.all.Go(func() { l.cycle(ctx, i) })
	}
	return l, nil
}

// stop waits for the calls that are under way.
func (l *load) stop() {
	l.cancel()
	l.all.Wait()
}

// send runs request at the node with the number home, or at the next one if that is avoided.
func (l *load) send(home int, timeout time.Duration, request func(caller) error) error {
	l.mu.Lock()
	node := l.nodes[home%len(l.nodes)]
	if node == l.avoided {
		node = l.nodes[(home+1)%len(l.nodes)]
	}
	l.calling[node]++
	l.mu.Unlock()
	err := request(caller{l.http, node, timeout})
	l.mu.Lock()
	defer l.mu.Unlock()
	l.calling[node]--
	return err
}

// avoid sends no more calls to node, and returns when those under way have returned. The node that
// was avoided before gets calls again. node may be nil.
func (l *load) avoid(node *real.Node) {
	l.mu.Lock()
	l.avoided = node
	l.mu.Unlock()
	real.Poll(2*callTimeout, func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		return l.calling[node] == 0
	})
}

// cycle acquires and releases one new key after the other.
func (l *load) cycle(ctx context.Context, client int) {
	for n := 0; ctx.Err() == nil; n++ {
		key := fmt.Sprintf("%s%d-%d", keyPrefix, client, n)
		var token uint64
		err := l.command(ctx, client, func(c caller) (err error) {
			token, err = l.service.acquire(c, key)
			return err
		})
		mayBeHeld := refusalIn(err).applied != api.AppliedNo
		if err == nil && ctx.Err() == nil {
			mayBeHeld = l.command(ctx, client, func(c caller) error { return l.service.release(c, key, token) }) != nil
		}
		if mayBeHeld {
			l.mu.Lock()
			l.mayBeHeld[key] = true
			l.mu.Unlock()
		}
	}
}

// command sends an acquire or a release, and records the outcome.
func (l *load) command(ctx context.Context, client int, request func(caller) error) error {
	sent, pause := time.Now(), real.ByLength(0, shortThink)
	err := l.send(client, callTimeout, request)
	l.mu.Lock()
	if err == nil {
		l.answered = append(l.answered, call{sent, time.Now()})
	} else {
		l.failed, pause = append(l.failed, err), max(pause, retryPause)
	}
	l.mu.Unlock()
	real.Pause(ctx, pause)
	return err
}

// keepAlive renews the session at one node after the other.
func (l *load) keepAlive(ctx context.Context, session string) {
	renewed := time.Now()
	for n := 0; ctx.Err() == nil; n++ {
		err := l.send(n, sessionTTL, func(c caller) error { return l.service.keepAlive(c, session) })
		l.mu.Lock()
		l.longestGap = max(l.longestGap, time.Since(renewed))
		if err == nil {
			renewed = time.Now()
		} else {
			l.keepalivesFailed = append(l.keepalivesFailed, err)
		}
		l.mu.Unlock()
		real.Pause(ctx, keepaliveEvery)
	}
}

// sessionLost is valid after stop.
func (l *load) sessionLost() bool {
	return slices.ContainsFunc(l.keepalivesFailed, func(err error) bool { return errors.Is(err, errSessionLost) })
}

// answeredSince returns the calls that were answered after t.
func (l *load) answeredSince(t time.Time) []call {
	l.mu.Lock()
	defer l.mu.Unlock()
	first, _ := slices.BinarySearchFunc(l.answered, t, func(c call, t time.Time) int { return c.answered.Compare(t) })
	return l.answered[first:]
}

// rate returns the answers per second since t.
func (l *load) rate(t time.Time) float64 {
	return float64(len(l.answeredSince(t))) / time.Since(t).Seconds()
}

// awaitAnswer waits until a call that was sent after t is answered, and returns the time from t to
// that answer. Earlier calls do not count, because they may have been committed before t.
func (l *load) awaitAnswer(t time.Time, within time.Duration) (took time.Duration, ok bool) {
	ok = real.Poll(within, func() bool {
		calls := l.answeredSince(t)
		i := slices.IndexFunc(calls, func(c call) bool { return c.sent.After(t) })
		if i >= 0 {
			took = calls[i].answered.Sub(t)
		}
		return i >= 0
	})
	return took, ok
}
