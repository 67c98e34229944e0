package httpapi

import (
	"time"

	"lockd/transport/httpapi/internal/admission"
)

// The sizes and timeouts of the server. Those that clients must know are in package api, and the
// shares of clients in package admission.
const (
	// MaxConnections is the default limit of connections. Processes with little memory or few file
	// descriptors should have fewer: each may take ConnectionBytes, though an idle one takes
	// about 20 KB.
	MaxConnections  = 8192
	ConnectionBytes = admission.ConnectionBytes
	// maxHTTP2Streams limits the requests that run at once on one HTTP/2 connection.
	maxHTTP2Streams = 100
	// maxHTTP2FrameBytes is the least that HTTP/2 allows. The server allocates a frame before it arrives.
	maxHTTP2FrameBytes = 16 << 10

	// headerTimeout and bodyTimeout limit how long a request may take to arrive, and
	// writeTimeout how long the client may take to read its answer. Then the server cuts the
	// connection. bodyTimeout also limits one message of a stream.
	headerTimeout = 10 * time.Second
	bodyTimeout   = 30 * time.Second
	writeTimeout  = 30 * time.Second
	// idleTimeout is how long the server keeps an unused connection. Load balancers keep
	// theirs for up to 10 minutes, and must not use one that the server is closing.
	idleTimeout = 11 * time.Minute
	// checkInterval is how often the server makes sure that it would notice the end of a client
	// that waits.
	checkInterval = 5 * time.Second
	// waitGrace is how long a call without poll outlasts its wait, and how long any call waits for a lock at a node
	// that knows no leader.
	waitGrace = 25 * time.Second
	// drainTimeout limits how long Drain waits.
	drainTimeout = 2 * time.Second
	// pingInterval is how long an HTTP/2 connection may be silent before the server pings it, and
	// pongTimeout how long the client may take to answer.
	pingInterval = 15 * time.Second
	pongTimeout  = 15 * time.Second
	// maxHeaderBytes limits a request's header. Some proxies add tokens of 20 KB. The server
	// reads headers up to maxReadHeaderBytes, so that it can say what is wrong with them.
	maxHeaderBytes     = 32 << 10
	maxReadHeaderBytes = ConnectionBytes

	// maxRequestIDBytes limits a request id that the client chose.
	maxRequestIDBytes = 64

	// readyTimeout limits the read of /readyz, which may take three round trips.
	readyTimeout = 1500 * time.Millisecond
	// statusTimeout limits how long /v1/status waits for other members.
	statusTimeout = 2 * time.Second
	// voterURLsLast is how long /v1/voters answers without asking the other members.
	voterURLsLast = 5 * time.Second
	// transferTimeout limits a transfer of leadership, and transferCheck is how often the
	// server looks for the new leader.
	transferTimeout = 25 * time.Second
	transferCheck   = 5 * time.Millisecond

	// In each denialWindow, the log gets maxDenials different messages about users, as many about other
	// callers, and maxClientDenials about one client. Those of three windows must fit into the 1000
	// messages that package logdedupe can merge.
	denialWindow     = time.Minute
	maxDenials       = 128
	maxClientDenials = 8
	// maxTokenOwners is how many API tokens a node remembers before it forgets the revoked ones.
	maxTokenOwners = 1 << 15

	// maxLoggedHostBytes is the length of the longest DNS name.
	maxLoggedHostBytes = 253
	// loginCodeLasts is how long the code in a link to the web page works.
	loginCodeLasts = time.Minute
	// accessCheckInterval is how often a stream counts as a use of its token, and checks its sign-in.
	accessCheckInterval = time.Minute
	// maxExpiringTokens bounds the tokens that the status lists from tokenWarning before their end.
	maxExpiringTokens = 20
	tokenWarning      = 7 * 24 * time.Hour
	// maxTokenLife bounds the time after which a token may be set to expire.
	maxTokenLife = 10 * 365 * 24 * time.Hour

	// eventPause is how long an event stream collects events after it has sent some.
	eventPause = 50 * time.Millisecond
	// eventTextsKept is how many encoded events a node keeps for its streams.
	eventTextsKept = 1024
	// eventHeartbeat is how often an event stream without events sends a comment.
	eventHeartbeat = 10 * time.Second
	// eventWriteTimeout limits one write to an event stream. The server cuts off a slower
	// reader. HTTP/2 ends a stream at its deadline even between writes, so that heartbeats must
	// come earlier.
	eventWriteTimeout = 3 * eventHeartbeat
)
