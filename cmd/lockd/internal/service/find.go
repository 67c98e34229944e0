package service

import (
	"context"
	"errors"
	"fmt"

	"lockd/api"
	"lockd/client"
	"lockd/internal/unixsocket"
)

var errOtherNode = errors.New("another node")

// FindNode returns the first of the Unix sockets at which a node runs that isWanted accepts. If
// isWanted is nil, any node will do.
func FindNode(ctx context.Context, sockets []string, isWanted func(api.Member) bool) (socket string, err error) {
	var failed, other error
	for _, path := range sockets {
		err := checkNode(ctx, path, isWanted)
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

func checkNode(ctx context.Context, socket string, isWanted func(api.Member) bool) error {
	conn, err := unixsocket.Dial(ctx, socket)
	if err != nil {
		return err
	}
	_ = conn.Close() // nothing was sent
	if isWanted == nil {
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
		if m.ID == status.Node && isWanted(m) {
			return nil
		}
	}
	return fmt.Errorf("%s is the socket of %w, with the name %s", socket, errOtherNode, status.Node)
}

func connect(socket string) (*client.Client, error) {
	return client.New(client.Config{Addrs: []string{"unix:" + socket}, PlainHTTP: true})
}
