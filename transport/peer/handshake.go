package peer

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"syscall"
	"time"

	"lockd/internal/chans"
	"lockd/internal/clusterid"
	"lockd/internal/clusterkey"
	"lockd/internal/memberid"
	"lockd/internal/othercluster"
	"lockd/transport/peer/addressbook"
	"lockd/transport/peer/clonecheck"
)

// protocolVersion covers everything that follows the TLS handshake.
const protocolVersion = 1

// magic opens each hello and welcome.
const magic = "LKDP"

// The purposes of a connection. Connections to greet and to join end after the handshake.
const (
	purposeGreet = "greet" // ask a node who it is, and exchange the addresses of members
	purposeJoin  = "join"  // show a join token and get the cluster's key
	purposeMeet  = "meet"  // make sure that the other member is no copy, see package clonecheck
	purposeRaft  = "raft"  // messages of raft; the two members must have met
	purposeLink  = "link"  // requests of Peer.Send; the two members must have met
)

// A hello is the first message on a connection, sent by the dialling node.
type hello struct {
	Version int    `json:"version"`
	Purpose string `json:"purpose"`
	Cluster string `json:"cluster,omitempty"`
	// MaxLevel is as in Config.
	MaxLevel uint32 `json:"max_level,omitempty"`
	// Running says that the node has finished its start.
	Running bool `json:"running,omitempty"`
	// Empty is set if the node has no log yet.
	Empty bool `json:"empty,omitempty"`
	// Callers are those that the node's Config.Guard remembers.
	Callers []string `json:"callers,omitempty"`
	// Ticket shows that this process is the one that the other node has met.
	Ticket string              `json:"ticket,omitempty"`
	Book   []addressbook.Entry `json:"book,omitempty"`
	// Nonce is that of a newcomer, see RedeemToken.
	Nonce uint64 `json:"nonce,omitempty"`
	// Dial and ReachedAt are the requests of AskToDial and SuggestAddress.
	Dial      *addressbook.Entry `json:"dial,omitempty"`
	ReachedAt string             `json:"reached_at,omitempty"`
}

// announced returns what the member id says about itself in the hello.
func (h *hello) announced(id string) (entry addressbook.Entry, found bool) {
	at := slices.IndexFunc(h.Book, func(e addressbook.Entry) bool { return e.ID == id })
	if at < 0 {
		return addressbook.Entry{}, false
	}
	return h.Book[at], true
}

// A welcome answers a hello. If Refusal is not empty, it refuses the connection and
// Reason says why.
type welcome struct {
	Version int    `json:"version"`
	Cluster string `json:"cluster,omitempty"`
	// Founding has the names of Config.Founding.
	Founding []string            `json:"founding,omitempty"`
	HasBegun bool                `json:"has_begun,omitempty"`
	Book     []addressbook.Entry `json:"book,omitempty"`
	// Callers is as in hello.
	Callers []string `json:"callers,omitempty"`
	// Keys is the text of the key file, for a newcomer.
	Keys    string `json:"keys,omitempty"`
	Refusal string `json:"refusal,omitempty"`
	Reason  string `json:"reason,omitempty"`
	// Dialled and Adopted answer hello.Dial and hello.ReachedAt.
	Dialled *dialResult `json:"dialled,omitempty"`
	Adopted bool        `json:"adopted,omitempty"`
}

// The refusals.
const (
	refusedVersion    = "other-version"
	refusedCluster    = "other-cluster"
	refusedExpired    = "expired"
	refusedRemoved    = "removed"
	refusedSuperseded = "superseded"
	refusedLevel      = "below-level"
	refusedJoin       = "join-refused"
	refusedNotMet     = "not-met"
	refusedNotServing = "not-serving"
)

var refusalErrors = map[string]error{
	refusedVersion:    ErrOtherVersion,
	refusedCluster:    ErrOtherCluster,
	refusedExpired:    clusterkey.ErrExpired,
	refusedRemoved:    ErrRemoved,
	refusedSuperseded: ErrSuperseded,
	refusedLevel:      ErrBelowLevel,
	refusedJoin:       ErrJoinRefused,
	refusedNotMet:     ErrNotMet,
	refusedNotServing: ErrNotServing,
}

// writeMessage sends a hello or a welcome: the magic number, the length of the
// JSON text as uint16, and the text.
func writeMessage(w io.Writer, message any) error {
	text, err := json.Marshal(message)
	if err != nil {
		return err
	}
	b := binary.BigEndian.AppendUint16([]byte(magic), uint16(len(text)))
	_, err = w.Write(append(b, text...))
	return err
}

// readMessage reads one hello or welcome and no byte beyond it.
func readMessage(r io.Reader, message any) error {
	var header [len(magic) + 2]byte
	if _, err := io.ReadFull(r, header[:]); err != nil {
		return err
	}
	if string(header[:len(magic)]) != magic {
		return fmt.Errorf("%w: not a lockd node, it began with %q", ErrProtocol, header)
	}
	length := binary.BigEndian.Uint16(header[len(magic):])
	if length > maxHandshakeBytes {
		return fmt.Errorf("%w: a handshake of %d bytes", ErrProtocol, length)
	}
	text := make([]byte, length)
	if _, err := io.ReadFull(r, text); err != nil {
		return err
	}
	if err := json.Unmarshal(text, message); err != nil {
		return fmt.Errorf("%w: %w", ErrProtocol, err)
	}
	return nil
}

// within calls handshake and interrupts it by closing raw when ctx ends. It closes raw if
// the handshake fails.
func within(ctx context.Context, raw net.Conn, handshake func() error) error {
	stop := context.AfterFunc(ctx, func() { _ = raw.Close() })
	err := handshake()
	if !stop() {
		err = context.Cause(ctx)
	}
	if err != nil {
		_ = raw.Close()
	}
	return err
}

// exchange is the dialling node's part of the handshake, from TLS on.
func exchange(ctx context.Context, raw net.Conn, config *tls.Config, h hello) (*tls.Conn, *welcome, error) {
	conn, w := tls.Client(raw, config), new(welcome)
	began := time.Now()
	err := within(ctx, raw, func() error {
		if err := conn.HandshakeContext(ctx); err != nil {
			return err
		}
		if err := writeMessage(conn, h); err != nil {
			return err
		}
		// With TLS 1.3 a refusal of this node's certificate arrives only now.
		if err := readMessage(conn, w); err != nil {
			return fmt.Errorf("no welcome: %w", err)
		}
		return w.check(h.Cluster)
	})
	if isSilence(err) && !conn.ConnectionState().HandshakeComplete && time.Since(began) >= stalledAfter {
		err = fmt.Errorf("%w (%w)", ErrStalled, err)
	}
	return conn, w, err
}

// isSilence reports whether one of the two sides has given up waiting for the other.
func isSilence(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, io.EOF) ||
		errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET)
}

// check returns nil if the accepting node takes the connection and belongs to the cluster.
// Either side may not belong to any yet.
func (w *welcome) check(cluster string) error {
	switch {
	case w.Refusal != "":
		cause := cmp.Or(refusalErrors[w.Refusal], fmt.Errorf("%q", w.Refusal))
		return fmt.Errorf("%w: %w: %s", ErrRefused, cause, w.Reason)
	case w.Version != protocolVersion:
		return fmt.Errorf("%w: this node speaks peer protocol %d, the other one %d", ErrOtherVersion, protocolVersion, w.Version)
	case w.Cluster != cluster && w.Cluster != "" && cluster != "":
		return fmt.Errorf("%w: this node belongs to cluster %s, the other one to %s", ErrOtherCluster, cluster, w.Cluster)
	}
	return nil
}

// dial opens a connection for raft or a link to a member, within DialTimeout and while ctx
// and the meeting with the member live.
func (p *Peer) dial(ctx context.Context, id, purpose string) (*memberConn, error) {
	if p.isRemoved(id) {
		return nil, fmt.Errorf("%w: %s", ErrRemoved, id)
	}
	address := p.config.Book.Address(id)
	if id == p.config.ID {
		address = p.Addr() // others may have to go another way
	}
	if address == "" {
		return nil, fmt.Errorf("%w: %s", ErrNoAddress, id)
	}
	meeting, err := p.meetingWith(id)
	if err != nil {
		return nil, err
	}
	h := hello{Purpose: purpose}
	if meeting != nil {
		var cancel context.CancelFunc
		ctx, cancel = p.during(ctx, meeting)
		defer cancel()
		h.Ticket = meeting.Ticket()
		// A copy of the member may have announced another address.
		if met, ok := meeting.Conn().(*memberConn); ok && met.address != "" {
			address = met.address
		}
	}
	conn, _, err := p.dialAddress(ctx, address, id, h)
	if err != nil && ctx.Err() != nil { // package net does not report the cause
		return nil, context.Cause(ctx)
	}
	if err == nil && meeting != nil {
		p.closeAfter(conn, meeting)
	}
	return conn, err
}

// meetingWith returns the meeting with the process that is the member, nil if no meeting is
// needed.
func (p *Peer) meetingWith(id string) (*clonecheck.Meeting, error) {
	if p.config.Checker == nil || id == p.config.ID {
		return nil, nil
	}
	if meeting := p.config.Checker.Met(id); meeting != nil {
		return meeting, nil
	}
	return nil, fmt.Errorf("%w: %s", ErrNotMet, id)
}

// during returns a context that is also cancelled when the meeting ends.
func (p *Peer) during(ctx context.Context, meeting *clonecheck.Meeting) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	p.running.Go(func() {
		if chans.Await(ctx, meeting.Done()) {
			cancel(fmt.Errorf("%w: the meeting has ended", ErrNotMet))
		}
	})
	return ctx, func() { cancel(nil) }
}

// closeAfter closes a connection when the meeting that it depends on has ended.
func (p *Peer) closeAfter(conn *memberConn, meeting *clonecheck.Meeting) {
	p.running.Go(func() {
		select {
		case <-meeting.Done():
			_ = conn.Close()
		case <-conn.closed:
		case <-p.ctx.Done():
		}
	})
}

// dialAddress opens a connection to the member id, or to any if id is empty.
func (p *Peer) dialAddress(ctx context.Context, address, id string, h hello) (*memberConn, *welcome, error) {
	timeout := p.config.DialTimeout
	if h.Dial != nil {
		timeout *= 2 // the other node dials before it answers
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	raw, err := p.resolver.connect(ctx, address, p.config.ConnectTimeout)
	if err != nil {
		return nil, nil, err
	}
	h.Version, h.Cluster, h.MaxLevel = protocolVersion, cmp.Or(h.Cluster, p.config.ClusterID), p.config.MaxLevel
	h.Running = p.handler.Load() != nil
	h.Empty = !p.config.HasBegun()
	config := clusterkey.ClientConfig(p.config.Keys, p.config.ID, id)
	if id != "" || h.Empty || p.config.ClusterID == "" {
		config.NextProtos = []string{notAMembersGreeting}
	}
	secure, w, err := exchange(ctx, raw, config, h)
	if errors.Is(err, ErrRefused) && (errors.Is(err, ErrRemoved) || errors.Is(err, ErrSuperseded) || errors.Is(err, ErrBelowLevel)) {
		p.config.OnRefused(err)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("handshake with %s: %w", address, err)
	}
	conn, err := p.track(secure)
	if err == nil && h.Purpose != purposeGreet { // a restore must find the old cluster, whatever that runs
		err = p.checkLevel(conn.caller.ID)
	}
	if err != nil {
		_ = conn.Close()
		return nil, nil, fmt.Errorf("handshake with %s: %w", address, err)
	}
	return conn, w, nil
}

// acceptHandshake is the accepting node's part of the handshake with the IP address from.
func (p *Peer) acceptHandshake(raw net.Conn, from string) (*memberConn, *hello, error) {
	ctx, cancel := context.WithCancelCause(p.ctx)
	defer cancel(nil)
	timeout := time.AfterFunc(acceptTimeout, func() { cancel(context.DeadlineExceeded) })
	defer timeout.Stop()
	config := clusterkey.ServerConfig(p.config.Keys, p.config.ID)
	seemsMember := false
	// The answer to a ClientHello takes a key exchange and a signature, and any stranger can ask for it.
	config.GetConfigForClient = func(offer *tls.ClientHelloInfo) (*tls.Config, error) {
		seemsMember = p.isOfferOfMember(offer)
		p.turns.Yield(from)
		return nil, nil
	}
	secure, h := tls.Server(raw, config), new(hello)
	var conn *memberConn
	err := within(ctx, raw, func() (err error) {
		if err := secure.HandshakeContext(ctx); err != nil {
			if seemsMember && isBadCertificate(err) {
				p.judge(Outsider{IP: from}, othercluster.Call{HasOtherKey: true})
			}
			return err
		}
		var expired error // of a newcomer, who is told so
		if conn, err = p.track(secure); errors.Is(err, clusterkey.ErrExpired) {
			expired = err
		} else if err != nil {
			return err
		}
		if err := readMessage(conn, h); err != nil {
			return err
		}
		p.noteLevel(conn, h.MaxLevel)
		timeout.Stop() // Membership.CheckJoin may wait for a slow disk
		w := welcome{Version: protocolVersion, Cluster: p.config.ClusterID}
		verdict := p.judgeHello(Outsider{IP: from, ID: conn.caller.ID}, h)
		if w.Refusal, w.Reason = p.refuse(conn, h, expired, verdict); w.Refusal == "" {
			p.answer(conn, h, &w)
		}
		timeout.Reset(acceptTimeout)
		if err := writeMessage(conn, w); err != nil {
			return err
		}
		if clusterid.Supersedes(p.config.ClusterID, h.Cluster) { // the reason's advice would be harmful here
			return fmt.Errorf("%w: %s belongs to the cluster that this one was restored from; see its log",
				ErrOtherCluster, conn.caller.ID)
		}
		if w.Refusal != "" {
			return fmt.Errorf("%w: %s", refusalErrors[w.Refusal], w.Reason)
		}
		return nil
	})
	if err != nil && conn != nil {
		_ = conn.Close()
	}
	return conn, h, err
}

// refuse says why this node does not take a connection: one of the refusals, and the reason in
// words. Both are empty if it takes the connection. expired is the error of a join token that has
// expired, and v the result of judgeHello.
func (p *Peer) refuse(conn *memberConn, h *hello, expired error, v othercluster.Verdict) (refusal, reason string) {
	self, caller := p.config.ID, &conn.caller
	needsMeeting := h.Purpose == purposeRaft || h.Purpose == purposeLink
	// To meet, greet or join, one of the two nodes may belong to no cluster yet.
	isSameCluster := h.Cluster == p.config.ClusterID || !needsMeeting && (h.Cluster == "" || p.config.ClusterID == "")
	switch {
	case expired != nil:
		return refusedExpired, expired.Error()
	case h.Version != protocolVersion:
		return refusedVersion, fmt.Sprintf("%s speaks peer protocol %d, %s speaks %d; run the same release on all nodes",
			caller.ID, h.Version, self, protocolVersion)
	case clusterid.Supersedes(p.config.ClusterID, h.Cluster):
		return p.refusePredecessor(caller.ID, v)
	case !isSameCluster:
		return refusedCluster, fmt.Sprintf("%s belongs to cluster %q, %s to %q", caller.ID, h.Cluster, self, p.config.ClusterID)
	case p.isRemoved(caller.ID):
		return refusedRemoved, p.config.Membership.RemovalAdvice(caller.ID)
	case caller.Newcomer != (h.Purpose == purposeJoin) || !p.serves(h.Purpose):
		return refusedNotServing, fmt.Sprintf("%s does not serve %q connections now", self, h.Purpose)
	case h.MaxLevel < max(p.config.MinLevel, p.config.Membership.Level()):
		return p.refuseLevel(caller.ID, h.MaxLevel)
	case caller.Newcomer:
		return p.refuseNewcomer(caller.ID, h.Nonce)
	case needsMeeting && !p.joinMeeting(conn, h.Ticket):
		return refusedNotMet, fmt.Sprintf("%s has not yet verified that %s is not a copy", self, caller.ID)
	}
	return "", ""
}

// refusePredecessor is refuse for a member of the cluster that this one was restored from.
func (p *Peer) refusePredecessor(id string, v othercluster.Verdict) (refusal, reason string) {
	self := memberid.Name(p.config.ID)
	if v != othercluster.Stop {
		return refusedCluster, fmt.Sprintf("%s was restored as cluster %s, which is not thawed. If that was a mistake, "+
			"stop %[1]s, set its data aside, and run `lockctl member replace %[1]s` here. If most members have "+
			"lost their data, stop this node, too, and run `lockd recover` here instead", self, p.config.ClusterID)
	}
	return refusedSuperseded, fmt.Sprintf("it was restored as %s, to which %s belongs. If that was a mistake, keep "+
		"the data here, and stop the restored node. If the old cluster still has a leader, replace both members "+
		"there. If not, stop all nodes, and run `lockd recover --jumps 2` on the old member with the newest data. "+
		"If it was intended, run `lockd set-aside` here and `lockctl member invite %s` there. "+
		"Then run the `lockd join` line that it prints here, or just restart this node if it has --initial-cluster",
		p.config.ClusterID, p.config.ID, memberid.Name(id))
}

// refuseNewcomer is refuse for a node with a valid join token.
func (p *Peer) refuseNewcomer(id string, nonce uint64) (refusal, reason string) {
	switch reason, known := p.config.Membership.CheckJoin(id, nonce); {
	case !known:
		return refusedNotServing, p.config.ID + " has not caught up with a leader"
	case reason != "":
		return refusedJoin, reason
	}
	return "", ""
}

// answer adds to the welcome what the dialling node wants to know.
func (p *Peer) answer(conn *memberConn, h *hello, w *welcome) {
	p.noteSource(conn)
	switch h.Purpose {
	case purposeGreet:
		p.learn(h.Cluster, h.Book)
		p.learnCallers(h.Cluster, h.Callers)
		w.Callers = p.rememberedCallers()
		p.meetCaller(conn.caller.ID, h)
		if h.Dial != nil {
			w.Dialled = p.dialForCaller(h.Dial)
		}
		w.Adopted = p.adoptAddress(conn, h.ReachedAt)
		w.Book, w.Founding, w.HasBegun = p.announcements(), p.config.Founding, p.config.HasBegun()
	case purposeJoin:
		w.Keys, w.Book = string(p.config.Keys().Text()), p.announcements()
	}
}

// joinMeeting reports whether the process at the other end is the one that this node has met. If so,
// the connection ends with their meeting.
func (p *Peer) joinMeeting(conn *memberConn, ticket string) bool {
	if p.config.Checker == nil || conn.caller.ID == p.config.ID {
		return true
	}
	meeting := p.config.Checker.Admit(conn.caller.ID, ticket)
	if meeting == nil {
		return false
	}
	p.closeAfter(conn, meeting)
	return true
}

// serves reports whether this node takes connections for the purpose now.
func (p *Peer) serves(purpose string) bool {
	switch purpose {
	case purposeLink:
		return p.handler.Load() != nil
	case purposeRaft:
		return p.raft.ctx.Err() == nil
	case purposeGreet:
		return true
	case purposeMeet:
		return p.config.Checker != nil
	case purposeJoin:
		return p.config.ClusterID != ""
	}
	return false
}
