package e2e

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"lockd/api"
	"lockd/test/real"
)

// refused waits until a copy has ended, without a grant, and checks its last words.
func refused(t *testing.T, c *real.Node, words string) {
	t.Helper()
	real.Await(t, time.Minute, "the copy ends", func() bool {
		caller := http.Client{Timeout: time.Second}
		if answer, err := caller.Post(c.URL+"/v1/keys/acquire", api.ContentJSON, strings.NewReader(`{"key":"k","persistent":true,"run_id":"of the copy"}`)); err == nil {
			if _ = answer.Body.Close(); answer.StatusCode == http.StatusOK {
				t.Error("the copy has granted a lock")
			}
		}
		return !c.Running()
	})
	if c.ExitCode() != 1 || !c.Said(words) {
		t.Errorf("the copy ended with %d and does not say %q", c.ExitCode(), words)
	}
}

func TestACopyOfARunningNodeIsRefused(t *testing.T) {
	for i, name := range []string{"n1", "n2", "n3"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := real.Start(t, binaries, 3)
			copied := c.Nodes[i].Copy("copy")
			copied.Launch()
			refused(t, copied, "this member runs elsewhere")
			c.AwaitReady(c.Nodes...)
			for _, n := range c.Nodes {
				n.Stop()
			}
			c.StartAll() // nobody innocent is refused afterwards
		})
	}
}

// The image of a node is started after the node has restarted many times while another one
// was down.
func TestAnOldImageOfANodeIsRefused(t *testing.T) {
	t.Parallel()
	c := real.Start(t, binaries, 3)
	first, third := c.Nodes[0], c.Nodes[2]
	first.Stop()
	image := first.Copy("image")
	third.Stop()
	for range 20 {
		first.Start()
		c.AwaitReady(first)
		first.Kill()
	}
	third.Start()
	image.Launch()
	refused(t, image, "this data directory is out of date")
	c.StartAll()
}

func TestADirectoryMayMoveToAnotherMachine(t *testing.T) {
	t.Parallel()
	c := real.Start(t, binaries, 3)
	c.Nodes[0].Stop()
	moved := c.Nodes[0].Copy("moved")
	moved.Start()
	c.AwaitReady(moved)
	c.Nodes[0].Launch()
	refused(t, c.Nodes[0], "this member runs elsewhere")
}

// All addresses change at once, and the second node gets the one that the first node had.
func TestAllNodesMayMoveAtOnce(t *testing.T) {
	t.Parallel()
	c := real.Start(t, binaries, 3)
	newCaller(t, c).acquireKey("kept", "run-1")
	old := c.Nodes[0].PeerAddr
	var moved []*real.Node
	for _, n := range c.Nodes {
		n.Stop()
		moved = append(moved, n.Copy(n.Name+"-moved"))
	}
	moved[1].PeerAddr = old
	moved[1].Args = []string{"--peer-advertise=" + old}
	for _, n := range moved {
		n.Args = append(n.Args, "--initial-cluster=", "--peer=n1="+moved[0].PeerAddr)
		n.Launch()
	}
	c.AwaitReady(moved...)
	for _, n := range moved {
		if status, text := post(t, c, n, "/v1/keys/acquire", api.KeyAcquire{Key: "kept", Persistent: true, RunID: "run-2"}); status != http.StatusConflict {
			t.Errorf("%s: %d %s", n.Name, status, text)
		}
	}
}
