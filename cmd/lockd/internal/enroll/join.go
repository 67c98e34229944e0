package enroll

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"lockd/cluster/datadir"
	"lockd/cmd/lockd/internal/config"
	"lockd/cmd/lockd/internal/host"
	"lockd/gate"
	"lockd/internal/chans"
	"lockd/internal/clusterkey"
	"lockd/internal/memberid"
	"lockd/transport/peer"
)

// ErrJoining says that the installed service already tries to join with the same line. The caller may
// stop the service and call Join again.
var ErrJoining = errors.New("the service is still trying to join")

var errInterrupted = errors.New("interrupted, and nothing was written")

// A Newcomer has the files of a member, and becomes one when its node has asked the leader.
type Newcomer struct {
	// Patience is how long the leader may take to contact the node.
	Patience time.Duration

	dir      *Dir
	identity datadir.Identity
	// contact is the address in the join line.
	contact string
	keys    *clusterkey.Keys
}

// Join shows a join token to the member at address, gets the cluster key, checks that this machine and
// the members reach each other, and only then writes the files of a new member.
//
// If the node is a member of that cluster already, Join says so and returns no Newcomer. The error is then
// ErrRunning if the node runs.
func (d *Dir) Join(ctx context.Context, address, tokenText string) (*Newcomer, error) {
	c := d.config
	token, err := clusterkey.ParseToken(tokenText)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", config.ErrUsage, err)
	}
	if _, _, err := net.SplitHostPort(address); err != nil {
		address = net.JoinHostPort(strings.Trim(address, "[]"), config.DefaultPeerPort)
	}
	found, err := datadir.ReadIdentity(c.DataDir)
	switch name := memberid.Name(token.ID); {
	case err != nil:
		return nil, err
	case found != nil && found.HasBegun():
		return nil, d.repeatJoin(ctx, found, address, token)
	case found != nil && found.ID == token.ID && d.isServiceRunning():
		return nil, ErrJoining
	case c.NameGiven && c.Name != name:
		return nil, fmt.Errorf("%w: the join line is for %s, and --name is %s: leave the name out, "+
			"or get a line with 'lockctl member invite %[3]s'", config.ErrUsage, name, c.Name)
	}
	if err := cmp.Or(host.CheckAdvertised(c), d.lockUnused(ctx)); err != nil {
		return nil, err
	}
	return d.joinAnew(ctx, address, token)
}

// joinAnew is Join for a directory that belongs to no member.
func (d *Dir) joinAnew(ctx context.Context, address string, token *clusterkey.Token) (*Newcomer, error) {
	c := d.config
	nonce, err := joinNonce(c.DataDir, token.ID)
	if err != nil {
		return nil, err
	}
	info, err := d.redeem(ctx, address, token, nonce)
	if errors.Is(err, clusterkey.ErrExpired) {
		info, err = d.earlierInfo(token.ID, err)
	}
	if err != nil {
		return nil, err
	}
	if err := d.advertiseWorkingIP(info.LocalIP); err != nil {
		return nil, err
	}
	if err := d.checkSettings(""); err != nil {
		return nil, err
	}
	keys, err := clusterkey.Parse([]byte(info.Keys))
	if err != nil {
		return nil, fmt.Errorf("cluster key from %s: %w", address, err)
	}
	toWrite := keys
	if c.ClusterKey != "" {
		if err := checkKeyFile(c.ClusterKey, keys); err != nil {
			return nil, err
		}
		toWrite = nil // the file is the operator's
	}
	book, err := d.checkReach(ctx, token.ID, address, keys)
	if err != nil {
		return nil, err
	}
	n := &Newcomer{dir: d, contact: address, keys: keys}
	n.identity = datadir.Identity{ID: token.ID, Cluster: info.ClusterID, Nonce: nonce}
	began := time.Now()
	if err := d.create(n.identity, toWrite, book); err != nil {
		return nil, err
	}
	n.Patience = time.Duration(float64(addTimeout)*max(1, c.TimingMultiplier)) + addWrites*time.Since(began)
	fmt.Fprintf(d.stdout, "Starting the node, and waiting until the cluster has added %s.\n", memberid.Name(token.ID))
	return n, nil
}

// earlierInfo returns what an earlier try with the same line has stored, or else expired. The cluster
// may have given the name to that try, so a new line would not help.
func (d *Dir) earlierInfo(id string, expired error) (*peer.ClusterInfo, error) {
	found, err := datadir.ReadIdentity(d.config.DataDir)
	if err != nil || found == nil || found.ID != id {
		return nil, fmt.Errorf("%w. For a new line, run 'lockctl member invite %s' on a member",
			expired, memberid.Name(id))
	}
	keys, err := clusterkey.ReadFile(d.config.KeyPath())
	if err != nil {
		return nil, err
	}
	book, err := d.openBook(id, "")
	if err != nil {
		return nil, err
	}
	ip, _, _ := net.SplitHostPort(book.Address(id))
	return &peer.ClusterInfo{ClusterID: found.Cluster, Keys: string(keys.Text()), LocalIP: ip}, nil
}

// advertiseWorkingIP advertises the address from which this machine has just reached a member, unless
// the operator has chosen one.
func (d *Dir) advertiseWorkingIP(ip string) error {
	if source, err := netip.ParseAddr(ip); err == nil && !d.isHostGiven {
		if source = host.Lasting(source); !source.IsValid() {
			return fmt.Errorf("%w: %s is a temporary address, and its network has no other of this machine: "+
				"give one with --peer-advertise", config.ErrUsage, ip)
		}
		ip = source.String()
	}
	port := &d.config.Peer
	listenHost, number, _ := net.SplitHostPort(port.Listen)
	switch {
	case !port.HasAddress():
		port.AdvertiseIP(ip)
	case port.Advertise == "" && host.IsWildcard(listenHost) && number != "0":
		port.Advertise = net.JoinHostPort(ip, number)
	}
	return nil
}

// HasLog reports whether the leader has contacted the node as a member.
func (n *Newcomer) HasLog() bool {
	identity, err := datadir.ReadIdentity(n.dir.config.DataDir)
	return err == nil && identity != nil && identity.HasLog
}

// PrintJoined tells the operator that the node is a member.
func (n *Newcomer) PrintJoined() {
	d := n.dir
	fmt.Fprintf(d.stdout, "This machine is %s in cluster %s.\n", memberid.Name(n.identity.ID), n.identity.Cluster)
	book, err := d.openBook(n.identity.ID, "")
	if err != nil {
		return
	}
	names := make(map[string]bool) // a member that is being replaced has the name of its successor
	for _, entry := range book.Entries() {
		names[memberid.Name(entry.ID)] = true
	}
	if count := len(names); count == 2 || count == 4 {
		fmt.Fprintf(d.stdout, "Of %d members only %d can vote, so this one adds no safety until the next has joined.\n",
			count, count-1)
	}
}

// checkKeyFile returns an error unless the file contains the key that the cluster signs with.
func checkKeyFile(path string, cluster *clusterkey.Keys) error {
	own, err := clusterkey.ReadFile(path)
	if err == nil && !slices.Contains(own.IDs(), cluster.IDs()[0]) {
		err = fmt.Errorf("%s has the key of another cluster", path)
	}
	if err != nil {
		return fmt.Errorf("--cluster-key: %w: copy the file of a member there, "+
			"or leave the setting out, and join fetches the key", err)
	}
	return nil
}

// joinNonce returns the nonce with which this machine joins as the member id: the one in its data
// directory, which the cluster may know already, or a new one.
func joinNonce(dataDir, id string) (uint64, error) {
	last, err := datadir.ReadIdentity(dataDir)
	if err != nil {
		return 0, err
	}
	if last != nil && last.ID == id {
		return last.Nonce, nil
	}
	var nonce [8]byte
	_, _ = rand.Read(nonce[:]) // never fails
	return binary.LittleEndian.Uint64(nonce[:]), nil
}

// redeem tries until the member at address responds, or for joinTimeout. The last try is not cut
// short, because a member with a slow disk responds late.
func (d *Dir) redeem(
	ctx context.Context, address string, t *clusterkey.Token, nonce uint64,
) (*peer.ClusterInfo, error) {
	fmt.Fprintf(d.stdout, "Asking the member at %s.\n", address)
	trying, stop := context.WithTimeout(ctx, joinTimeout)
	defer stop()
	for {
		try, cancel := context.WithTimeout(ctx, joinTimeout)
		info, err := peer.RedeemToken(try, address, t, nonce, gate.MaxLevel)
		cancel()
		if err == nil || !isRetryable(err) {
			return info, err
		}
		if !chans.Sleep(trying, joinRetry) {
			if ctx.Err() != nil {
				return nil, errInterrupted
			}
			return nil, explainSilence(memberid.Name(t.ID), address, err)
		}
	}
}

// explainSilence says why the newcomer name has had no response from the member at address.
func explainSilence(name, address string, err error) error {
	if errors.Is(err, peer.ErrNotServing) {
		return fmt.Errorf("%w: does its cluster have a leader? See 'lockctl status' there", err)
	}
	if errors.Is(err, peer.ErrStalled) {
		return fmt.Errorf("%w. %s Nothing was written", err, mtuRemedy)
	}
	return fmt.Errorf("%s cannot reach the member at %s: %s. Is lockd running there, and does the firewall let TCP "+
		"through? If that member has another address on a common network, put it into the join line, or set "+
		"peer-advertise there. Nothing was written", name, address, explainDial(address, err))
}

// isRetryable reports whether the member was down or silent, or has just started.
func isRetryable(err error) bool {
	var failed *net.OpError
	return errors.As(err, &failed) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) ||
		errors.Is(err, context.DeadlineExceeded) || errors.Is(err, peer.ErrNotServing)
}
