package clients

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"lockd/test/real"
)

func TestNodeFollowsTheDesign(t *testing.T) {
	needDrivers(t)
	t.Parallel()
	for _, name := range []string{
		"freesLocks", "rotatesTwice", "silentIdleConnections", "silentWhileWaiting", "fragmentsAndPings",
		"closesWithTheRelease", "releaseFindsNoSession", "usesTheTestNode", "readsOnlyUTF8",
		"refusesAWrongAcceptKey", "readsAMessageThatArrivesWithTheHandshake", "answersACloseFrame",
		"secondBlockLeavesABrokenLockToTheFirst",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			x := &trial{T: t, Cluster: real.NewClosed(t, binaries, 1)}
			x.StartAll()
			x.AddUser("ci", "lock a")
			x.env = []string{
				"LOCKD_ADDR=" + x.URLs(), "LOCKD_CREDENTIALS=" + real.Credentials(),
				"PATH=" + string(binaries) + ":" + os.Getenv("PATH"),
				"SCRATCH_FILE=" + filepath.Join(t.TempDir(), "ci.lockd"),
			}
			out := x.shell(filepath.Join(drivers, nodeProject), "timeout 120 node --expose-gc design.mjs "+name)
			if !strings.HasSuffix(out, "ok\n") {
				t.Error(out)
			}
		})
	}
}

func TestNodeLimitsADialAfterACachedLookup(t *testing.T) {
	x := nodeTrial(t, "")
	off := real.StartProxy(t, hostOf(x.Leader()))
	off.LosePackets(true)
	x.env = append(x.env, "OFF_ADDR=http://"+strings.Replace(off.Addr(), "127.0.0.1", "localhost", 1))
	if out := x.shell(filepath.Join(drivers, nodeProject), "timeout 40 node dial.mjs"); out != "ok\n" {
		t.Error(out)
	}
}
