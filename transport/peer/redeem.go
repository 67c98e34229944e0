package peer

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"

	"lockd/internal/clusterkey"
	"lockd/internal/memberid"
	"lockd/transport/peer/addressbook"
)

// ClusterInfo is what a newcomer needs to ask the cluster to make it a member.
type ClusterInfo struct {
	ClusterID string
	// Keys is the text of the key file.
	Keys string
	Book []addressbook.Entry
	// LocalIP is the address from which this node has reached the member.
	LocalIP string
}

// RedeemToken shows a join token to the member at address and returns what that member answers. It
// changes nothing in the cluster. To become a member, the caller starts a cluster.Node, which asks
// the leader with the same nonce. If a node has joined with this token and another nonce,
// RedeemToken returns ErrJoinRefused. maxLevel is as in Config.
func RedeemToken(ctx context.Context, address string, token *clusterkey.Token, nonce uint64, maxLevel uint32) (*ClusterInfo, error) {
	raw, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	conn, w, err := exchange(ctx, raw, token.ClientConfig(), hello{Version: protocolVersion, Purpose: purposeJoin, Nonce: nonce, MaxLevel: maxLevel})
	if isBadCertificate(err) { // the member has shown the key that made the token, so only the scope differs
		err = fmt.Errorf("%w: %w: this join line is from before a restore or recovery, and counts as used. "+
			"Get a new one with `lockctl member invite %s`", ErrRefused, ErrJoinRefused, memberid.Name(token.ID))
	}
	if err != nil {
		return nil, fmt.Errorf("join at %s: %w", address, err)
	}
	local, _, _ := net.SplitHostPort(raw.LocalAddr().String())
	_ = conn.Close()
	return &ClusterInfo{ClusterID: w.Cluster, Keys: w.Keys, Book: w.Book, LocalIP: local}, nil
}

// isBadCertificate reports whether the other side has refused this side's certificate. Package tls has no
// type for an alert that it has received.
func isBadCertificate(err error) bool {
	const badCertificate = tls.AlertError(42)
	var failed *net.OpError
	return errors.As(err, &failed) && failed.Op == "remote error" && failed.Err.Error() == badCertificate.Error()
}
