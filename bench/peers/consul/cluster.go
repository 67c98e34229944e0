package consul

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"

	"lockd/bench/process"
	"lockd/bench/system"
)

// Each node has a port for HTTP, one for the other servers, and one for gossip.
const nodes, portsPerNode = 3, 3

const settings = `disable_update_check = true
disable_anonymous_signature = true
performance { raft_multiplier = 1 }
limits { http_max_conns_per_client = 100000 }`

// Driver starts clusters of one binary.
type Driver struct{ Path string }

// Name is "Consul".
func (Driver) Name() string { return "Consul" }

// Check says what to do if the binary is missing.
func (d Driver) Check() error {
	if _, err := exec.LookPath(d.Path); err != nil {
		return fmt.Errorf("%w: run 'make deps SUITE=bench-clients' in the repository, or set -consul", err)
	}
	return nil
}

// Start returns when each server can read at a quorum. The service is a system.Addressed.
func (d Driver) Start(ctx context.Context, site system.Site) (system.Service, error) {
	port, err := process.Ports(site.Port, nodes*portsPerNode)
	if err != nil {
		return nil, err
	}
	c := &cluster{path: d.Path, dir: site.Dir, port: port}
	c.Group, err = process.StartGroup(ctx, process.Layout{Size: nodes, Command: c.command, Ready: c.ready})
	if err != nil {
		return nil, err
	}
	return c, nil
}

type cluster struct {
	*process.Group
	path, dir string
	port      int
}

func (c *cluster) command(node int) process.Command {
	name, port := fmt.Sprint("n", node+1), c.port+portsPerNode*node
	return process.Command{Path: c.path, Log: filepath.Join(c.dir, name+".log"), Args: []string{
		"agent", "-server", fmt.Sprint("-bootstrap-expect=", nodes), "-node=" + name, "-log-level=warn",
		"-data-dir=" + filepath.Join(c.dir, name), "-bind=127.0.0.1", "-client=127.0.0.1", "-hcl=" + settings,
		fmt.Sprint("-http-port=", port), fmt.Sprint("-server-port=", port+1), fmt.Sprint("-serf-lan-port=", port+2),
		"-serf-wan-port=-1", "-dns-port=-1", fmt.Sprint("-retry-join=127.0.0.1:", c.port+2), "-retry-interval=200ms",
	}}
}

// ready opens a session, which also needs the node's own health check to pass.
func (c *cluster) ready(ctx context.Context, node int) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodPut, c.Addresses()[node]+"/v1/session/create", nil)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return errors.New(response.Status)
	}
	return nil
}

// Addresses implements system.Addressed.
func (c *cluster) Addresses() (all []string) {
	for node := range nodes {
		all = append(all, fmt.Sprint("http://127.0.0.1:", c.port+portsPerNode*node))
	}
	return all
}

func (c *cluster) Leader(context.Context) (int, error) { return 0, errors.ErrUnsupported }

func (c *cluster) Dial(context.Context, system.ClientOptions) (system.Client, error) {
	return nil, errors.ErrUnsupported
}

func (c *cluster) Close() error { return c.KillAll() }
