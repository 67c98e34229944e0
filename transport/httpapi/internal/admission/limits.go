package admission

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"lockd/api"
	"lockd/internal/limiter"
	"lockd/internal/turns"
)

const (
	// socketBytes is the size of the kernel's buffers for each direction of a connection. The kernel
	// would otherwise take up to 6 MB of requests and of answers that the client does not read.
	socketBytes = 128 << 10
	// idleGrace is how long a connection is idle before it counts as unused. If there are too
	// many connections, the server closes unused ones first. It looks at surplusSample of them.
	idleGrace     = 10 * time.Second
	surplusSample = 1000
	// startTime is how long a new connection is spared for its handshake and its first request, if its address
	// has at most fewSiblings connections.
	startTime   = 2 * time.Second
	fewSiblings = 32
	// nearDeadline lies between the server's timeouts for a header and for an idle connection.
	nearDeadline = time.Minute

	// shortageTime is how long ConnectionsErr remembers a shortage.
	shortageTime = 30 * time.Second

	// These are eighths of the limit of connections, for one client and for all. The node admits new sessions on
	// so few connections that it can also protect half of the holders of another node.
	clientAdmittedEighths, admittedEighths   = 4, 5
	clientProtectedEighths, protectedEighths = 6, 7
	// maxHolderTime bounds how long a connection counts as a holder's after a keepalive. A session with a longer
	// TTL has time to connect again.
	maxHolderTime = time.Minute
	// sessionConnections is the most connections that one session needs.
	sessionConnections = 3

	// ConnectionBytes is the most that the requests of a connection count in its buffers, and maxSendCharge the
	// most that a batch of responses counts. freeBufferBytes of each belong to every connection.
	ConnectionBytes = 128 << 10
	maxSendCharge   = 256 << 10
	freeBufferBytes = 8 << 10
	// heapPerConnection is about what a connection with TLS occupies of the heap, without large buffers.
	heapPerConnection = 16 << 10
	// minBufferBytes lets even the smallest node send a few large responses at once.
	minBufferBytes = 16 * maxSendCharge
	// maxLargeMessages limits the large messages that streams receive at once. On a small node it is an eighth of
	// Config.LargeConnections, because each takes four times their memory. A message waits for largeMessageWait.
	maxLargeMessages = 1024
	largeMessageWait = 30 * time.Second

	// maxEventStreams limits the open event streams.
	maxEventStreams = 1024
	// maxRenewals limits how often in a minute the node renews the sessions of requests that wait
	// with a ttl. One client has half of it: 1000 requests with a ttl of 1 s, or 30 000 with 30 s.
	maxRenewals = 360_000

	// maxCalls limits the reads other than lists that run at the same time. maxClientCalls limits those of one
	// client. A read or a keepalive waits for callWait at most.
	maxCalls       = 1 << 16
	maxClientCalls = 128
	callWait       = 2 * time.Second
	// maxKeptSessions limits the sessions whose keepalives are in progress, and maxClientKeptSessions those of one
	// client. A keepalive mostly waits for the leader. So a low limit would let a slow leader or a long link cap
	// the rate at which a fleet can renew its sessions.
	maxKeptSessions       = 1 << 21
	maxClientKeptSessions = 4096
	// maxLists limits the lists that run at the same time, and apart from them the reports and the
	// checks of API tokens. maxClientLists limits those of one client.
	maxLists       = 128
	maxClientLists = 32
	listWait       = 500 * time.Millisecond
	reportWait     = 2 * time.Second
	// refillTime is the time in which a client may have maxClientLists full pages, and as many
	// reports. That is about 100 each second.
	refillTime = 300 * time.Millisecond
	// A page is free of charge if it is smaller than a full one divided by freePageDivisor.
	freePageDivisor = 8
	// Overviews get one part in overviewDivisor of the node's time. An overview is charged
	// overviewDeposit until its duration is known.
	overviewDivisor = 4
	overviewDeposit = 10 * time.Second
	// sweepInterval is how often a rate limit forgets the clients that owe nothing.
	sweepInterval = time.Second

	// maxBacklogBytes is how long a client's unanswered requests may be before the node waits with
	// the next message of its streams. Each stream may have reservedBacklogBytes in any case. On a
	// node with many streams that shrinks, down to minReservedBytes, which is enough for a keepalive.
	maxBacklogBytes      = api.MaxStreamBytes
	reservedBacklogBytes = 4 << 10
	minReservedBytes     = 256
	// minRequestBytes is the least that a request counts in a backlog. One stream can still have
	// api.MaxStreamInFlight short requests.
	minRequestBytes = 60
	// maxMessageCost is the most that the requests of one message count in a backlog.
	maxMessageCost = api.MaxStreamBytes + api.MaxStreamInFlight*minRequestBytes
	// backlogShare has room for any message exactly while a backlog is below maxBacklogBytes.
	backlogShare = maxBacklogBytes - 1 + maxMessageCost
)

// Config configures Limits. All fields but LargeConnections and Proxies are required.
type Config struct {
	// MaxConnections limits the connections. The limits of streams and holders follow from it.
	MaxConnections int
	// LargeConnections is for how many connections of ConnectionBytes the node has memory. Zero means all. The
	// limits of requests, large messages and buffers follow from it.
	LargeConnections int
	// Proxies are the networks of machines with many clients behind them.
	Proxies []netip.Prefix
	// PageBytes is the size of a full page of a list.
	PageBytes int
	Logger    hclog.Logger
	Registry  prometheus.Registerer
}

// Limits are the limits of one node. They are safe for concurrent use.
type Limits struct {
	// These refuse at once, and one client may have half of each, or three quarters of Streams.
	// Requests counts those that are being answered: HTTP/2 has many on one connection.
	// Renewals counts renewals per minute.
	Requests, Streams, EventStreams, Renewals *Limit
	// UrgentRequests takes the place of Requests for keepalives, which other requests must not crowd out.
	UrgentRequests *Limit
	// These let a call wait for a while. Reads are the queries other than lists. LargeMessages are those of streams.
	Reads, Keepalives, LargeMessages *Limit
	// TokenChecks and AdminChecks count the requests for which the node asks the leader before it
	// judges them. They are two, because strangers must not keep an admin waiting.
	TokenChecks, AdminChecks *Limit
	// These also have a rate. A report describes the node or the cluster. It costs about as much as
	// fifty commands, and monitoring needs only a few each second.
	Lists, Reports, Overviews *Limit
	// Each of these allows one at a time.
	Backups, Profiles *Limit

	proxies     proxies
	connections *connections
	backlogs    *limiter.Limiter
	reserve     reserve
	turns       *turns.Turns
}

// New returns the limits of a node, and registers their metrics.
func New(config Config) (*Limits, error) {
	const later = "; try again after the time in Retry-After"
	const tooManyReads = "too many reads are in progress" + later
	const tooManyChecks = "too many tokens from your address are being checked" + later
	const tooManyRequests = "this client has too many pending requests; wait for responses, or try another node"
	log := newLimitLog(config.Logger)
	lists := limiter.New(maxLists, maxClientLists)
	large := cmp.Or(config.LargeConnections, config.MaxConnections)
	messages := min(maxLargeMessages, max(2, large/8))
	bufferBytes := max(minBufferBytes, large*ConnectionBytes/2) // a buffer that grows may be half empty
	reportConnection := log.reporter("connections", config.MaxConnections)
	l := &Limits{
		Requests:       newQuota(log, "requests", 2*large, tooManyRequests),
		UrgentRequests: newQuota(log, "requests", 2*large, tooManyRequests),
		Streams:        newStreamQuota(log, config.MaxConnections),
		LargeMessages:  &Limit{units: limiter.New(messages, messages/2), wait: largeMessageWait},
		EventStreams: newQuota(log, "event streams", maxEventStreams,
			"the node has reached its limit of event streams; try another node"),
		Renewals: newQuota(log, "renewals", maxRenewals,
			"too many requests with a short ttl wait at this node, which must keep their sessions alive; "+
				"send a longer ttl, or open one session for all of them"),
		Reads: &Limit{units: limiter.New(maxCalls, maxClientCalls), wait: callWait, refusal: tooManyReads},
		Keepalives: &Limit{
			units: limiter.New(maxKeptSessions, maxClientKeptSessions), wait: callWait,
			refusal: "this client has too many pending keepalives; spread them over the TTL",
		},
		TokenChecks: &Limit{
			units: limiter.New(maxLists, maxClientLists), wait: listWait, behindProxies: true, refusal: tooManyChecks,
		},
		AdminChecks: &Limit{units: lists, wait: listWait, refusal: tooManyChecks},
		Lists: &Limit{
			units: lists, wait: listWait, behindProxies: true, refusal: tooManyReads,
			rate: newRateLimit(maxLists, maxClientLists, config.PageBytes, refillTime),
		},
		Reports: &Limit{
			units: limiter.New(maxLists, maxClientLists), wait: reportWait, behindProxies: true, refusal: tooManyReads,
			rate: newRateLimit(maxLists, maxClientLists, 1, refillTime),
		},
		Overviews: &Limit{
			units: limiter.New(1, 1), wait: reportWait, behindProxies: true, refusal: tooManyReads,
			rate: newRateLimit(1, 1, int(overviewDeposit.Microseconds()), overviewDivisor*overviewDeposit),
		},
		Backups:  &Limit{units: limiter.New(1, 1), refusal: "this node is writing another backup" + later},
		Profiles: &Limit{units: limiter.New(1, 1), refusal: "this node is taking another profile" + later},

		proxies:     config.Proxies,
		connections: newConnections(config.MaxConnections, bufferBytes, reportConnection),
		backlogs:    limiter.New(math.MaxInt, backlogShare),
		reserve:     reserve{bytes: 2 * messages * reservedBacklogBytes},
		turns:       turns.New(),
	}
	return l, errors.Join(config.Registry.Register(log.refused), config.Registry.Register(l.connections.gauge()))
}

// newStreamQuota lets half of the connections be streams, and three eighths be streams of one client.
func newStreamQuota(log *limitLog, connections int) *Limit {
	all, each := (connections+1)/2, (3*connections+7)/8
	return &Limit{
		units: limiter.New(all, each), report: log.reporter("streams", all),
		refusal: fmt.Sprintf("the node has reached its limit of streams (%d for one user, %d in all); "+
			"try another node, or give the nodes more memory and open files", each, all),
	}
}

// InTurn calls work when it is the client's turn. work must only compute: it may not wait.
func (l *Limits) InTurn(c *Client, work func()) { l.turns.Take(c.Account(), work) }

// OneAtATime returns a Gatherer whose callers wait for each other. Reading the metrics takes a
// millisecond or more, and hundreds of clients at once would keep the processors from commands.
func OneAtATime(g prometheus.Gatherer) prometheus.Gatherer {
	one := limiter.New(1, 1)
	return prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		_ = one.Acquire(context.Background(), "", 1) // this context is never done
		defer one.Release("", 1)
		return g.Gather()
	})
}
