package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"lockd/api"
	"lockd/client/internal/wire"
)

// Each method in this file makes one call of the HTTP API, for tools such as lockctl.
// They do not use the client's own sessions and guards. They try again until a node has
// answered or ctx is done. A command without session and seq is not sent again once it
// may have been applied; the error is then ErrOutcomeUnknown. Acquires are always sent again,
// because a run that holds a lock may acquire it once more (rule 3). Without a seq, a copy at
// a node that hangs can take the lock again after its release (rule 12).
//
// The sessions that a Client opens with these calls are one client of the cluster (rule 32). A guard's session is
// elsewhere for them. So a call takes a hold from a guard only if it names its token or its session, or is a downgrade.
// The guard learns of that a moment later, as of a break.

// Page selects a part of a list: at most Limit names that start with Prefix and sort after
// After. A Limit of zero leaves it to the server. If there are more, Next of the answer is the
// After of the next part.
type Page struct {
	Prefix string
	After  string
	Limit  int
}

// ReadOption changes how a read is done.
type ReadOption func(*read)

type read struct {
	query url.Values
	age   *time.Duration
	most  int
}

// Stale lets the node that is asked answer at once, without asking a quorum. It sets age,
// unless that is nil, to how old the answer may be.
func Stale(age *time.Duration) ReadOption {
	return func(r *read) {
		r.query.Set("consistency", "stale")
		r.age = age
	}
}

// Most limits how much of one name or run is read: n holders and n waiting requests, or n
// holds. Without it, the limit is DefaultMost. If there are more, Next of the answer is not
// empty.
//
// It also limits ResourceList and FreezeList, which otherwise read everything.
func Most(n int) ReadOption {
	return func(r *read) { r.most = n }
}

// OfUser makes RunGet read a run of that user instead of one of the client's own. An empty name is
// api.UserNobody, as in the answers of the API.
func OfUser(name string) ReadOption {
	return func(r *read) { r.query.Set("user", cmp.Or(name, api.UserNobody)) }
}

// getAll reads pages until they have p.Limit entries: the server ends a page early when that
// gets long. join adds a page to those before it. It returns how many
// entries there are now, and where the next page begins.
func getAll[T any](ctx context.Context, c *Client, path string, p Page, opts []ReadOption, join func(all, page *T) (count int, next string), query ...string) (*T, error) {
	var all *T
	for wanted := p.Limit; ; {
		page, err := get[T](ctx, c, path, opts, append(query, p.query()...)...)
		if err != nil {
			return nil, err
		}
		before := all
		if all == nil {
			all, before = page, new(T) // the first page is only counted
		}
		count, next := join(before, page)
		if next == "" || count >= wanted {
			return all, nil
		}
		p.After, p.Limit = next, wanted-count
	}
}

// partOf returns the page that the option Most asks for.
func partOf(opts []ReadOption) Page { return partOr(DefaultMost, opts) }

// partOrAll is partOf for the lists that are read whole by default.
func partOrAll(opts []ReadOption) Page { return partOr(math.MaxInt, opts) }

func partOr(most int, opts []ReadOption) Page {
	r := read{query: make(url.Values), most: most}
	for _, option := range opts {
		option(&r)
	}
	return Page{Limit: r.most}
}

func joinLists(all, page *api.HoldersAndWaiters) (count int, next string) {
	all.Holders, all.Waiters, all.Next = append(all.Holders, page.Holders...), append(all.Waiters, page.Waiters...), page.Next
	return max(len(all.Holders), len(all.Waiters)), all.Next
}

// get reads path. query has names and values in turn; it omits those with an empty value.
func get[T any](ctx context.Context, c *Client, path string, opts []ReadOption, query ...string) (*T, error) {
	r := read{query: make(url.Values)}
	for i := 0; i < len(query); i += 2 {
		if query[i+1] != "" {
			r.query.Set(query[i], query[i+1])
		}
	}
	for _, option := range opts {
		option(&r)
	}
	if len(r.query) > 0 {
		path += "?" + r.query.Encode()
	}
	response, err := c.do(ctx, &call{Request: wire.Request{Method: http.MethodGet, Path: path}, repeatable: true})
	if err != nil {
		return nil, err
	}
	if r.age != nil {
		*r.age = response.Staleness
	}
	return decode[T](response)
}

func (p Page) query() []string {
	limit := ""
	if p.Limit > 0 {
		limit = strconv.Itoa(min(p.Limit, api.MaxListed))
	}
	return []string{"prefix", p.Prefix, "after", p.After, "limit", limit}
}

// post sends a command and waits until it is decided.
func post[T any](ctx context.Context, c *Client, path string, body any, repeatable bool, poll time.Duration) (*T, error) {
	return postAs[T](ctx, c, "", path, body, repeatable, poll)
}

// postAs is post with a client id, which may be empty.
func postAs[T any](
	ctx context.Context, c *Client, id, path string, body any, repeatable bool, poll time.Duration,
) (*T, error) {
	r, err := newPost(path, body)
	if err != nil {
		return nil, err
	}
	r.repeatable, r.Poll = repeatable, poll
	r.ClientID, r.NoLateCopy = id, true
	response, err := c.doUntilDecided(ctx, r)
	if err != nil {
		return nil, err
	}
	return decode[T](response)
}

// newPost returns a POST that may be repeated.
func newPost(path string, body any) (*call, error) {
	raw, err := encode(body)
	if err != nil {
		return nil, fmt.Errorf("client: %s: %w", path, err)
	}
	return &call{Request: wire.Request{Method: http.MethodPost, Path: path, Body: raw}, repeatable: true}, nil
}

// remove sends a DELETE without a seq. id is as for postAs.
func remove[T any](ctx context.Context, c *Client, id, path string) (*T, error) {
	r := wire.Request{Method: http.MethodDelete, Path: path, ClientID: id, NoLateCopy: true}
	return fetch[T](ctx, c, &call{Request: r})
}

// idFor returns the client id for a command that names session, or none, and opens it with open, unless that is nil.
// An id keeps the command off the stream. So it is empty if the session supplies it, and until a session has it.
func (c *Client) idFor(session string, open *api.SessionOpen) string {
	if open != nil {
		var random [8]byte
		rand.Read(random[:])
		c.id.CompareAndSwap(nil, new(hex.EncodeToString(random[:])))
	}
	id := c.id.Load()
	isKnown := session != "" && open == nil
	if id == nil || isKnown {
		return ""
	}
	return *id
}

// isOnce reports whether the cluster applies copies of a command once.
func isOnce(session string, o api.Once) bool { return session != "" && o.Seq != 0 }

// pollOf returns the poll to send with an acquire, and how long a node may then hold back its response. Without a
// poll, the client would not notice a node that hangs during a long wait.
func pollOf(wait api.Duration, poll *api.Duration) (*api.Duration, time.Duration) {
	if wait == 0 {
		return poll, 0
	}
	poll = cmp.Or(poll, new(api.Duration(api.DefaultPoll)))
	return poll, time.Duration(min(wait, *poll))
}

func sessionPath(id string) string { return "/v1/sessions/" + url.PathEscape(id) }

// KeyAcquire acquires a key. If the request waits, KeyAcquire returns when it is decided.
func (c *Client) KeyAcquire(ctx context.Context, r api.KeyAcquire) (*api.KeyAcquired, error) {
	var delay time.Duration
	r.Poll, delay = pollOf(r.Wait, r.Poll)
	return postAs[api.KeyAcquired](ctx, c, c.idFor(r.Session, r.Open), "/v1/keys/acquire", r, true, delay)
}

// KeyRelease releases a key. Set r.Success to record a success (rule 29).
func (c *Client) KeyRelease(ctx context.Context, r api.KeyRelease) (*api.KeyReleased, error) {
	defer c.recheck(r.RunID)
	id := c.idFor(r.Session, nil)
	return postAs[api.KeyReleased](ctx, c, id, "/v1/keys/release", r, isOnce(r.Session, r.Once), 0)
}

// KeyBreak ends the hold of a key with the given token, for an operator. With r.Request in place of
// the token, it takes that waiting request out of the queue.
func (c *Client) KeyBreak(ctx context.Context, r api.KeyBreak) (*api.BrokenAnswer, error) {
	return post[api.BrokenAnswer](ctx, c, "/v1/keys/break", r, isOnce(r.Session, r.Once), 0)
}

// KeyGet reads one key with its holders and waiting requests. If these are many, they come from
// several reads, between which they may have changed.
func (c *Client) KeyGet(ctx context.Context, key string, opts ...ReadOption) (*api.KeyState, error) {
	return getAll(ctx, c, "/v1/keys", partOf(opts), opts, func(all, page *api.KeyState) (int, string) {
		return joinLists(&all.HoldersAndWaiters, &page.HoldersAndWaiters)
	}, "key", key)
}

// KeyList reads keys that are held or waited for, with the first holders and waiting requests of
// each. Many keys come from several reads, between which they may have changed.
func (c *Client) KeyList(ctx context.Context, p Page, opts ...ReadOption) (*api.KeyList, error) {
	return getAll(ctx, c, "/v1/keys", p, opts, func(all, page *api.KeyList) (int, string) {
		all.Keys, all.Next, all.Index = append(all.Keys, page.Keys...), page.Next, page.Index
		return len(all.Keys), all.Next
	})
}

// LockAcquire acquires references. If the request waits, LockAcquire returns when it is
// decided. r must name a lifetime: Session or TTL for a lease, or else Persistent or HoldFor for a hold that
// outlives this process.
func (c *Client) LockAcquire(ctx context.Context, r api.LockAcquire) (*api.LockAcquired, error) {
	var delay time.Duration
	r.Poll, delay = pollOf(r.Wait, r.Poll)
	return postAs[api.LockAcquired](ctx, c, c.idFor(r.Session, r.Open), "/v1/locks/acquire", r, true, delay)
}

// LockRelease releases references, all or none. Set r.Success to record a success (rule 29).
func (c *Client) LockRelease(ctx context.Context, r api.LockRelease) (*api.LockReleased, error) {
	defer c.recheck(r.RunID)
	id := c.idFor(r.Session, nil)
	return postAs[api.LockReleased](ctx, c, id, "/v1/locks/release", r, isOnce(r.Session, r.Once), 0)
}

// LockDowngrade weakens a hold. Set r.Token, or it may weaken a hold that the run gets meanwhile.
func (c *Client) LockDowngrade(ctx context.Context, r api.LockDowngrade) (*api.LockAcquired, error) {
	defer c.recheck(r.RunID)
	return post[api.LockAcquired](ctx, c, "/v1/locks/downgrade", r, isOnce(r.Session, r.Once), 0)
}

// LockBreak is KeyBreak for a reference.
func (c *Client) LockBreak(ctx context.Context, r api.LockBreak) (*api.BrokenAnswer, error) {
	return post[api.BrokenAnswer](ctx, c, "/v1/locks/break", r, isOnce(r.Session, r.Once), 0)
}

// Promote puts a waiting request ahead of all ordinary ones, for an operator.
func (c *Client) Promote(ctx context.Context, r api.Promote) (*api.PromotedAnswer, error) {
	return post[api.PromotedAnswer](ctx, c, "/v1/promote", r, true, 0)
}

// LockGet is KeyGet for a reference.
func (c *Client) LockGet(ctx context.Context, ref string, opts ...ReadOption) (*api.LockState, error) {
	return getAll(ctx, c, "/v1/locks", partOf(opts), opts, func(all, page *api.LockState) (int, string) {
		return joinLists(&all.HoldersAndWaiters, &page.HoldersAndWaiters)
	}, "ref", ref)
}

// LockList is KeyList for references.
func (c *Client) LockList(ctx context.Context, p Page, opts ...ReadOption) (*api.LockList, error) {
	return getAll(ctx, c, "/v1/locks", p, opts, func(all, page *api.LockList) (int, string) {
		all.Locks, all.Next, all.Index = append(all.Locks, page.Locks...), page.Next, page.Index
		return len(all.Locks), all.Next
	})
}

// History reads how the last holds of a key or a reference ended.
func (c *Client) History(ctx context.Context, name api.Name, opts ...ReadOption) (*api.History, error) {
	return get[api.History](ctx, c, "/v1/history", opts, "key", name.Key, "ref", name.Ref)
}

// Breaks reads who has broken locks, the newest break first.
func (c *Client) Breaks(ctx context.Context, p Page, opts ...ReadOption) (*api.BreakList, error) {
	return getAll(ctx, c, "/v1/breaks", p, opts, func(all, page *api.BreakList) (int, string) {
		all.Breaks, all.Next = append(all.Breaks, page.Breaks...), page.Next
		return len(all.Breaks), all.Next
	})
}

// LossList reads the recent expiries and breaks, the newest first. If search is not empty, it must be in
// the name, run id, user, program, host or a reason; case does not matter.
func (c *Client) LossList(ctx context.Context, search string, p Page, opts ...ReadOption) (*api.LossList, error) {
	return getAll(ctx, c, "/v1/losses", p, opts, func(all, page *api.LossList) (int, string) {
		all.Losses, all.Next = append(all.Losses, page.Losses...), page.Next
		return len(all.Losses), all.Next
	}, "search", search)
}

// Check fails with ErrNotHeld unless a token belongs to a present hold.
func (c *Client) Check(ctx context.Context, r api.Check) (*api.Checked, error) {
	check, err := newPost("/v1/check", r)
	if err != nil {
		return nil, err
	}
	check.isCheck = true
	return fetch[api.Checked](ctx, c, check)
}

// SessionOpen opens a session, which the caller must keep alive and close. If the answer
// is lost, SessionOpen opens another one, and the first expires.
func (c *Client) SessionOpen(ctx context.Context, r api.SessionOpen) (*api.SessionOpened, error) {
	return postAs[api.SessionOpened](ctx, c, c.idFor("", &r), "/v1/sessions", r, true, 0)
}

// SessionKeepalive renews a session. Its lease counts from before the call, not from the
// answer.
func (c *Client) SessionKeepalive(ctx context.Context, id string) (*api.SessionKept, error) {
	return fetch[api.SessionKept](ctx, c, newKeepalive(id))
}

func newKeepalive(id string) *call {
	path := sessionPath(id) + "/keepalive"
	return &call{Request: wire.Request{Method: http.MethodPost, Path: path, Urgent: true}, repeatable: true}
}

// SessionKeepalives renews up to api.MaxKeepalives sessions.
func (c *Client) SessionKeepalives(ctx context.Context, ids []string) (*api.KeptAlive, error) {
	keepalive, err := newPost("/v1/sessions/keepalive", api.KeepAlive{IDs: ids})
	if err != nil {
		return nil, err
	}
	keepalive.Urgent = true
	return fetch[api.KeptAlive](ctx, c, keepalive)
}

// SessionClose closes a session and releases its holds.
func (c *Client) SessionClose(ctx context.Context, id string) (*api.ReleasedCount, error) {
	for _, s := range c.openSessions() {
		if s.id == id {
			s.end(ErrSessionEnded)
		}
	}
	return remove[api.ReleasedCount](ctx, c, "", sessionPath(id))
}

// SessionGet reads one session.
func (c *Client) SessionGet(ctx context.Context, id string, opts ...ReadOption) (*api.SessionState, error) {
	return get[api.SessionState](ctx, c, sessionPath(id), opts)
}

// SessionList reads open sessions. It ignores Page.Prefix.
func (c *Client) SessionList(ctx context.Context, p Page, opts ...ReadOption) (*api.SessionList, error) {
	p.Prefix = ""
	return getAll(ctx, c, "/v1/sessions", p, opts, func(all, page *api.SessionList) (int, string) {
		all.Sessions, all.Next, all.Index = append(all.Sessions, page.Sessions...), page.Next, page.Index
		return len(all.Sessions), all.Next
	})
}

// RunGet reads what a run holds and waits for. If it holds much, that comes from several reads.
func (c *Client) RunGet(ctx context.Context, run string, opts ...ReadOption) (*api.RunState, error) {
	return getAll(ctx, c, "/v1/runs", partOf(opts), opts, func(all, page *api.RunState) (int, string) {
		all.Holds, all.Next, all.Hidden = append(all.Holds, page.Holds...), page.Next, all.Hidden || page.Hidden
		return len(all.Holds), all.Next
	}, "run_id", run)
}

// RunRelease releases everything that a run holds, and withdraws its waiting request. It fails with ErrNotHeld if
// the run holds or waits in the session of a guard or of another client (rule 32).
func (c *Client) RunRelease(ctx context.Context, run string) (*api.ReleasedCount, error) {
	return c.RunReleaseIn(ctx, run, "")
}

// RunReleaseIn is RunRelease for a run whose session was opened by another Client. session may be empty.
func (c *Client) RunReleaseIn(ctx context.Context, run, session string) (*api.ReleasedCount, error) {
	query := url.Values{"run_id": {run}}
	if session != "" {
		query.Set("session", session)
	}
	return remove[api.ReleasedCount](ctx, c, c.idFor(session, nil), "/v1/runs?"+query.Encode())
}

// Status reads what one node knows of the cluster. It works without a quorum.
func (c *Client) Status(ctx context.Context) (*api.Status, error) {
	return get[api.Status](ctx, c, "/v1/status", nil)
}

// Overview reads the first limit names in an order, from the table of one node. If search is not empty,
// it must be in the name, or in a run id, user, host or reason.
func (c *Client) Overview(ctx context.Context, search string, order api.Order, limit int) (*api.Overview, error) {
	return get[api.Overview](ctx, c, "/v1/overview", nil, "search", search, "order", string(order), "limit", strconv.Itoa(limit))
}

// Activity reads what one node remembers of the cluster's last hour.
func (c *Client) Activity(ctx context.Context) (*api.Activity, error) {
	return get[api.Activity](ctx, c, "/v1/activity", nil)
}

// LoginLink makes a link that opens the web page as this client's user.
func (c *Client) LoginLink(ctx context.Context) (*api.LoginLink, error) {
	return post[api.LoginLink](ctx, c, "/v1/login/link", struct{}{}, true, 0)
}

// Leader reads which node leads.
func (c *Client) Leader(ctx context.Context) (*api.Leader, error) {
	return get[api.Leader](ctx, c, "/v1/leader", nil)
}

// LeaderTransfer makes the node named to the leader. If to is "", the leader chooses, and
// the call is not repeated after its answer was lost, because leadership would move twice.
func (c *Client) LeaderTransfer(ctx context.Context, to string) error {
	_, err := post[struct{}](ctx, c, "/v1/leader/transfer", api.LeaderTransfer{To: to}, to != "", 0)
	return err
}

// The calls below work only through the Unix socket of a node: Config.Addrs must name it.

// MemberList reads who belongs to the cluster.
func (c *Client) MemberList(ctx context.Context) (*api.MemberList, error) {
	return get[api.MemberList](ctx, c, "/v1/members", nil)
}

// MemberInvite makes a command with which a new machine called name joins.
func (c *Client) MemberInvite(ctx context.Context, name string) (*api.Invitation, error) {
	return post[api.Invitation](ctx, c, "/v1/members/invite", api.MemberName{Name: name}, true, 0)
}

// MemberReplace makes a command with which a new machine joins in place of a member.
func (c *Client) MemberReplace(ctx context.Context, name string) (*api.Invitation, error) {
	return post[api.Invitation](ctx, c, "/v1/members/replace", api.MemberName{Name: name}, true, 0)
}

// MemberRemove removes members, by name or id.
func (c *Client) MemberRemove(ctx context.Context, names ...string) (*api.MembersRemoved, error) {
	return post[api.MembersRemoved](ctx, c, "/v1/members/remove", api.MemberRemove{Names: names}, true, 0)
}

// ClientAuthority reads the certificates of the cluster's own CA in PEM form, as credentials contain them. They can
// vouch for any site, so use them only for connections to lockd.
func (c *Client) ClientAuthority(ctx context.Context) ([]byte, error) {
	return c.getPEM(ctx, "/v1/ca")
}

// ConstrainedAuthority reads what "lockctl ca" prints: copies of the certificates of [Client.ClientAuthority], whose
// name constraints permit only the cluster's present DNS names.
func (c *Client) ConstrainedAuthority(ctx context.Context) ([]byte, error) {
	return c.getPEM(ctx, "/v1/ca/constrained")
}

func (c *Client) getPEM(ctx context.Context, path string) ([]byte, error) {
	response, err := c.do(ctx, &call{Request: wire.Request{Method: http.MethodGet, Path: path}, repeatable: true})
	if err != nil {
		return nil, err
	}
	return response.Body, nil
}
