package lockctl

import (
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"lockd/test/real"
)

// fencedTarget is a section of fencing.md.
type fencedTarget struct {
	heading string
	start   func(*testing.T) []step
	// terms is shell code that tells the checks how to use the section's files. Under the lock $ref,
	// "$write N" stores N, or prints $refusal. The function "stored" prints what was stored last.
	terms string
	// checks follow those that all targets share.
	checks []step
}

var fencedTargets = []fencedTarget{
	{"ssh", startRsync, sshTerms, slices.Concat(cancelledOverSSH, replacedOverSSH, quotedOverSSH, slotsOverSSH)},
	{"Ansible", startAnsible, ansibleTerms, cancelledPlaybook},
	{"A file", func(*testing.T) []step { return nil }, fileTerms, nil},
	{"PostgreSQL", startPostgreSQL, sqlTerms, slices.Concat(repeatedTokens, pausedInATransaction, cancelledStatements)},
	{"MariaDB", startMariaDB, sqlTerms,
		slices.Concat(repeatedTokens, pausedInATransaction, namesThatDifferInCase, schemaChange)},
	{"SQLite", startSQLite, sqlTerms, slices.Concat(repeatedTokens, withoutBail)},
}

// pausedHolder pauses a job with its lockctl until the lease has expired and the next holder has written.
// The job wakes first, so that only the fence can stop it. /v1/check has approved its token.
var pausedHolder = shellCheck(`
	cat >late.sh <<-'EOF'
		curl -s --json "{\"ref\":\"$LOCKD_REF\",\"token\":$LOCKD_FENCE}" $LOCKD_ADDR/v1/check >checked
		echo $$ >job; read line <resume
		"$@" >late.log 2>&1; echo $? >late.status
	EOF
	pause() { kill -STOP $1; echo $1; for child in $(pgrep -P $1); do pause $child; done; }
	mkfifo resume
	lockctl run --ttl 15s $ref -- sh late.sh $write 50 >log 2>&1 &
	await 'test -s job'; paused=$(pause $!)
	lockctl run $ref -- $write 51 >next.log 2>&1 || cat next.log
	kill -CONT $(cat job); echo >resume; await 'test -s late.status'
	kill -CONT $paused 2>/dev/null; wait
	grep -q true checked || cat checked
	grep -q "$refusal" late.log || cat late.log
	grep -qx 0 late.status && echo the late write succeeded
	stored`, "51")

// afterARestore writes with a token of the restored cluster, and then with one of the old cluster.
var afterARestore = shellCheck(`
	lockctl run --addr $restored $ref -- sh -c 'echo ${#LOCKD_FENCE} digits; "$@" >log' - $write 60
	lockctl run $ref -- $write 61 >log 2>&1; grep -q "$refusal" log || cat log
	stored`, "16 digits\n60")

func testFencing(t *testing.T, page string) {
	needProgram(t, "curl")
	restored := shellSteps("restored=" + startRestoredCluster(t).URLs())
	untested := len(readSteps(t, page))
	for _, target := range fencedTargets {
		recipe := readSection(t, page, target.heading)
		untested -= len(recipe)
		t.Run(target.heading, func(t *testing.T) {
			t.Parallel()
			runSteps(t, real.Start(t, binaries, 1), slices.Concat(target.start(t), restored, shellSteps(target.terms),
				recipe, shellCheck("stored", "42"), pausedHolder, afterARestore, target.checks))
		})
	}
	for heading, test := range fenceTopics {
		recipe := readSection(t, page, heading)
		untested -= len(recipe)
		t.Run(heading, func(t *testing.T) {
			runSteps(t, real.Start(t, binaries, 1), slices.Concat(startWeb1(t), test(t, recipe)))
		})
	}
	migration := readSection(t, page, "A migration")
	untested -= len(migration)
	t.Run("A migration", func(t *testing.T) {
		t.Parallel()
		runSteps(t, real.Start(t, binaries, 1), slices.Concat(startPostgreSQL(t), shellSteps(sqlTerms),
			readSection(t, page, "PostgreSQL"), migration, shellCheck("stored", "43"), cancelledMigrations))
	})
	if untested != 0 {
		t.Errorf("%d blocks of the page are in no tested section", untested)
	}
}

func startRestoredCluster(t *testing.T) *real.Cluster {
	lockctl := func(c *real.Cluster, args ...string) {
		if out, err := exec.Command(binaries.Lockctl(), append(args, "--addr", c.URLs())...).CombinedOutput(); err != nil {
			t.Fatalf("lockctl %v: %v\n%s", args, err, out)
		}
	}
	backup := filepath.Join(t.TempDir(), "backup")
	lockctl(real.Start(t, binaries, 1), "snapshot", "save", backup)
	c := real.New(t, binaries, 1)
	c.Nodes[0].Command = "init"
	c.Nodes[0].Args = []string{"--from", backup, "--trust-clock"}
	c.StartAll()
	lockctl(c, "thaw", "--now")
	return c
}
