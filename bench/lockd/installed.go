package lockd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"lockd/bench/process"
	"lockd/bench/system"
)

// joinLine matches the address and the join token in a line that "lockd init" prints.
var joinLine = regexp.MustCompile(`lockd join (\S+) (\S+)\n`)

// InstalledDriver starts clusters as an operator does: with "lockd init", "lockd join" and "lockctl
// user add". Its services are system.JobServices and system.FleetServices, and have no Dial.
//
// A node uses the cluster's own CA only if it listens beyond loopback, and clients behave differently
// with another CA. So the client ports listen on all addresses. They require TLS and an API token, and
// all clients connect to 127.0.0.1.
type InstalledDriver struct {
	// Path and Lockctl are the binaries.
	Path, Lockctl string
	// Fsync is added to each fsync of the nodes, once the cluster is set up.
	Fsync time.Duration
	// Plain makes the nodes listen on loopback, without TLS. They still require an API token.
	Plain bool
	// MemoryMiB is the GOMEMLIMIT of each node, unless it is zero.
	MemoryMiB int
	// Cores limits the CPU time of each node, unless it is zero.
	Cores float64
}

// Name is "lockd".
func (d InstalledDriver) Name() string { return "lockd" }

// Check returns an error if a binary is missing.
func (d InstalledDriver) Check() error {
	if found, err := os.Stat(d.Lockctl); err != nil || found.IsDir() {
		return fmt.Errorf("there is no lockctl at %s: run 'make build' in the repository, or set -lockctl", d.Lockctl)
	}
	return Driver{Path: d.Path}.Check()
}

// installed implements system.JobService and system.FleetService.
type installed struct {
	*process.Group
	driver InstalledDriver
	dir    string
	port   int
	disk   *process.SlowDisk
	// isSetUp is set before Start returns. From then on, a node starts from its data directory.
	isSetUp bool
}

// nodeStatus is the part of /v1/status that the driver needs.
type nodeStatus struct {
	Role        string
	CommitIndex uint64 `json:"commit_index"`
	Members     []struct{ Suffrage string }
}

// Start returns when the cluster has three voters and a user.
func (d InstalledDriver) Start(ctx context.Context, site system.Site) (system.Service, error) {
	port, err := process.Ports(site.Port, nodes*portsPerNode)
	if err != nil {
		return nil, err
	}
	disk, slowDown := process.NewSlowDisk(d.Fsync)
	c := &installed{driver: d, dir: site.Dir, port: port, disk: disk}
	layout := process.Layout{Size: nodes, Command: c.command, Ready: c.ready, InTurn: true}
	if c.Group, err = process.StartGroup(ctx, layout); err != nil {
		return nil, err
	}
	if err := c.addUser(ctx); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	c.isSetUp = true
	slowDown()
	return c, nil
}

func (c *installed) file(node int, suffix string) string {
	return filepath.Join(c.dir, fmt.Sprintf("n%d%s", node+1, suffix))
}

func (c *installed) credentials() string { return filepath.Join(c.dir, "bench.lockd") }

// joinLines returns the matches of joinLine in the output of the first node.
func (c *installed) joinLines() [][]string {
	output, _ := os.ReadFile(c.file(0, ".log")) // ready reports that the lines are missing
	return joinLine.FindAllStringSubmatch(string(output), -1)
}

func (c *installed) url(node int) string {
	scheme := "https"
	if c.driver.Plain {
		scheme = "http"
	}
	return scheme + "://" + c.ClientAddress(node)
}

func (c *installed) command(node int) process.Command {
	port := c.port + portsPerNode*node
	listen := fmt.Sprintf("0.0.0.0:%d", port)
	if c.driver.Plain {
		listen = fmt.Sprintf("127.0.0.1:%d", port)
	}
	args := []string{
		"--data-dir=" + c.file(node, ""), "--socket=" + c.file(node, ".sock"),
		"--listen=" + listen, "--advertise=" + c.url(node),
		fmt.Sprintf("--peer-listen=127.0.0.1:%d", port+1), fmt.Sprintf("--peer-advertise=127.0.0.1:%d", port+1),
	}
	switch {
	case c.isSetUp:
	case node == 0:
		args = slices.Concat([]string{"init"}, args)
	default:
		args = slices.Concat([]string{"join"}, args, c.joinLines()[node-1][1:])
	}
	return process.Command{
		Path: c.driver.Path, Args: args, Log: c.file(node, ".log"), Disk: c.disk,
		MemoryMiB: c.driver.MemoryMiB, Cores: c.driver.Cores,
	}
}

// ready returns nil if the node responds. The last node must also see three voters. After a
// restart, the node must pass /readyz, as an operator checks before stopping the next one.
func (c *installed) ready(ctx context.Context, node int) error {
	if c.isSetUp {
		_, err := c.get(ctx, node, "/readyz")
		return err
	}
	if len(c.joinLines()) < nodes-1 {
		return errors.New("init has not printed the join lines")
	}
	status, err := c.status(ctx, node)
	if err != nil || node < nodes-1 {
		return err
	}
	voters := 0
	for _, member := range status.Members {
		if member.Suffrage == "voter" {
			voters++
		}
	}
	if voters < nodes {
		return fmt.Errorf("only %d members vote", voters)
	}
	return nil
}

// addUser writes the credentials of a new user.
func (c *installed) addUser(ctx context.Context) error {
	cmd := exec.CommandContext(ctx, c.driver.Lockctl, "--addr=unix:"+c.file(0, ".sock"),
		"user", "add", "bench", "--allow=lock *", "--file="+c.credentials())
	cmd.Env = []string{"HOME=" + c.dir}
	if output, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", cmd, err, output)
	}
	return nil
}

func (c *installed) status(ctx context.Context, node int) (status nodeStatus, err error) {
	body, err := c.get(ctx, node, "/v1/status")
	if err != nil {
		return status, err
	}
	err = json.Unmarshal(body, &status)
	return status, err
}

// get requests path through a node's Unix socket, and returns the body of a 200 response.
func (c *installed) get(ctx context.Context, node int, path string) ([]byte, error) {
	dial := func(context.Context, string, string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", c.file(node, ".sock"))
	}
	client := http.Client{Timeout: probeTimeout, Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
	response, err := client.Get("http://localhost" + path)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s", path, response.Status)
	}
	return io.ReadAll(response.Body)
}

func (c *installed) Leader(ctx context.Context) (int, error) {
	return c.AwaitLeader(ctx, func(ctx context.Context, i int) bool {
		status, err := c.status(ctx, i)
		return err == nil && status.Role == "leader"
	})
}

func (c *installed) CommitIndex(ctx context.Context, node int) (uint64, error) {
	status, err := c.status(ctx, node)
	return status.CommitIndex, err
}

func (c *installed) Job(lock string, command ...string) []string {
	return append([]string{c.driver.Lockctl, "run", lock, "--"}, command...)
}

func (c *installed) Environment() []string { return []string{"LOCKD_CREDENTIALS=" + c.credentials()} }

func (c *installed) FsyncDelay() time.Duration { return c.driver.Fsync }

func (c *installed) Dial(context.Context, system.ClientOptions) (system.Client, error) {
	return nil, fmt.Errorf("the load generator has no TLS: %w", errors.ErrUnsupported)
}

// Close kills the nodes, because an orderly stop waits for the slow disk.
func (c *installed) Close() error { return c.KillAll() }
