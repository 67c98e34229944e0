package wire

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"lockd/internal/chans"
)

// A resolver finds the addresses of hosts, by the rule for lookups in clients/DESIGN.md.
type resolver struct {
	// ctx cancels the lookups. They outlive the dials that have started them.
	ctx context.Context
	// lookUp gives each name server nameServerTimeout, and lookUpPatiently the system's timeout.
	lookUp, lookUpPatiently func(ctx context.Context, network, host string) ([]netip.Addr, error)
	running                 sync.WaitGroup

	mu     sync.Mutex
	latest map[string]*lookup
}

// A lookup is one search for the addresses of a host. found and err are set before done is closed.
type lookup struct {
	began time.Time
	done  chan struct{}
	// known contains the addresses from earlier lookups. After a failure, found is the same.
	known, found []netip.Addr
	err          error
	// stalled is done if the first try has timed out, with that error as its cause. The lookup continues.
	stalled context.Context
}

// addresses returns the addresses of host, or the last known ones if its lookup fails or is late. The caller must
// not modify them.
func (r *resolver) addresses(ctx context.Context, host string) ([]netip.Addr, error) {
	l := r.refresh(host, 0)
	if l == nil {
		return nil, ErrClosed
	}
	var late <-chan time.Time
	var stalled <-chan struct{}
	if len(l.known) > 0 {
		late = time.After(lookupPatience - time.Since(l.began))
	} else if l.stalled.Err() == nil { // one dial fails early, so that the call's error can name the name server
		stalled = l.stalled.Done()
	}
	select {
	case <-l.done:
		if len(l.found) == 0 {
			return nil, l.err
		}
		return l.found, nil
	case <-late:
		return l.known, nil
	case <-stalled:
		return nil, context.Cause(l.stalled)
	case <-ctx.Done():
		return nil, fmt.Errorf("lookup %s: %w", host, ctx.Err())
	}
}

// refresh starts a lookup, unless the latest one is running or is younger than maxAge. It returns the latest one,
// or nil once r.ctx is done.
func (r *resolver) refresh(host string, maxAge time.Duration) *lookup {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ctx.Err() != nil {
		return nil
	}
	var known []netip.Addr
	if last := r.latest[host]; last != nil {
		if last.isRunning() || time.Since(last.began) < maxAge {
			return last
		}
		known = last.found
	}
	stalled, stall := context.WithCancelCause(context.Background())
	l := &lookup{began: time.Now(), done: make(chan struct{}), known: known, found: known, stalled: stalled}
	r.latest[host] = l
	r.running.Go(func() {
		defer close(l.done)
		ctx, cancel := context.WithTimeout(r.ctx, lookupTimeout)
		defer cancel()
		found, err := r.lookUp(ctx, "ip", host)
		if failure, ok := errors.AsType[*net.DNSError](err); ok && failure.IsTimeout {
			stall(err)
			found, err = r.lookUpBothWays(ctx, host)
		}
		if err != nil {
			l.err = err
			return
		}
		l.found = keepOrder(known, found)
	})
	return l
}

// lookUpBothWays runs one long lookup, in case the name servers are slow. Meanwhile it repeats short ones, in case
// they were down and have recovered.
func (r *resolver) lookUpBothWays(ctx context.Context, host string) ([]netip.Addr, error) {
	ctx, cancel := context.WithCancel(ctx)
	var foundMeanwhile []netip.Addr
	var asking sync.WaitGroup
	asking.Go(func() {
		defer cancel()
		for {
			foundMeanwhile, _ = r.lookUp(ctx, "ip", host) // the patient lookup reports a failure
			if len(foundMeanwhile) > 0 || !chans.Sleep(ctx, lookupPatience) {
				return
			}
		}
	})
	found, err := r.lookUpPatiently(ctx, "ip", host)
	cancel()
	asking.Wait()
	if len(foundMeanwhile) > 0 {
		return foundMeanwhile, nil
	}
	return found, err
}

func (l *lookup) isRunning() bool {
	select {
	case <-l.done:
		return false
	default:
		return true
	}
}

// wait returns when all lookups have stopped. r.ctx must be done.
func (r *resolver) wait() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.running.Wait()
}

// keepOrder sorts found like known, because some name servers rotate the addresses. Others never do, so new
// addresses follow in a random order, which spreads clients over the nodes. The resolver's first family stays first.
func keepOrder(known, found []netip.Addr) []netip.Addr {
	for i := range found {
		found[i] = found[i].Unmap()
	}
	fresh := slices.Clone(found)
	rand.Shuffle(len(fresh), func(i, j int) { fresh[i], fresh[j] = fresh[j], fresh[i] })
	preferred := slices.DeleteFunc(slices.Clone(fresh), func(a netip.Addr) bool { return a.Is4() != found[0].Is4() })
	order := slices.Concat(known, preferred, fresh)
	place := func(a netip.Addr) int { return slices.Index(order, a) }
	slices.SortStableFunc(found, func(a, b netip.Addr) int { return cmp.Compare(place(a), place(b)) })
	return found
}

// Prefetch looks up the host of a node in the background, if that is due, so that a failover needs no name server.
func (t *Transport) Prefetch(node string) {
	if t.config.DialContext != nil || strings.HasPrefix(node, SocketScheme) {
		return
	}
	u, err := url.Parse(node)
	if err != nil || isIP(u.Hostname()) || proxyOf(&http.Request{URL: u}) != "" {
		return
	}
	t.hosts.resolver.refresh(u.Hostname(), prefetchAge)
}

func isIP(host string) bool {
	_, err := netip.ParseAddr(host)
	return err == nil
}
