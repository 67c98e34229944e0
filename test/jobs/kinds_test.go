package jobs

import (
	"os"
	"syscall"
)

// A shape is a way to start workers.
type shape struct {
	name string
	// line follows "lockctl run REF". $WORK starts a worker, and $INNER is a name that no other job wants.
	line    string
	workers int
	// isRemote says that the workers run behind a fence. They conflict only with those that do so, too.
	isRemote bool
}

const (
	nested = `lockctl run --ttl 10s -k 4s $INNER`
	fenced = `lockctl fence -k $FENCE_KILL_AFTER "$LOCKD_REF" "$LOCKD_FENCE" -- $WORK`
)

var shapes = []shape{
	{"program", `-- $WORK`, 1, false},
	{"shell", `-- sh -c '$WORK; true'`, 1, false},
	{"shells", `-- sh -c 'bash -c "$WORK; true"; true'`, 1, false},
	{"mixed", `--kill-mode mixed -- sh -c '$WORK; true'`, 1, false},
	{"pipeline", `-- bash -c '$WORK | $WORK'`, 2, false},
	{"trap", `-- bash -c 'trap "exit 1" INT HUP; $WORK & $WORK & wait'`, 2, false},
	{"trap-0", `-- bash -c 'trap "exit 0" INT HUP TERM; $WORK & wait'`, 1, false},
	{"session", `-- sh -c 'setsid $WORK & $WORK; wait'`, 2, false},
	{"background", `-- sh -c '$WORK & $WORK &'`, 2, false},
	{"waited-session", `-- sh -c 'setsid sh -c "$WORK &"; true'`, 1, false},
	{"set-e", `--wait-all -- sh -ec '$WORK & false'`, 1, false},
	{"daemon", `--wait-all -- setsid -f $WORK`, 1, false},
	{"nested", `-- ` + nested + ` -- sh -c '$WORK; true'`, 1, false},
	{"nested-twice", `-- sh -c '` + nested + ` -- ` + nested + `/2 -- sh -c "setsid $WORK & $WORK; wait"; true'`, 2,
		false},
	{"ssh", `-- sh -c 'exec ssh web1 ` + fenced + `'`, 1, true},
	{"ssh-terminal", `-- sh -c 'exec ssh -tt web1 ` + fenced + `'`, 1, true},
	{"ssh-shared", `-- sh -c 'exec ssh -S $MASTER web1 ` + fenced + `'`, 1, true},
	{"lockctl-ssh", `-- lockctl ssh --kill-after $FENCE_KILL_AFTER web1 "cd / && $WORK; true"`, 1, true},
	{"lockctl-ssh-nested", `-- ` + nested + ` -- lockctl ssh --kill-after $FENCE_KILL_AFTER web1 $WORK`, 1, true},
	// The script dies of SIGPIPE as soon as its caller has gone.
	{"lockctl-ssh-printing", `-- lockctl ssh --kill-after $FENCE_KILL_AFTER web1 ` +
		`"set -e; $WORK & while kill -0 \$!; do /bin/echo -n .; sleep 0.01; done"`, 1, true},
	// As behind a dead link, only the next token tells this job that its caller has gone.
	{"ssh-unaware", `-- sh -c 'exec ssh web1 ` + fenced + ` ">/dev/null 2>&1; true"'`, 1, true},
}

// A fault is what happens to a job while its workers run.
type fault struct {
	name string
	hit  func(*job)
	// expires says that lockctl cannot release its lock. All other jobs have a TTL that outlasts the scene.
	expires bool
	// isGentle says that the workers must be allowed to finish their clean-up.
	isGentle   bool
	isStubborn bool
}

var faults = []fault{
	{name: "none", hit: func(j *job) { j.scene.check(os.WriteFile(j.scene.journal+".finish", nil, 0o644)) },
		isGentle: true},
	{name: "TERM", hit: toLockctl(syscall.SIGTERM), isGentle: true},
	{name: "TERM-group", hit: toGroup(syscall.SIGTERM), isGentle: true},
	{name: "INT-group", hit: toGroup(syscall.SIGINT), isGentle: true},
	{name: "HUP-group", hit: toGroup(syscall.SIGHUP), isGentle: true},
	{name: "KILL-supervisor", hit: (*job).killSupervisor},
	{name: "KILL", hit: toLockctl(syscall.SIGKILL)},
	{name: "KILL-group", hit: toGroup(syscall.SIGKILL)},
	{name: "STOP", hit: toLockctl(syscall.SIGSTOP), expires: true},
	{name: "STOP-group", hit: toGroup(syscall.SIGSTOP), expires: true},
	{name: "cut-off", hit: (*job).cutOff, expires: true},
	{name: "cut-off-stubborn", hit: (*job).cutOff, expires: true, isStubborn: true},
}

func toLockctl(s syscall.Signal) func(*job) {
	return func(j *job) { _ = j.cmd.Process.Signal(s) } // it may have lost its lock
}

func toGroup(s syscall.Signal) func(*job) {
	return func(j *job) { j.signalGroup(s) }
}
