package client

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockd/api"
	"lockd/client/internal/wire"
)

// Profile writes a profile of one node to w, in the format of pprof. It is for admins.
//
// name is the node's name. One of the client's configured addresses must lead to that node, or the error
// matches ErrConfig. name may be empty if the client has only one address. duration is how long a CPU
// profile measures, in whole seconds up to api.MaxProfileTime. Zero means api.DefaultProfileTime, and
// a heap profile takes no other value.
//
// Profile makes one attempt, which only ctx limits. It fails with ErrOverloaded while the node takes
// another profile. After an error, w may have a part of the profile.
func (c *Client) Profile(
	ctx context.Context, w io.Writer, name string, kind api.ProfileKind, duration time.Duration,
) error {
	ctx, stop := merge(ctx, c.ctx)
	defer stop()
	query := url.Values{}
	if duration != 0 {
		query.Set("seconds", strconv.FormatFloat(duration.Seconds(), 'f', -1, 64))
	}
	if name != "" {
		query.Set("node", name) // a load balancer may choose another node than for the probe
	}
	at, err := c.nodeNamed(ctx, name)
	if err != nil {
		return err
	}
	path := "/v1/profile/" + url.PathEscape(string(kind)) + "?" + query.Encode()
	response, body, err := c.wire.Open(ctx, at.url, &wire.Request{Method: http.MethodGet, Path: path})
	if err != nil {
		return fmt.Errorf("client: profile of %s: %w", at.url, unreachable(err))
	}
	defer body.Close()
	if isSuccess(response) {
		_, err = io.Copy(w, body)
	} else if response.Body, err = io.ReadAll(io.LimitReader(body, api.MaxBodyBytes)); err == nil {
		return newError(response)
	}
	if err != nil {
		return fmt.Errorf("client: profile of %s: %w", at.url, err)
	}
	return nil
}

// nodeNamed asks all configured addresses at once which node they lead to. That needs no leader.
func (c *Client) nodeNamed(ctx context.Context, name string) (*node, error) {
	given := c.nodes.givenNodes()
	if name == "" && len(given) == 1 {
		return given[0], nil
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	type identity struct {
		at   *node
		name string
		err  error
	}
	results := make(chan identity, len(given))
	for _, at := range given {
		go func() {
			response, err := c.wire.Probe(ctx, at.url, false)
			switch {
			case err != nil:
				results <- identity{at: at, err: unreachable(err)}
			case response.Node == "":
				results <- identity{at: at, err: newError(response)}
			default:
				results <- identity{at: at, name: response.Node}
			}
		}()
	}
	var found *node
	var seen []string
	var failure error
	for range given {
		switch r := <-results; {
		case r.err != nil:
			failure = fmt.Errorf("%s: %w", r.at.url, r.err)
		case r.name == name:
			found = r.at
			cancel()
		default:
			seen = append(seen, r.name)
		}
	}
	if found != nil {
		return found, nil
	}
	slices.Sort(seen)
	return nil, nodeNotFound(name, strings.Join(seen, ", "), failure)
}

// nodeNotFound lists the nodes that have answered. failure is that of an address that has not, or nil.
func nodeNotFound(name, seen string, failure error) error {
	switch {
	case seen == "":
		return fmt.Errorf("client: no node answers: %w", failure)
	case name == "":
		return fmt.Errorf("%w: name one of the nodes %s", ErrConfig, seen)
	case failure != nil:
		return fmt.Errorf("client: only %s answered, not %s: %w", seen, name, failure)
	}
	return fmt.Errorf("%w: the addresses lead to %s, not to %s", ErrConfig, seen, name)
}
