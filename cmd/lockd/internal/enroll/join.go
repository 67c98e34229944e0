package enroll

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"lockd/cluster/datadir"
	"lockd/cmd/lockd/internal/config"
	"lockd/gate"
	"lockd/internal/clusterkey"
	"lockd/internal/memberid"
	"lockd/transport/peer"
)

// Join shows a join token to the member at address, gets the cluster key, and writes the files of a new
// member. It calls readToken, which may prompt, only after it has found the directory unused.
func (d *Dir) Join(ctx context.Context, address string, readToken func() (string, error)) error {
	c := d.config
	if err := d.lockUnused(); err != nil {
		return err
	}
	text, err := readToken()
	if err != nil {
		return err
	}
	token, err := clusterkey.ParseToken(text)
	if err != nil {
		return fmt.Errorf("%w: %w", config.ErrUsage, err)
	}
	if _, _, err := net.SplitHostPort(address); err != nil {
		address = net.JoinHostPort(strings.Trim(address, "[]"), config.DefaultPeerPort)
	}
	nonce, err := joinNonce(c.DataDir, token.ID)
	if err != nil {
		return err
	}
	info, err := redeem(ctx, address, token, nonce)
	if err != nil {
		return err
	}
	if !c.Peer.HasAddress() {
		c.Peer.AdvertiseIP(info.LocalIP)
	}
	if err := c.ResolveAddresses(""); err != nil {
		return err
	}
	keys, err := clusterkey.Parse([]byte(info.Keys))
	if err != nil {
		return fmt.Errorf("cluster key from %s: %w", address, err)
	}
	if c.ClusterKey != "" {
		if err := checkKeyFile(c.ClusterKey, keys); err != nil {
			return err
		}
		keys = nil // the file is the operator's
	}
	identity := datadir.Identity{ID: token.ID, Cluster: info.ClusterID, Nonce: nonce}
	if err := d.create(identity, keys, info.Book); err != nil {
		return err
	}
	fmt.Fprintf(d.stdout, "This machine is %s in cluster %s.\n", memberid.Name(token.ID), info.ClusterID)
	return nil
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
func redeem(ctx context.Context, address string, token *clusterkey.Token, nonce uint64) (*peer.ClusterInfo, error) {
	trying, stop := context.WithTimeout(ctx, joinTimeout)
	defer stop()
	for {
		try, cancel := context.WithTimeout(ctx, joinTimeout)
		info, err := peer.RedeemToken(try, address, token, nonce, gate.MaxLevel)
		cancel()
		if err == nil || !isRetryable(err) {
			return info, err
		}
		select {
		case <-trying.Done():
			return nil, fmt.Errorf("%w: does lockd run there, has its cluster a leader, "+
				"and does the firewall let TCP through?", err)
		case <-time.After(joinRetry):
		}
	}
}

// isRetryable reports whether the member was down or silent, or has just started.
func isRetryable(err error) bool {
	var failed *net.OpError
	return errors.As(err, &failed) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) ||
		errors.Is(err, context.DeadlineExceeded) || errors.Is(err, peer.ErrNotServing)
}
