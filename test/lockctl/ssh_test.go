package lockctl

import (
	"slices"
	"testing"

	"lockd/test/real"
)

// "fences" prints what web1 has recorded, and forgets it.
const sshHelpers = `
fences() { cat $web1/.local/state/lockd/fence/*.json | sort; rm -r $web1/.local; }
export -f fences; export web1`

var sshChecks = map[string][]step{
	"streams and arguments": shellCheck(`
		echo in | lockctl run fails -- lockctl ssh -qo LogLevel=ERROR web1 -T 'cat; echo err >&2; exit 7' 2>err
		echo $?; cat err
		lockctl run a -- lockctl --timeout 9s ssh -- web1 echo -- --help -o -f
		lockctl run a -- lockctl ssh --dir $web1/own web1 true; ls $web1/own | grep -c json`,
		"in\n7\nerr\n-- --help -o -f\n1"),

	"a connection of its own": shellCheck(`
		share_connections; ssh web1 printenv SSH_CONNECTION >shared
		lockctl run a -- lockctl ssh -S $web1/socket web1 printenv SSH_CONNECTION | sort -u - shared | wc -l`, "2"),

	"several and nested locks": shellCheck(`
		lockctl run --limit 2 a -- lockctl run b c -- lockctl run --shared d -- lockctl ssh web1 true; fences
		lockctl run --tree e -- lockctl run --inside e/f -- lockctl ssh web1 true; fences
		slowly lockctl run g h -- lockctl ssh web1 'true && deploy.sh 1'
		ssh web1 lockctl fence g 99 -- test ! -e /proc/$(cat $web1/pid) 2>log && wait $!; echo $?`,
		`{"name":"a","token":0,"slots":{"0":1}}
{"name":"b","token":2}
{"name":"c","token":3}
{"name":"e","token":5}
{"name":"e/f","token":5}
79`),

	"a clean-up that prints": shellCheck(`
		line='trap "seq 99999; seq 99999 >&2 && touch ~/cleaned" TERM; deploy.sh 1; true'
		slowly lockctl run a b -- lockctl ssh --kill-after 1m web1 "$line"; kill $!; wait
		await '! test -e /proc/$(cat $web1/pid)'
		lockctl run a -- lockctl ssh web1 'test -e ~/cleaned' 2>next; echo $?; grep -c 'ssh exited' next`, "0\n1"),

	"one warning of a daemon": shellCheck(`
		lockctl run a b -- lockctl ssh web1 'setsid sleep 60 >/dev/null 2>&1 & echo $!' >pid && kill $(cat pid)`,
		"lockctl: warning: the command left … service manager …"),

	"refusals": shellCheck(`
		refused() { why=$1; shift; "$@" 2>log; echo $? $(grep -c -e "$why" log); }
		refused 'not under a lock' lockctl ssh web1 echo ran
		refused --shared lockctl run --shared a -- lockctl ssh web1 echo ran
		refused dash lockctl run /--help -- lockctl ssh web1 echo ran
		refused '-f is not' lockctl run a -- lockctl ssh -nf web1 echo ran
		refused 'not supported' lockctl run a -- lockctl ssh web1 -o 'ForkAfterAuthentication yes' echo ran
		refused 'own flags first' lockctl run a -- lockctl ssh web1 --dir x echo ran
		refused 'and a command' lockctl run a -- lockctl ssh web1 ''
		LOCKD_FENCE_DIR=x refused --dir lockctl run a -- lockctl ssh web1 echo ran`,
		"64 1\n64 1\n64 1\n64 1\n64 1\n64 1\n64 1\n64 1"),
}

func TestLockctlSSH(t *testing.T) {
	for name, check := range sshChecks {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runSteps(t, real.Start(t, binaries, 1), slices.Concat(startWeb1(t), shellSteps(sshHelpers), check))
		})
	}
}

func TestLockctlSSHRunsNothingWithoutLockctlOnTheTarget(t *testing.T) {
	sshd := real.StartSSHD(t, "PATH="+t.TempDir())
	runSteps(t, real.Start(t, binaries, 1), shellCheck(`PATH=`+sshd.Bin+`:$PATH
		lockctl run a -- lockctl ssh web1 'echo one; echo two' 2>log; echo $?; grep -c 'not installed' log`, "127\n1"))
}

// A test cannot change its account's shell, so a stand-in for ssh passes the line to each shell as sshd does.
func TestLockctlSSHQuotesForEveryShell(t *testing.T) {
	cluster := real.Start(t, binaries, 1)
	for _, shell := range []string{"sh", "bash", "zsh", "fish", "tcsh"} {
		t.Run(shell, func(t *testing.T) {
			needProgram(t, shell)
			runSteps(t, cluster, shellCheck(`
				printf '#!/bin/sh\nshift $(($# - 1)); exec $SHELL -c "$1"\n' >ssh; chmod +x ssh
				export PATH=$PWD:$PATH SHELL=`+shell+`
				lockctl run --literal '=a\\ "b" $(c) !d;'"'e\\" -- lockctl ssh web1 "cd / && printenv 'LOCKD_REF'" 2>log`,
				`=a\\ "b" $(c) !d;'e\`))
			// Each line of a script is fenced, and no fence shows it in its arguments.
			runSteps(t, cluster, shellCheck(`
				printf '#!/bin/sh\nshift $(($# - 1)); exec $SHELL -c "$1"\n' >ssh; chmod +x ssh
				export PATH=$PWD:$PATH SHELL=`+shell+`
				printf '#!/bin/sh\npgrep -c -f "^lockctl fence.*"unicorn-$SHELL\n' >look; chmod +x look
				lockctl run lines -- lockctl ssh web1 "echo unicorn-$SHELL 'a\\nb%s' >/dev/null
				env printenv LOCKD_REF LOCKD_SSH_LINE
				look
				true" 2>log; wc -c <log`, "lines\n0\n0"))
		})
	}
}
