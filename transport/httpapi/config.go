package httpapi

import (
	"context"
	"crypto/rand"
	"errors"
	"net/netip"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"lockd/api"
	"lockd/cluster"
	"lockd/fsm/access"
	"lockd/fsm/membership"
	"lockd/gate"
	"lockd/transport/httpapi/internal/operation"
)

// Node is what the API needs of a cluster's node; *cluster.Node is one.
type Node interface {
	// Do applies cmd in the cluster and returns its result.
	Do(ctx context.Context, cmd *gate.Command) (*cluster.Reply, error)
	// Submit is Do for many commands. It calls done with the result of each.
	Submit(ctx context.Context, cmds []*gate.Command, done func(nth int, reply *cluster.Reply, err error))
	// SubmitQueries has the leader answer queries, linearizably. It calls done with the answer to each.
	SubmitQueries(ctx context.Context, queries []cluster.Query, done func(nth int, answer []byte, index uint64, err error))
	// QueryStale answers from the node's own version of the table, which has that age.
	QueryStale(ctx context.Context, q cluster.Query) (answer []byte, index uint64, age time.Duration, err error)
	// Keepalive renews sessions and returns one lease for each id, in order.
	Keepalive(ctx context.Context, caller gate.Caller, ids []gate.SessionID) ([]cluster.Lease, error)
	// Stale returns the node's own version of the table and its age. If the node
	// cannot tell the age, known is false.
	Stale() (view *gate.View, index uint64, age time.Duration, known bool)
	// Status describes the cluster as this node sees it.
	Status(ctx context.Context) cluster.Status
	// Leader returns the leader's id, if one is known.
	Leader() (id, clientURL string, term uint64, known bool)
	// IsLeader reports whether this node is the leader and ready.
	IsLeader() bool
	// TransferLeadership hands leadership to the member with the name or id to, or to any
	// member if to is empty.
	TransferLeadership(ctx context.Context, to string) error
	// Members is the registry of members. ListMembers describes each that it remembers.
	Members() *membership.Registry
	ListMembers() []membership.Listed
	// ChangeMembers applies an operation on the registry.
	ChangeMembers(ctx context.Context, op membership.Op) (membership.Result, error)
	// Users is the node's own registry of users, and UsersChanged is closed at its next change.
	Users() *access.Registry
	UsersChanged() <-chan struct{}
	// NoteUse records that a caller has used its API token. It must not block.
	NoteUse(caller gate.Caller)
	// Level returns the level that the log has reached, as far as this node has applied it.
	Level() uint32
	// CatchUp returns when the node has applied all that the leader had.
	CatchUp(ctx context.Context) error
	// ChangeUsers applies a command for the registry of users.
	ChangeUsers(ctx context.Context, cmd *access.Command) (access.Result, error)
	// Backup returns a linearizable version of all that is replicated.
	Backup(ctx context.Context) (cluster.Backup, error)
	// Events is the log of changes applied on this node.
	Events() *cluster.EventLog
}

// Membership is what the API needs to know of the node as a member of its cluster.
type Membership interface {
	// Invite returns the command with which a new machine joins as the member id, and when the
	// command expires.
	Invite(id string) (command string, until time.Time)
	// ClientAuthority returns the certificates that clients must trust, in PEM form.
	ClientAuthority() ([]byte, error)
	// ConstrainedAuthority returns copies of those certificates, whose name constraints permit hosts.
	ConstrainedAuthority(hosts []string) ([]byte, error)
	// KeyFile returns the path of the file with the cluster key.
	KeyFile() string
	// KeyIDs returns the ids of the cluster keys in use.
	KeyIDs() []string
	// Address returns where the other members reach a member, or "" if that is not known.
	Address(id string) string
	// Trouble says why this node could not connect to a member when it last tried, nil if it could.
	Trouble(id string) error
}

// Config configures a Server.
type Config struct {
	// Node carries out commands and queries; required. NodeName is its name, for
	// the header Lockd-Node; required.
	Node     Node
	NodeName string
	// ClientURL is where clients reach this node.
	ClientURL string
	// ClusterID and Version describe backups. A sign-in to the page is bound to ClusterID, too.
	ClusterID, Version string
	// SignInKeys returns the secret keys for the page's cookies, which all nodes must share. The first one signs.
	SignInKeys func() [][]byte
	// Restart has the process stop gracefully and start again. It must not block, and may be nil.
	Restart func()
	// IsContested reports whether the cluster is not yet thawed, and another one has called it. The server then
	// sends clients to other nodes, except on the Unix socket. It must not block, and may be nil.
	IsContested func() bool
	// IsStopping reports whether the node only serves until its clients have moved. It must not block, and may be nil.
	IsStopping func() bool
	// BeforeThaw updates the node's obstacles before a thaw reads them. It may take seconds, and may be nil.
	BeforeThaw func(context.Context)
	// Activity returns the answer to GET /v1/activity.
	Activity func() api.Activity
	// Logger gets the failures of the server, and a warning for each request that it refuses because
	// of a limit, or as unauthenticated or forbidden. It should merge lines that have the same message.
	// Other requests are not logged.
	Logger hclog.Logger
	// Clock is the wall clock, for held_ms and the like. Give NewReader the same.
	Clock func() time.Time
	// MachineClock gives the time in the status, if Clock is the cluster's (cluster.Node.Now). It may be nil.
	MachineClock func() time.Time
	// Registry gets the server's metrics and is served at /metrics.
	Registry *prometheus.Registry
	// Heartbeat is how often an event stream without events sends a comment.
	Heartbeat time.Duration
	// Hosts are the names by which clients may call the node, besides localhost and all
	// addresses, in lower case. "*.example.com" stands for every name with one more label.
	Hosts []string
	// Socket is the path of the Unix socket that LocalListener serves, or "". The socket needs
	// Membership, without which the status lacks addresses.
	Socket     string
	Membership Membership
	// OwnAuthority reports whether the certificate at ClientURL comes from Membership.ClientAuthority. It is nil
	// if the client port does not speak TLS.
	OwnAuthority func() bool
	// Founders is the number of members with which the cluster is meant to begin. It may be zero.
	Founders int
	// RequireToken refuses requests without a token even if the cluster is open, and while the node
	// has not yet applied the entry that closed it.
	RequireToken bool
	// Proxies are the networks of proxies and gateways. Each other client address has a share
	// of the limits, which the clients behind one of these would have to divide.
	Proxies Proxies
	// MaxConnections limits the connections of clients, if they come through
	// Server.Listener.
	MaxConnections int
	// LargeConnections is for how many connections of ConnectionBytes the process has memory. It bounds the
	// requests in progress and their buffers. Zero means MaxConnections.
	LargeConnections int
}

// Proxies are the networks of machines with many clients behind them.
type Proxies []netip.Prefix

// DefaultConfig returns a Config that lacks only Node and NodeName.
func DefaultConfig() Config {
	signInKeys := [][]byte{[]byte(rand.Text())}
	return Config{
		Logger: hclog.NewNullLogger(), Clock: time.Now, SignInKeys: func() [][]byte { return signInKeys },
		Registry: prometheus.NewRegistry(), Heartbeat: eventHeartbeat,
		MaxConnections: MaxConnections, Activity: func() api.Activity { return api.Activity{} },
	}
}

// ErrBadConfig is in every error of Validate.
var ErrBadConfig = errors.New("httpapi: bad config")

// Validate returns an error that names the missing field.
func (c Config) Validate() error {
	switch {
	case c.Node == nil:
		return errors.Join(ErrBadConfig, errors.New("no Node"))
	case c.NodeName == "":
		return errors.Join(ErrBadConfig, errors.New("no NodeName"))
	case c.Logger == nil || c.Clock == nil || c.Registry == nil || c.Activity == nil || c.SignInKeys == nil:
		return errors.Join(ErrBadConfig, errors.New("no Logger, Clock, Registry, Activity or SignInKeys"))
	case (c.Socket != "" || c.OwnAuthority != nil) && c.Membership == nil:
		return errors.Join(ErrBadConfig, errors.New("no Membership"))
	case c.Heartbeat <= 0:
		return errors.Join(ErrBadConfig, errors.New("no Heartbeat"))
	case c.MaxConnections <= 0:
		return errors.Join(ErrBadConfig, errors.New("no MaxConnections"))
	case c.LargeConnections < 0:
		return errors.Join(ErrBadConfig, errors.New("negative LargeConnections"))
	}
	return nil
}

// NewReader returns the function that a node needs to answer the queries of this package. The
// function returns the status of the answer in two bytes, and then its JSON. It returns
// nothing if it does not know the query. It takes times from clock and is safe for
// concurrent use.
func NewReader(clock func() time.Time) cluster.Reader { return operation.NewReader(clock) }
