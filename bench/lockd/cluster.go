package lockd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"

	"lockd/bench/process"
	"lockd/bench/system"
)

// Driver starts clusters of one binary.
type Driver struct {
	// Path is the lockd binary.
	Path string
	// Label is the driver's name; "lockd" if empty.
	Label string
	// Args are further arguments of every node.
	Args []string
	// Stream makes all clients of a node share one stream, as with ClientOptions.Shared.
	Stream bool
	// User makes all clients send the token of one user.
	User bool
}

// Name is the label.
func (d Driver) Name() string { return cmp.Or(d.Label, "lockd") }

// Start starts three nodes and returns when all of them are ready.
func (d Driver) Start(ctx context.Context, site system.Site) (system.Service, error) {
	port, err := process.Ports(site.Port, nodes*portsPerNode)
	if err != nil {
		return nil, err
	}
	path, err := filepath.Abs(d.Path)
	if err != nil {
		return nil, err
	}
	if err := writeKey(ctx, path, site.Dir); err != nil {
		return nil, err
	}
	c := &cluster{path: path, args: d.Args, stream: d.Stream, dir: site.Dir, port: port, probe: &http.Client{Timeout: probeTimeout}}
	c.Group, err = process.StartGroup(ctx, process.Layout{Size: nodes, Command: c.command, Ready: func(ctx context.Context, i int) error {
		return c.check(ctx, i, "/readyz")
	}})
	if err != nil {
		return nil, err
	}
	if d.User {
		if err := c.addUser(); err != nil {
			return nil, errors.Join(err, c.Close())
		}
	}
	return c, nil
}

// addUser adds a user whose last rule is the one that matches.
func (c *cluster) addUser() error {
	const user = `{"name":"bench","allow":["break staging","lock prod/*","lock *"]}`
	answer, err := http.Post("http://"+c.address(0)+"/v1/users", "application/json", strings.NewReader(user))
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	var credentials struct{ Token string }
	if err := json.NewDecoder(answer.Body).Decode(&credentials); err != nil || credentials.Token == "" {
		return errors.Join(fmt.Errorf("add a user: %s", answer.Status), err)
	}
	c.authorization = "Bearer " + credentials.Token
	return nil
}

// keyName is the file with the secret that the nodes share.
const keyName = "cluster.key"

// writeKey makes a new cluster key in dir, with the lockd at path.
func writeKey(ctx context.Context, path, dir string) error {
	key, err := exec.CommandContext(ctx, path, "key").Output()
	if err != nil {
		return fmt.Errorf("%s key: %w", path, err)
	}
	return os.WriteFile(filepath.Join(dir, keyName), key, 0o600)
}

// cluster implements system.Service.
type cluster struct {
	*process.Group
	path, dir string
	args      []string
	stream    bool
	port      int
	probe     *http.Client
	// authorization is the value of that header, or empty.
	authorization string

	mu sync.Mutex
	// streams are the shared streams, by preferred node.
	streams [nodes]*sharedStream
	// snapshots has the names of the snapshots that were seen, by node.
	snapshots [nodes]map[string]bool
}

func (c *cluster) address(node int) string {
	return fmt.Sprintf("127.0.0.1:%d", c.port+portsPerNode*node)
}

// Addresses implements system.Addressed.
func (c *cluster) Addresses() (urls []string) {
	for i := range nodes {
		urls = append(urls, "http://"+c.address(i))
	}
	return urls
}

func (c *cluster) peerAddress(node int) string {
	return fmt.Sprintf("127.0.0.1:%d", c.port+portsPerNode*node+1)
}

func (c *cluster) command(node int) process.Command {
	var members []string
	for i := range nodes {
		members = append(members, fmt.Sprintf("n%d=%s", i+1, c.peerAddress(i)))
	}
	name := fmt.Sprintf("n%d", node+1)
	return process.Command{
		Path: c.path,
		Args: append([]string{
			"--name=" + name, "--data-dir=" + filepath.Join(c.dir, name),
			"--listen=" + c.address(node), "--peer-listen=" + c.peerAddress(node),
			"--initial-cluster=" + strings.Join(members, ","), "--cluster-key=" + filepath.Join(c.dir, keyName),
		}, c.args...),
		Log: filepath.Join(c.dir, name+".log"),
	}
}

// check returns nil if the node answers GET path with 200.
func (c *cluster) check(ctx context.Context, node int, path string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+c.address(node)+path, nil)
	if err != nil {
		panic("lockd: " + err.Error())
	}
	answer, err := c.probe.Do(request)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	_, err = io.Copy(io.Discard, io.LimitReader(answer.Body, maxAnswerBytes))
	if err == nil && answer.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s is answered with status %d", path, answer.StatusCode)
	}
	return err
}

// Leader asks all nodes until one of them leads.
func (c *cluster) Leader(ctx context.Context) (int, error) {
	return c.AwaitLeader(ctx, func(ctx context.Context, i int) bool { return c.check(ctx, i, "/leader") == nil })
}

// Close ends all processes.
func (c *cluster) Close() error {
	c.probe.CloseIdleConnections()
	c.closeStreams()
	return c.Stop()
}

// sharedStream returns the stream that all clients of a node share.
func (c *cluster) sharedStream(node int) *sharedStream {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.streams[node] == nil {
		s := &sharedStream{at: node, authorization: c.authorization}
		for i := range nodes {
			s.hosts = append(s.hosts, c.address(i))
		}
		c.streams[node] = s
	}
	return c.streams[node]
}

func (c *cluster) closeStreams() {
	c.mu.Lock()
	streams := c.streams
	c.streams = [nodes]*sharedStream{}
	c.mu.Unlock()
	for _, s := range streams {
		if s != nil {
			s.shutdown()
		}
	}
}

// Check returns an error if the binary is missing.
func (d Driver) Check() error {
	if found, err := os.Stat(d.Path); err != nil || found.IsDir() {
		return fmt.Errorf("there is no lockd binary at %s: run 'make build' in the repository, or set -lockd", d.Path)
	}
	return nil
}
