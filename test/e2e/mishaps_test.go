package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"testing"
	"time"

	"lockd/test/real"
)

// mishaps happen to a node that runs. Each script has the node's directory in $DIR and its process in $PID.
// If ends is set, the node must end with that message. Otherwise it must go on, and be able to start again.
var mishaps = []struct{ name, script, ends string }{
	{"the directory is deleted", `rm -r $DIR`, "deleted, moved or replaced"},
	{"the directory is moved", `mv $DIR $DIR.old`, "deleted, moved or replaced"},
	{"a cleaner deletes the log", `rm $DIR/wal/*`, "deleted, moved or replaced"},
	{"rsync replaces a file", `cp $DIR/raft.db $DIR/copy; mv $DIR/copy $DIR/raft.db`, "deleted, moved or replaced"},
	{"a cleaner deletes the snapshots", `fill_log; await_snapshot; rm -r $DIR/snapshots/*; await_snapshot`, ""},
	{"stray files, modes and times", `cd $DIR; touch {.,wal,snapshots}/.DS_Store; mkdir lost+found; chmod 777 . wal wal/* raft.db; touch -d 2099-01-01 wal/* raft.db`, ""},
	{"signals of other programs", `for s in USR1 USR2 WINCH ALRM PIPE XCPU XFSZ; do kill -$s $PID; done`, ""},
}

// mishapFunctions make exactly one snapshot due, so that no script deletes one that is being written.
const mishapFunctions = `
fill_log() { for i in {1..20}; do "$LOCKCTL" key acquire "k$i" --run-id filler --persistent >/dev/null; done; }
await_snapshot() { until ls -d $DIR/snapshots/*[0-9]; do ((SECONDS < 20)); sleep 0.1; done; sleep 0.5; }
`

func TestANodeSurvivesAMishapOrSaysWhyItEnds(t *testing.T) {
	t.Parallel()
	for _, m := range mishaps {
		t.Run(m.name, func(t *testing.T) {
			c := real.Start(t, binaries, 1, "--snapshot-interval=100ms", "--snapshot-entries=20", "--trailing-logs=2")
			n := c.Nodes[0]
			script := exec.Command("bash", "-ec", mishapFunctions+m.script)
			script.Env = append(os.Environ(), "DIR="+n.Dir, fmt.Sprint("PID=", n.PID()), "LOCKCTL="+binaries.Lockctl(), "LOCKD_ADDR="+n.URL)
			if out, err := script.CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
			if m.ends != "" {
				c.Await(20*time.Second, "the node ends and says why", func() bool { return !n.Running() && n.Said(m.ends) })
				return
			}
			c.AwaitReady(n)
			n.Kill()
			c.StartAll()
		})
	}
}
