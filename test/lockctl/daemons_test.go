package lockctl

import (
	"fmt"
	"slices"
	"testing"

	"lockd/test/badnode"
	"lockd/test/real"
)

// adbSetUp keeps adb from looking for devices.
const adbSetUp = `
export ADB_MDNS=0 ADB_EMU=0 ADB_USB=0 TMPDIR=$PWD
trap 'adb kill-server' EXIT
printf 'Name,OS\npixel,android\n' >lab.csv; lockctl resource apply lab.csv --below lab >/dev/null
printf '#!/bin/sh\nadb devices >/dev/null\n' >test.sh; chmod +x test.sh
`

// cancelTheFirstUserOfADB prints nothing if the server outlives the job.
const cancelTheFirstUserOfADB = `
adb kill-server; await '! (: </dev/tcp/127.0.0.1/$ANDROID_ADB_SERVER_PORT)'
echo 'touch started; exec sleep 90' >>test.sh
bash job.sh >log 2>&1 &
await 'test -e started'; kill $(pgrep -P $!); wait
adb start-server`

// cancelOneOfTwoJobs runs job.sh under two locks, and cancels the job that connected first.
const cancelOneOfTwoJobs = `
sed s,prod/shop,prod/blog, job.sh >other.sh
slowly bash job.sh; first=$!
slowly bash -e other.sh; second=$!
kill $(pgrep -P $first); wait $first
touch $web1/finish
wait $second || { echo the other job failed; cat log; }`

func testDaemons(t *testing.T, page string) {
	t.Run("adb", func(t *testing.T) {
		needProgram(t, "adb")
		setUp := shellSteps(fmt.Sprint("export ANDROID_ADB_SERVER_PORT=", real.Ports(t, 1), adbSetUp))
		recipe := readSection(t, page, "adb")
		runSteps(t, real.Start(t, binaries, 1),
			slices.Concat(setUp, recipe, saveAsJob(recipe[0]), shellSteps(cancelTheFirstUserOfADB)))
	})
	t.Run("ssh", func(t *testing.T) {
		recipe := readSection(t, page, "ssh")
		runSteps(t, real.Start(t, binaries, 1), slices.Concat(startWeb1(t), recipe, shellSteps("share_connections"),
			saveAsJob(recipe[0]), shellSteps(cancelOneOfTwoJobs)))
	})
}

func testAnsible(t *testing.T, page string) {
	needProgram(t, "ansible-playbook")
	playbook := shellSteps(`echo '[{hosts: all, gather_facts: false, tasks: [command: deploy.sh]}]' >site.yml`)
	t.Run("page", func(t *testing.T) {
		runSteps(t, real.Start(t, binaries, 1), slices.Concat(shellSteps(recipeSetUp), startWeb1(t), playbook,
			readSteps(t, page), shellSteps(`grep -qx '[0-9][0-9]*' ran || echo no token`)))
	})
	t.Run("redirect", func(t *testing.T) {
		c := real.Start(t, binaries, 1)
		steps := slices.Concat(shellSteps(recipeSetUp), readSection(t, page, "Without lockctl")[:1])
		for _, front := range []string{badnode.Redirects(t, c.URLs()), badnode.FollowsRedirect(t, c.URLs())} {
			steps = append(steps, shellCheck("ansible-playbook -i localhost, -c local -e lockd="+front+
				" http.yml </dev/null 2>&1 | grep -o 'TASK .[a-z]*\\|failed=.'; test ! -e ran", "TASK [uri\nfailed=1\n")...)
		}
		runSteps(t, c, steps)
	})
	t.Run("cancel", func(t *testing.T) {
		job := saveAsJob(readSection(t, page, "A whole playbook")[0])
		runSteps(t, real.Start(t, binaries, 1), slices.Concat(startWeb1(t), playbook, job, shellSteps(cancelOneOfTwoJobs)))
	})
}
