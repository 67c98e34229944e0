package lockctl

import (
	"slices"
	"strings"
	"testing"

	"lockd/test/real"
)

// These checks run the parts of fencing.md that use "lockctl fence".

const (
	fileTerms = `ref=prod/shop write='sh write.sh' refusal='is refused'; stored() { cat version; }`
	web1Terms = `ref=prod/shop; stored() { cat $web1/version; }; deploying() { test -e /proc/$(cat $web1/pid); }; `
	sshTerms  = web1Terms + `write='lockctl ssh web1 deploy.sh' refusal='is refused'`
	// Pipelining saves connections, and hides from the target that the caller has gone.
	ansibleTerms = web1Terms + `write='sh play.sh' refusal='"rc": 79'
		echo 'export ANSIBLE_PIPELINING=1 ANSIBLE_SSH_ARGS=-C; exec ansible-playbook -i web1, -e version=$1 deploy.yml' >play.sh`
)

func startRsync(t *testing.T) []step {
	needProgram(t, "rsync")
	return startWeb1(t)
}

func startAnsible(t *testing.T) []step {
	needProgram(t, "ansible-playbook")
	return startWeb1(t)
}

// cancelledOverSSH first shows that a command without a fence writes last. The shared connection
// outlives the jobs.
var cancelledOverSSH = shellCheck(`
	slowly lockctl run plain -- ssh web1 deploy.sh 70; kill $!; wait
	lockctl run plain -- ssh web1 deploy.sh 71 2>log
	touch $web1/finish; await 'stored | grep 70'
	share_connections; ssh web1 true
	for flags in '' -tt; do
		slowly lockctl run cancelled -- lockctl ssh $flags web1 'cd / && deploy.sh 72; true'; kill $!; wait
		await '! deploying'
		slowly lockctl run cancelled -- \
			sh -c "exec ssh $flags"' web1 lockctl fence cancelled $LOCKD_FENCE -- deploy.sh 73'
		kill $!; wait; await '! deploying'
	done
	stored`, "70")

var replacedOverSSH = shellCheck(`
	slowly ssh web1 lockctl fence replaced 7 -- deploy.sh 80
	for token in 7 6 8; do
		ssh web1 lockctl fence replaced $token -- test -e /proc/$(cat $web1/pid) 2>log; echo $token: $?
	done
	wait $!; echo older: $?`, "7: 0\n6: 79\n8: 1\nolder: 79")

var quotedOverSSH = shellCheck(`
	name='a "b" $HOME'"'s"
	lockctl run --literal "$name" -- lockctl ssh web1 'echo "$LOCKD_REF,"' "${name@Q}" 2>log
	lockctl run early -- ssh web1 lockctl fence early "$LOCKD_FENCE" -- true 2>log; echo $?`,
	`a "b" $HOME's, a "b" $HOME's`+"\n64")

var slotsOverSSH = shellCheck(`
	slowly lockctl run --limit 2 builds -- $write 90
	lockctl run --limit 2 builds -- $write 91; stored
	ssh web1 lockctl fence builds 1000 -- true 2>log; wait $!; echo $?`, "91\n79")

var cancelledPlaybook = shellCheck(`
	slowly lockctl run cancelled -- $write 70; kill $!; wait
	lockctl run cancelled -- $write 71 >log 2>&1
	deploying && echo the cancelled command still runs
	stored`, "71")

// fenceTopics are the sections that describe no target. Each function adds checks to the section's steps.
var fenceTopics = map[string]func(t *testing.T, recipe []step) []step{
	"Several holders":              func(_ *testing.T, recipe []step) []step { return recipe },
	"Several accounts":             checkAccounts,
	"After creating a new cluster": checkReset,
}

func checkAccounts(t *testing.T, recipe []step) []step {
	real.NeedRoot(t, "recipes", "setpriv")
	dir := real.PublicDir(t) + "/fence"
	for i := range recipe {
		recipe[i].Text = strings.NewReplacer("/var/lib/lockd-fence", dir, "deployers", "4000").Replace(recipe[i].Text)
	}
	return slices.Concat(recipe, saveAsJob(recipe[1]), shellCheck(`
		export LOCKD_FENCE_DIR=`+dir+`
		install "$(command -v lockctl)" $web1
		in_group() { setpriv --reuid 4001 --regid 4001 --groups $1 env -C / $web1/lockctl fence prod/shop 9 -- /bin/true 2>log; }
		slowly sh job.sh
		in_group 4001; echo stranger: $?
		in_group 4000; echo member: $?
		wait $!; echo older: $?
		chmod o+w $LOCKD_FENCE_DIR; in_group 4000; echo open to all: $?`,
		"stranger: 125\nmember: 0\nolder: 79\nopen to all: 125"))
}

func checkReset(_ *testing.T, recipe []step) []step {
	const job = `lockctl run prod/shop -- lockctl ssh web1 true 2>log; echo $?`
	oldCluster := shellSteps("ssh web1 lockctl fence prod/shop 500 -- true")
	return slices.Concat(oldCluster, shellCheck(job, "79"), recipe, shellCheck(job, "0"))
}
