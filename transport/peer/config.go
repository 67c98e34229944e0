package peer

import (
	"cmp"
	"fmt"
	"time"

	"github.com/hashicorp/go-hclog"

	"lockd/internal/clusterkey"
	"lockd/internal/memberid"
	"lockd/internal/othercluster"
	"lockd/transport/peer/addressbook"
	"lockd/transport/peer/clonecheck"
)

// Membership tells the port whom to refuse, from the cluster's log as this node has applied it. The port
// calls it from any goroutine, from Listen on.
type Membership interface {
	// RemovalAdvice tells the operator of a member that was removed from the cluster what to do. It is
	// empty for others. The port refuses the removed member with this text. It must not block.
	RemovalAdvice(id string) string
	// CheckJoin says why a newcomer with this id and nonce does not get the keys: another node has used
	// the join token. refusal is empty for others. known is false if this node may be behind the leader,
	// and so cannot tell. CheckJoin may block, but must limit the time itself.
	CheckJoin(id string, nonce uint64) (refusal string, known bool)
	// Level returns the level that the log has reached (rule 18). The port refuses nodes that state a
	// lower Config.MaxLevel. It must not block.
	Level() uint32
}

// noMembership is the Membership of a port without a log. It refuses no node.
type noMembership struct{}

func (noMembership) RemovalAdvice(string) string             { return "" }
func (noMembership) CheckJoin(string, uint64) (string, bool) { return "", true }
func (noMembership) Level() uint32                           { return 0 }

// A Config says who this node is and how it listens. A duration of zero takes the
// value of DefaultConfig.
type Config struct {
	// Addr is the TCP address to listen on, such as "10.0.0.1:7411".
	Addr string
	// ID is this member's id.
	ID string
	// ClusterID identifies the cluster. It is empty while this node belongs to none: it then
	// only greets other nodes.
	ClusterID string
	// Founding has the names of the members that this node wants to found a cluster with.
	Founding []string
	// HasBegun reports whether this node has a part of the cluster's log. If it is nil, the node counts as having one.
	HasBegun func() bool
	// Keys returns the cluster's keys, at each handshake anew.
	Keys func() *clusterkey.Keys
	// Book has the addresses of the members.
	Book *addressbook.Book
	// Contacts are further addresses at which members may be found.
	Contacts []string
	// Checker finds out copies of members. Without one, every member is believed.
	Checker *clonecheck.Checker
	// Membership is optional.
	Membership Membership
	// MaxLevel is the highest level that this build knows. The port works only with nodes that know MinLevel.
	MinLevel, MaxLevel uint32
	// OnRefused is called when another node has refused this one for good: with ErrRemoved, ErrSuperseded
	// or ErrBelowLevel. It may be called more than once and must not block. It is optional.
	OnRefused func(error)
	// Guard judges the calls of other clusters. It is optional.
	Guard *othercluster.Guard
	// AdoptAddress is called with an address of this port at which a newcomer has reached it, after the
	// announced one has failed. It reports whether this node announces that address from now on. It may
	// wait for the disk. It is optional.
	AdoptAddress func(address string) bool
	// Logger is optional. It gets a warning with the same message for each refused connection, which any
	// stranger can cause, so it should merge repeated lines.
	Logger hclog.Logger

	// PingEvery is the time between two pings on a link.
	PingEvery time.Duration
	// PingTimeout is the time without a byte after which a link ends. A write may take
	// twice as long. It must be at least twice PingEvery, on all nodes.
	PingTimeout time.Duration
	// DialTimeout limits a dial with its handshake, which takes three round trips.
	DialTimeout time.Duration
	// ConnectTimeout limits the first of them, which opens the TCP connection. A machine that is
	// switched off costs a dial only this time.
	ConnectTimeout time.Duration
	// RPCTimeout limits a raft RPC. The sender of a large message allows this time again for every
	// 256 KiB. The sender of a snapshot waits for minutes, unless the meeting with the receiver ends.
	RPCTimeout time.Duration
}

// DefaultConfig returns a timing that allows round trips of 300 ms. The caller sets the other
// fields.
func DefaultConfig() Config {
	return Config{
		PingEvery:      time.Second,
		PingTimeout:    2500 * time.Millisecond,
		DialTimeout:    3 * time.Second,
		ConnectTimeout: time.Second,
		RPCTimeout:     2 * time.Second,
	}
}

// Validate returns an error that wraps ErrConfig and names the first bad field.
func (c *Config) Validate() error {
	switch {
	case c.Addr == "":
		return fmt.Errorf("%w: Addr is empty", ErrConfig)
	case !memberid.Valid(c.ID):
		return fmt.Errorf("%w: ID %q is not a member id", ErrConfig, c.ID)
	case len(c.ClusterID) > MaxClusterIDBytes:
		return fmt.Errorf("%w: ClusterID has %d bytes, %d are allowed", ErrConfig, len(c.ClusterID), MaxClusterIDBytes)
	case c.Keys == nil || c.Book == nil:
		return fmt.Errorf("%w: Keys and Book are needed", ErrConfig)
	case c.PingEvery <= 0 || c.DialTimeout <= 0 || c.ConnectTimeout <= 0 || c.RPCTimeout <= 0:
		return fmt.Errorf("%w: PingEvery, DialTimeout, ConnectTimeout and RPCTimeout must be positive", ErrConfig)
	case c.PingTimeout < 2*c.PingEvery:
		return fmt.Errorf("%w: PingTimeout %v is less than twice PingEvery %v", ErrConfig, c.PingTimeout, c.PingEvery)
	}
	return nil
}

func (c Config) withDefaults() Config {
	d := DefaultConfig()
	c.PingEvery = cmp.Or(c.PingEvery, d.PingEvery)
	c.PingTimeout = cmp.Or(c.PingTimeout, d.PingTimeout)
	c.DialTimeout = cmp.Or(c.DialTimeout, d.DialTimeout)
	c.ConnectTimeout = cmp.Or(c.ConnectTimeout, d.ConnectTimeout)
	c.RPCTimeout = cmp.Or(c.RPCTimeout, d.RPCTimeout)
	if c.Logger == nil {
		c.Logger = hclog.NewNullLogger()
	}
	if c.Membership == nil {
		c.Membership = noMembership{}
	}
	if c.HasBegun == nil {
		c.HasBegun = func() bool { return true }
	}
	if c.OnRefused == nil {
		c.OnRefused = func(error) {}
	}
	return c
}
