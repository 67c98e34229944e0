package etcd

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"lockd/bench/process"
	"lockd/bench/system"
)

// InstalledDriver starts clusters with TLS for clients and peers, and with a user. Its services are
// system.JobServices and system.FleetServices.
//
// The user's certificate identifies it. That is etcd's fastest way: a password would cost each job a
// bcrypt hash and one more log entry.
type InstalledDriver struct {
	// Path and Etcdctl are the binaries.
	Path, Etcdctl string
	// Fsync is added to each fsync of the nodes, once the cluster is set up.
	Fsync time.Duration
	// Plain leaves out TLS and the user.
	Plain bool
	// MemoryMiB is the GOMEMLIMIT of each node, unless it is zero.
	MemoryMiB int
	// Cores limits the CPU time of each node, unless it is zero.
	Cores float64
}

// Name is "etcd".
func (d InstalledDriver) Name() string { return "etcd" }

// Check returns an error if a binary is missing.
func (d InstalledDriver) Check() error {
	if _, err := exec.LookPath(d.Etcdctl); err != nil {
		return fmt.Errorf("run 'make bench-peers' at the top of the tree, or set -etcdctl: %w", err)
	}
	return Driver{Path: d.Path}.Check()
}

// installed implements system.JobService and system.FleetService.
type installed struct {
	*cluster
	etcdctl string
	fsync   time.Duration
}

// Start returns when all servers are healthy and require a user.
func (d InstalledDriver) Start(ctx context.Context, site system.Site) (system.Service, error) {
	disk, slowDown := process.NewSlowDisk(d.Fsync)
	c := &cluster{driver: Driver{Path: d.Path}, disk: disk, memoryMiB: d.MemoryMiB, cores: d.Cores}
	start := c.startWithUser
	if d.Plain {
		start = c.start
	}
	if err := start(ctx, site); err != nil {
		return nil, err
	}
	slowDown()
	return &installed{c, d.Etcdctl, d.Fsync}, nil
}

func (c *cluster) startWithUser(ctx context.Context, site system.Site) (err error) {
	if c.tls, err = writeCertificates(site.Dir); err != nil {
		return err
	}
	if err := c.start(ctx, site); err != nil {
		return err
	}
	if err := c.addUser(ctx); err != nil {
		return errors.Join(fmt.Errorf("add a user: %w", err), c.Close())
	}
	return nil
}

// tlsArgs returns the flags with which a server requires certificates of clients and peers.
func tlsArgs(dir string) (args []string) {
	node, ca := certificateFile(dir, nodeName), certificateFile(dir, caName)
	for _, prefix := range []string{"--", "--peer-"} {
		args = append(args, prefix+"cert-file="+node, prefix+"key-file="+node,
			prefix+"trusted-ca-file="+ca, prefix+"client-cert-auth")
	}
	return args
}

// addUser adds root and a user who may write all keys, and turns authentication on.
func (c *cluster) addUser(ctx context.Context) error {
	for _, name := range []string{"root", userName} {
		_, user := c.control.UserAddWithOptions(ctx, name, "", &clientv3.UserAddOptions{NoPassword: true})
		_, role := c.control.RoleAdd(ctx, name)
		_, grant := c.control.UserGrantRole(ctx, name, name)
		if err := errors.Join(user, role, grant); err != nil {
			return err
		}
	}
	readWrite := clientv3.PermissionType(clientv3.PermReadWrite)
	if _, err := c.control.RoleGrantPermission(ctx, userName, "\x00", "\x00", readWrite); err != nil {
		return err
	}
	_, err := c.control.AuthEnable(ctx)
	return err
}

func (c *installed) Job(lock string, command ...string) []string {
	return append([]string{c.etcdctl, "lock", lock}, command...)
}

func (c *installed) Environment() []string {
	endpoints := "ETCDCTL_ENDPOINTS=" + strings.Join(c.endpoints(), ",")
	if c.tls == nil {
		return []string{endpoints}
	}
	user := certificateFile(c.dir, userName)
	return []string{
		endpoints, "ETCDCTL_CACERT=" + certificateFile(c.dir, caName), "ETCDCTL_CERT=" + user, "ETCDCTL_KEY=" + user,
	}
}

func (c *installed) CommitIndex(ctx context.Context, node int) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, probeTime)
	defer cancel()
	status, err := c.control.Status(ctx, c.clientURL(node))
	if err != nil {
		return 0, err
	}
	return status.RaftIndex, nil
}

func (c *installed) FsyncDelay() time.Duration { return c.fsync }
