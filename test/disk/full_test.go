//go:build linux

package disk

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"lockd/gate"
	"lockd/test/real"
)

// A full disk goes unnoticed until an append fills the preallocated file of the log.
func TestNodesStartAgainAfterTheirLogsMetAFullDisk(t *testing.T) {
	needs(t, "mount")
	sizes := []int{1}
	if real.Long() {
		sizes = append(sizes, 3)
	}
	for _, size := range sizes {
		t.Run(fmt.Sprint("cluster of ", size), func(t *testing.T) {
			// The files of the log are as small as they can be, and no snapshot comes first.
			cluster := real.New(t, binaries, size, "--snapshot-bytes=4194304", "--snapshot-interval=1h")
			x := &trial{t: t, Cluster: cluster, granted: make(map[string]grant)}
			x.reason = strings.Repeat("r", gate.MaxReasonBytes)
			for _, n := range x.Nodes {
				n.Dir = filepath.Join(smallDisk(t, 24), "files")
			}
			x.StartAll()
			x.holdMany(20, x.Nodes...)
			var ballasts []string
			for _, n := range x.Nodes {
				ballasts = append(ballasts, fill(t, filepath.Dir(n.Dir)))
			}
			first := x.holdUntilANodeExits()
			if size == 1 {
				x.said(first, ".wal: no space left on device", remedy)
			} else { // a member may fail to write meetings.json first
				x.said(first, "no space left on device", "start the node again")
			}

			// Supervisors start the nodes again before anybody has made room.
			x.killAll()
			for _, n := range x.Nodes {
				x.clearLog(n)
				n.Launch()
			}
			x.said(x.holdUntilANodeExits(), "no space left on device", "start the node again")

			x.killAll()
			for _, ballast := range ballasts {
				remove(t, ballast)
			}
			x.StartAll()
			x.holdMany(20, x.Nodes...)
			x.nothingLost(first)
			x.AwaitEqualTables(agreeTime, x.Nodes...)
		})
	}
}

func (x *trial) holdUntilANodeExits() *real.Node {
	x.t.Helper()
	for began := time.Now(); time.Since(began) < endTime; {
		if i := slices.IndexFunc(x.Nodes, func(n *real.Node) bool { return !n.Running() }); i >= 0 {
			return x.Nodes[i]
		}
		_ = x.hold(x.Nodes[0]) // it fails while a node starts or exits
	}
	x.t.Fatalf("all nodes go on for %v", endTime)
	return nil
}

func (x *trial) killAll() {
	for _, n := range x.Nodes {
		if n.Running() {
			n.Kill()
		}
	}
}
