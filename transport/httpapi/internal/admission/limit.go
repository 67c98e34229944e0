package admission

import (
	"context"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"lockd/api"
	"lockd/internal/limiter"
)

// A Limit bounds how much of one thing clients use at the same time.
type Limit struct {
	units *limiter.Limiter
	// wait is how long a call may wait for its units and its rate together.
	wait time.Duration
	// behindProxies gives a share even to the clients of a proxy, by the address that it forwards.
	behindProxies bool
	// rate may be nil.
	rate *rateLimit
	// refusal is the detail of the problem. report, unless it is nil, is told of each refusal.
	refusal string
	report  func(account string)
}

// newQuota returns a Limit of all units that refuses at once, and of which one client gets half.
func newQuota(log *limitLog, what string, all int, refusal string) *Limit {
	return &Limit{units: limiter.New(all, (all+1)/2), refusal: refusal, report: log.reporter(what, all)}
}

// Acquire takes n units for c. It returns a problem with api.CodeOverloaded if they are not free in
// time, or if ctx is done while it waits. Otherwise the caller must release the permit, once.
func (l *Limit) Acquire(ctx context.Context, c *Client, n int) (Permit, *api.Problem) {
	account := l.accountOf(c)
	if l.take(ctx, account, n) {
		return Permit{l, account, n}, nil
	}
	if l.report != nil {
		l.report(account)
	}
	return Permit{}, api.NewProblem(api.CodeOverloaded, l.refusal)
}

// TryAcquire takes one unit for c if that needs no wait. It reports no refusal.
func (l *Limit) TryAcquire(c *Client) (_ Permit, taken bool) {
	permit := Permit{l, l.accountOf(c), 1}
	if !l.units.TryAcquire(permit.account, 1) {
		return Permit{}, false
	}
	if l.rate != nil && l.rate.charge(permit.account, l.rate.deposit) > 0 {
		permit.ReleasePage(0)
		return Permit{}, false
	}
	return permit, true
}

func (l *Limit) accountOf(c *Client) string {
	if account := c.Account(); account != "" || !l.behindProxies {
		return account
	}
	return c.Address
}

func (l *Limit) take(ctx context.Context, account string, n int) bool {
	switch {
	case l.wait == 0:
		return l.units.TryAcquire(account, n)
	case l.rate == nil:
		return l.units.AcquireWithin(ctx, account, n, l.wait) == nil
	}
	// The units come first, so that only a few calls of one client have a deposit in the buckets.
	deadline := time.Now().Add(l.wait)
	if l.units.AcquireWithin(ctx, account, n, l.wait) != nil {
		return false
	}
	if !l.rate.wait(ctx, account, deadline) {
		l.units.Release(account, n)
		return false
	}
	return true
}

// A Permit stands for the units that one call holds.
type Permit struct {
	limit   *Limit
	account string
	n       int
}

// Release returns the units. A rate counts the call in full.
func (p Permit) Release() { p.limit.units.Release(p.account, p.n) }

// ReleasePage is Release for a read whose response has size bytes. Only Limits.Lists charges for them.
func (p Permit) ReleasePage(size int) {
	if r := p.limit.rate; r != nil {
		if size < r.deposit/freePageDivisor {
			size = 0
		}
		r.settle(p.account, size)
	}
	p.Release()
}

// ReleaseOverview is Release for a permit of Limits.Overviews, whose work took that long.
func (p Permit) ReleaseOverview(took time.Duration) {
	p.limit.rate.settle(p.account, int(min(took, 2*overviewDeposit).Microseconds()))
	p.Release()
}

// limitLog tells the metrics and the log that clients have reached a limit.
type limitLog struct {
	logger  hclog.Logger
	refused *prometheus.CounterVec
}

func newLimitLog(logger hclog.Logger) *limitLog {
	return &limitLog{logger, prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "lockd_http_refused_total",
		Help: "What the node refused or closed because clients had too many, by limit. " +
			"Worry if it grows: the log names the client.",
	}, []string{"limit"})}
}

// reporter returns the function that reports one limit. Its message is the same for all clients, so
// that the logger can merge the lines.
func (l *limitLog) reporter(what string, limit int) func(account string) {
	refused := l.refused.WithLabelValues(what)
	message := "clients have too many " + what + "; the node refuses or closes some"
	return func(account string) {
		refused.Inc()
		l.logger.Warn(message, "limit", limit, "client", account)
	}
}
