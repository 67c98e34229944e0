package api

import "time"

// The limits of the HTTP API. The lock table has limits of its own for names, counts and TTLs;
// the server names them when it refuses a request.
const (
	// MaxBodyBytes limits a request body. The server refuses a longer one as too_large.
	MaxBodyBytes = 64 << 10
	// MaxListed is the largest page of a list, and DefaultListed the usual one.
	MaxListed     = 1000
	DefaultListed = 100
	// MaxKeepalives limits the sessions of one KeepAlive.
	MaxKeepalives = 1000
	// MaxRefs limits the references of one acquire or release.
	MaxRefs = 64
	// DefaultPoll is the poll that the Go client sends if an acquire has none.
	DefaultPoll = 25 * time.Second
	// MaxPoll limits the poll of a request.
	MaxPoll = time.Hour

	// MaxStreamBytes limits one message that a client sends over a stream. A longer one ends
	// the stream.
	MaxStreamBytes = 256 << 10
	// MaxStreamInFlight limits the requests of one stream that are not answered yet, and
	// MaxStreamWaiting those that wait for a lock. The server refuses more as overloaded.
	MaxStreamInFlight = 4096
	MaxStreamWaiting  = 65_536
	// maxStreamID is the highest integer that every JSON reader holds exactly (RFC 8259,
	// section 6).
	maxStreamID = 1<<53 - 1
)

// The headers that every answer carries, errors included.
const (
	// HeaderNode is the name of the node that answered.
	HeaderNode = "Lockd-Node"
	// HeaderIndex is the log index at which the answer holds.
	HeaderIndex = "Lockd-Index"
	// HeaderRequestID names the request. A client may choose it.
	HeaderRequestID = "Lockd-Request-Id"
	// HeaderLeader is the leader's client URL. It is absent if the node knows no leader.
	HeaderLeader = "Lockd-Leader"
	// HeaderStaleness is how old a stale answer may be, in milliseconds.
	HeaderStaleness = "Lockd-Staleness-Ms"
	// HeaderClientID is a header of requests, and of the handshake of a stream: 16 random hexadecimal digits that
	// make several sessions one client (rule 32). A client with one session needs none.
	HeaderClientID = "Lockd-Client-Id"
	// HeaderPageKey is a header of the web page's requests: the SignedIn.PageKey without which its cookie is ignored.
	HeaderPageKey = "Lockd-Page-Key"
)

// The media types of answers.
const (
	ContentJSON    = "application/json"
	ContentProblem = "application/problem+json"
	ContentPEM     = "application/pem-certificate-chain"
	ContentBackup  = "application/octet-stream"
	ContentEvents  = "text/event-stream"
)
