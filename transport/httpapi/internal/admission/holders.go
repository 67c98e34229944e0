package admission

import (
	"fmt"
	"time"

	"lockd/api"
)

// holders counts the connections on which sessions depend. The node closes those last. It refuses new sessions on
// other connections early enough to leave room for the holders of a node that fails. connections.mu guards it.
type holders struct {
	// limit is that of all connections.
	limit int
	// accounts has the Client.Account of each connection, and counts the number of connections of each account.
	accounts map[*clientConn]string
	counts   map[string]int
	// withinShares is the sum of counts, but of one share each at most. So one client cannot shut others out.
	withinShares int
	// swept is when the expired connections were last removed.
	swept int64
}

func (h *holders) eighths(n int) int { return (h.limit*n + 7) / 8 }

// share returns up to how many connections an account may open sessions on. The account "" stands for many clients.
func (h *holders) share(account string) int {
	if account == "" {
		return h.eighths(admittedEighths)
	}
	return h.eighths(clientAdmittedEighths)
}

func (h *holders) admits(account string) bool {
	return h.counts[account] < h.share(account) && h.withinShares < h.eighths(admittedEighths)
}

// add does nothing if too few connections would remain for others.
func (h *holders) add(c *clientConn, account string) {
	isFull := h.counts[account] >= h.eighths(clientProtectedEighths) || len(h.accounts) >= h.eighths(protectedEighths)
	if isFull || c.isHolder.Load() {
		return
	}
	if h.counts[account] < h.share(account) {
		h.withinShares++
	}
	h.counts[account]++
	h.accounts[c] = account
	c.isHolder.Store(true)
}

func (h *holders) remove(c *clientConn) {
	account, found := h.accounts[c]
	if !found {
		return
	}
	c.isHolder.Store(false)
	delete(h.accounts, c)
	h.counts[account]--
	if h.counts[account] < h.share(account) {
		h.withinShares--
	}
	if h.counts[account] == 0 {
		delete(h.counts, account)
	}
}

// sweep removes the connections that no session has used lately, once in each sweepInterval.
func (h *holders) sweep(now int64) {
	if now-h.swept < int64(sweepInterval) {
		return
	}
	h.swept = now
	for c := range h.accounts {
		if c.holdsUntil.Load() < now {
			h.remove(c)
		}
	}
}

// UseSession records that a session with that TTL depends on the client's connection.
func (c *Client) UseSession(ttl time.Duration) { c.useSession(ttl, false) }

// UseSessionBriefly is UseSession for an acquire that may open a session, and that waits for that long. Many such
// sessions close before their first keepalive.
func (c *Client) UseSessionBriefly(ttl, wait time.Duration) { c.UseSession(min(ttl, idleGrace) + wait) }

// AdmitSession is UseSession for a session that the client wants to open. It returns a problem with
// api.CodeOverloaded if the node has no room for another holder.
//
// sessions counts the cluster's sessions. Nobody is refused while they are too few to fill a user's share. The
// counted connections are then left over from closed sessions, or belong to the pool of a proxy.
func (c *Client) AdmitSession(ttl time.Duration, sessions func() int) *api.Problem {
	isNewcomer := c.conn != nil && !c.conn.isHolder.Load()
	mayRefuse := isNewcomer && sessions()*sessionConnections >= c.conn.all.holders.share(c.Account())
	if c.useSession(ttl/2, mayRefuse) { // by then a keepalive has come, perhaps over another connection
		return nil
	}
	l := c.conn.all
	l.report(c.Account())
	return api.NewProblem(api.CodeOverloaded, fmt.Sprintf(
		"this node has reached its limit of connections with sessions (%d for one user, %d in all); try again later, "+
			"share one client in each process, or give the nodes more memory and open files",
		l.holders.eighths(clientAdmittedEighths), l.holders.eighths(admittedEighths)))
}

func (c *Client) useSession(ttl time.Duration, mayRefuse bool) (isAdmitted bool) {
	conn := c.conn
	if conn == nil || conn.isLocal {
		return true
	}
	l := conn.all
	now := l.now()
	conn.holdsUntil.Store(max(conn.holdsUntil.Load(), now+int64(min(ttl, maxHolderTime))))
	if conn.isHolder.Load() {
		return true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.holders.sweep(now)
	conn.wasRefused = mayRefuse && !l.holders.admits(c.Account())
	if conn.wasRefused {
		l.shortages.record(now)
		return false
	}
	if _, isOpen := l.open[conn]; isOpen {
		l.holders.add(conn, c.Account())
	}
	return true
}
