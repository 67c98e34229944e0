package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"

	"lockd/api"
	"lockd/client"
	"lockd/internal/unixsocket"
)

var errOtherNode = errors.New("another node")

// Wanted describes a node. Its empty fields match any node.
type Wanted struct {
	MemberID, Name string
	// Only the port of PeerAddr counts.
	PeerAddr string
}

func (w Wanted) matches(m api.Member) bool {
	_, port, _ := net.SplitHostPort(w.PeerAddr)
	hasPort := port == "" || strings.HasSuffix(m.PeerAddr, ":"+port)
	return hasPort && m.MemberID == cmp.Or(w.MemberID, m.MemberID) && m.ID == cmp.Or(w.Name, m.ID)
}

// FindNode returns the first of the Unix sockets at which the wanted node runs.
func FindNode(ctx context.Context, sockets []string, wanted Wanted) (socket string, err error) {
	var failed, other error
	for _, path := range sockets {
		err := checkNode(ctx, path, wanted)
		if err == nil {
			return path, nil
		}
		if errors.Is(err, errOtherNode) {
			other = err
		}
		failed = errors.Join(failed, err)
	}
	if other != nil {
		return "", fmt.Errorf("%w: name the --socket of the node that you mean", other)
	}
	return "", fmt.Errorf("found no running node: start it, use sudo, or name its --socket: %w", failed)
}

func checkNode(ctx context.Context, socket string, wanted Wanted) error {
	conn, err := unixsocket.Dial(ctx, socket)
	if err != nil {
		return err
	}
	_ = conn.Close() // nothing was sent
	if wanted == (Wanted{}) {
		return nil
	}
	node, err := connect(socket)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	defer func() { _ = node.Close(ctx) }() // it has no session
	status, err := node.Status(ctx)
	if err != nil {
		return err
	}
	for _, m := range status.Members {
		if m.ID == status.Node && wanted.matches(m) {
			return nil
		}
	}
	return fmt.Errorf("%s is the socket of %w, with the name %s", socket, errOtherNode, status.Node)
}

func connect(socket string) (*client.Client, error) {
	return client.New(client.Config{Addrs: []string{"unix:" + socket}, PlainHTTP: true})
}
