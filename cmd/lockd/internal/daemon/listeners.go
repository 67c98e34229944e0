package daemon

import (
	"context"
	"errors"
	"math"
	"net"
	"runtime/debug"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"

	"lockd/cmd/lockd/internal/config"
	"lockd/internal/unixsocket"
	"lockd/transport/httpapi"
)

const (
	// clientGone is the time after which a client counts as gone whose machine answers no packet.
	// Rule 12 promises that no copy of a command arrives after 30 s, and the kernel's timers fire late.
	// It must stay above 27 s, because TCP repeats a lost response after about 13 and 26 s.
	clientGone = 28 * time.Second
	// A silent client gets keepaliveProbes probes before that, one in each keepaliveInterval.
	keepaliveProbes   = 3
	keepaliveInterval = 5 * time.Second
	// reservedFiles is how many file descriptors clients leave to the node: half of them for
	// the peer port, and half for its log and snapshots.
	reservedFiles = 512
	// clientMemoryShare is the part of the process's memory for large requests and messages of clients.
	clientMemoryShare = 4
	// memoryPerConnection is how much memory the process needs for each connection that it allows. An ordinary
	// connection with TLS takes 25 KiB, and a stream about twice as much.
	memoryPerConnection = 60 << 10
	mostConnections     = 1 << 15
)

// listenClients opens the port for clients. Connections inherit its options.
func listenClients(address string) (net.Listener, error) {
	options := net.ListenConfig{
		KeepAliveConfig: net.KeepAliveConfig{
			Enable: true, Idle: clientGone - keepaliveProbes*keepaliveInterval,
			Interval: keepaliveInterval, Count: keepaliveProbes,
		},
		Control: limitUnacknowledged,
	}
	return options.Listen(context.Background(), "tcp", address)
}

// listenLocal makes the Unix socket and returns its path. Without --socket, the node also runs if
// it can have no socket: listenLocal then returns nil. The data directory must exist.
func listenLocal(c *config.Config, logger hclog.Logger) (net.Listener, string, error) {
	var failed error
	for _, path := range c.SocketPaths() {
		l, err := unixsocket.Listen(path, logger)
		if err == nil {
			return l, path, nil
		}
		failed = errors.Join(failed, err)
	}
	if c.Socket != "" {
		return nil, "", failed
	}
	logger.Warn("no Unix socket for administrators: name one with --socket", "error", failed)
	return nil, "", nil
}

// maxConnections returns the connectionLimit of this process.
func maxConnections() (all, large int, err error) {
	// Package os has raised the soft limit to the hard one.
	var files syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files); err != nil {
		return 0, 0, err
	}
	all, large = connectionLimit(uint64(files.Cur), debug.SetMemoryLimit(-1))
	return all, large, nil
}

// connectionLimit returns how many connections clients may have if the process may open that many
// files and use that many bytes of memory. large is httpapi.Config.LargeConnections.
func connectionLimit(files uint64, memory int64) (all, large int) {
	most := int64(min(files, math.MaxInt32))
	byFiles := max(most-reservedFiles, most/2)
	all = int(max(1, min(mostConnections, byFiles, memory/memoryPerConnection)))
	large = int(max(1, min(httpapi.MaxConnections, byFiles, memory/clientMemoryShare/httpapi.ConnectionBytes)))
	return all, large
}
