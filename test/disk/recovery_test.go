//go:build linux

package disk

import (
	"net/http"
	"os"
	"testing"

	"lockd/api"
	"lockd/test/real"
)

// killAndErase kills the node and removes its files.
func killAndErase(t *testing.T, n *real.Node) {
	t.Helper()
	n.Kill()
	if err := os.RemoveAll(n.Dir); err != nil {
		t.Fatal(err)
	}
}

func TestALostNodeComesBackWithAnEmptyDirectory(t *testing.T) {
	x := newTrial(t, "--snapshot-entries=30", "--trailing-logs=10", "--snapshot-interval=100ms")
	x.StartAll()
	x.holdMany(60, x.Nodes...)
	lost := x.Leader()
	killAndErase(t, lost)
	others := x.others(lost)
	x.serves(others...)
	x.AwaitEqualTables(agreeTime, others...)
	lost.Start()
	x.Replace(lost)
	x.AwaitReady(x.Nodes...)
	x.nothingLost(lost)
	x.AwaitEqualTables(agreeTime, x.Nodes...)
}

// The procedure is in docs/OPERATIONS.md.
func TestALostMajorityIsRestoredFromTheSurvivor(t *testing.T) {
	x := newTrial(t, "--snapshot-entries=30", "--trailing-logs=10", "--snapshot-interval=100ms")
	x.StartAll()
	x.holdMany(60, x.Nodes...)
	x.AwaitEqualTables(agreeTime, x.Nodes...)
	survivor := x.Nodes[2]
	for _, n := range x.others(survivor) {
		killAndErase(t, n)
	}
	if err := x.hold(survivor); err == nil {
		t.Error("a minority grants")
	}
	survivor.Stop()
	survivor.Command, survivor.Args = "recover", []string{"--apply"}
	x.StartAll()
	if err := x.call(survivor, http.MethodPost, "/v1/thaw", api.Thaw{Now: true}, new(api.Done)); err != nil {
		t.Fatal(err)
	}
	x.nothingLost(x.Nodes[0])
	x.serves(x.Nodes...)
	x.AwaitEqualTables(agreeTime, x.Nodes...)
}
