package httpapi

import (
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
)

// quota limits how many of something clients have at the same time. One account can have half of
// it, so that no client shuts out all others.
type quota struct {
	limit int
	log   *limitLog

	mu      sync.Mutex
	total   int
	clients map[string]int
}

func newQuota(limit int, log *limitLog) *quota {
	return &quota{limit: limit, log: log, clients: make(map[string]int)}
}

// take counts n more for the client. It returns false if that is too many. Otherwise the caller
// must call giveBack with the same n.
func (q *quota) take(client string, n int) bool {
	if n == 0 {
		return true
	}
	q.mu.Lock()
	ok := q.total+n <= q.limit && (client == "" || q.clients[client]+n <= (q.limit+1)/2)
	if ok {
		q.total += n
		q.clients[client] += n
	}
	q.mu.Unlock()
	if !ok {
		q.log.report(client, q.limit)
	}
	return ok
}

func (q *quota) giveBack(client string, n int) {
	if n == 0 {
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.total -= n
	if q.clients[client] -= n; q.clients[client] == 0 {
		delete(q.clients, client)
	}
}

// limitLog reports that clients have reached a limit: always to the metrics, and once a minute to the
// log.
type limitLog struct {
	what    string
	logger  hclog.Logger
	refused prometheus.Counter
	logged  rareLog
}

func (l *limitLog) report(client string, limit int) {
	l.refused.Inc()
	if l.logged.due() {
		l.logger.Warn("clients have too many "+l.what+"; the node refuses or closes some", "limit", limit, "client", client)
	}
}

// rareLog keeps clients from filling the log: a line is due once a minute.
type rareLog struct{ last atomic.Int64 }

func (l *rareLog) due() bool {
	last, now := l.last.Load(), time.Now().UnixNano()
	return now-last >= int64(logInterval) && l.last.CompareAndSwap(last, now)
}

// Proxies are the networks of machines with many clients behind them.
type Proxies []netip.Prefix

// readmodel.Client returns the address under which a client's share of each limit is counted. One machine
// usually has a whole /64 of IPv6. Clients behind a proxy have no share of their own: client
// returns the zero Addr.
func (p Proxies) client(remote string) netip.Addr {
	port, err := netip.ParseAddrPort(remote)
	if err != nil {
		return netip.Addr{} // a test's connection
	}
	address := port.Addr().Unmap().WithZone("")
	if slices.ContainsFunc(p, func(known netip.Prefix) bool { return known.Contains(address) }) {
		return netip.Addr{}
	}
	if address.Is6() {
		if network, err := address.Prefix(64); err == nil {
			return network.Addr()
		}
	}
	return address
}

// account is client as a text. It is empty for clients behind a proxy.
func (p Proxies) account(remote string) string {
	if address := p.client(remote); address.IsValid() {
		return address.String()
	}
	return ""
}

// origin returns the address that a request came from, or "" for the Unix socket. For a request of a
// proxy it is the last address in X-Forwarded-For, which the proxy has added itself.
func (p Proxies) origin(r *http.Request) string {
	host, _, err := net.SplitHostPort(r.RemoteAddr)
	if err != nil {
		return ""
	}
	if lines := r.Header["X-Forwarded-For"]; len(lines) > 0 && !p.client(r.RemoteAddr).IsValid() {
		last := lines[len(lines)-1]
		if address, err := netip.ParseAddr(strings.TrimSpace(last[strings.LastIndexByte(last, ',')+1:])); err == nil {
			return address.WithZone("").String()
		}
	}
	return host
}
