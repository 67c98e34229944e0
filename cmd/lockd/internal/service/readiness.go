package service

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"time"

	"lockd/api"
	"lockd/cmd/lockd/internal/config"
	"lockd/internal/chans"
)

const (
	pollEvery = 100 * time.Millisecond
	// readyTimeout is longer than a node takes to find out that it is not ready.
	readyTimeout = 10 * time.Second
	// A new reason to wait is printed after progressAtMost, and the same one after progressAtLeast.
	progressAtMost  = time.Second
	progressAtLeast = 15 * time.Second
	// catchUpPatience is the time for a member that gets the log and does not serve yet. Its first
	// snapshot may be large.
	catchUpPatience = 10 * time.Minute
	maxBodyBytes    = 16 << 10
)

// ErrNotAdded says that the leader has not contacted the node in time.
var ErrNotAdded = errors.New("the cluster has not added this node")

// A Newcomer is a joining node that has been started.
type Newcomer struct {
	// Port has resolved addresses.
	Port *config.ClientPort
	// HasLog reports whether the leader has contacted the node as a member.
	HasLog func() bool
	// Patience is how long that may take.
	Patience time.Duration
}

// Await returns nil when the node serves, and prints on stdout for what it waits. Its error wraps
// ErrNotAdded or that of ctx, or says that the node is a member and does not catch up.
func (n *Newcomer) Await(ctx context.Context, stdout io.Writer) error {
	client := &http.Client{Timeout: readyTimeout, Transport: &http.Transport{
		DisableKeepAlives: true,
		// The request goes to a port of this machine, and carries no secret. The certificate need not
		// name that address.
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
	}}
	began, printed, printedAt := time.Now(), "", time.Now()
	for {
		reason := n.ask(ctx, client)
		waited, quiet := time.Since(began), time.Since(printedAt)
		switch {
		case reason == "":
			return nil
		case ctx.Err() != nil:
			return ctx.Err()
		case waited > n.Patience && !n.HasLog():
			return fmt.Errorf("%w within %v: %s", ErrNotAdded, n.Patience.Round(time.Second), reason)
		case waited > n.Patience+catchUpPatience:
			return fmt.Errorf("the node is a member and keeps running, but is not serving yet: %s", reason)
		case quiet >= progressAtLeast || quiet >= progressAtMost && reason != printed:
			fmt.Fprintln(stdout, "Waiting:", reason)
			printed, printedAt = reason, time.Now()
		}
		chans.Sleep(ctx, pollEvery)
	}
}

// ask returns why the node does not serve, or "" if it does.
func (n *Newcomer) ask(ctx context.Context, client *http.Client) string {
	if _, port, _ := net.SplitHostPort(n.Port.Listen); port == "0" { // only the node knows the port
		if n.HasLog() {
			return ""
		}
		return "the leader has not contacted this node"
	}
	// Package net dials this machine for a host that is empty or unspecified.
	address := url.URL{Scheme: "http", Host: n.Port.Listen, Path: "/readyz"}
	if n.Port.SpeaksTLS() {
		address.Scheme = "https"
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address.String(), nil)
	if err != nil {
		return err.Error()
	}
	request.Host = "localhost"
	response, err := client.Do(request)
	if err != nil {
		return "the node does not answer at " + n.Port.Listen + "; its log says why"
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusOK {
		return ""
	}
	var problem api.Problem
	if json.NewDecoder(io.LimitReader(response.Body, maxBodyBytes)).Decode(&problem) != nil || problem.Detail == "" {
		return "the node answers " + response.Status
	}
	if problem.Code == api.CodeFrozen { // the node has joined, and sends clients away until the thaw
		return ""
	}
	return problem.Detail
}
