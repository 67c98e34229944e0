package lockctl

import (
	"fmt"
	"path/filepath"
	"testing"

	"lockd/test/real"
	"lockd/test/testenv"
)

// remoteDeploy is deploy.sh on web1. It writes its argument to the file version. If it finds the file
// slow, it first replaces that with the file pid, and waits for the file finish or the end of the test.
const remoteDeploy = `#!/bin/sh
cd "$(dirname "$0")" || exit
if rm slow 2>/dev/null; then
	echo $$ >pid
	while test -e "$0" && ! test -e finish; do sleep 0.1; done
fi
echo "$1" >version
`

// web1SetUp keeps Ansible out of the real home directory. "slowly CMD" starts CMD in the background,
// and returns when its deploy.sh waits.
const web1SetUp = `
export LC_ALL=C.UTF-8 ANSIBLE_REMOTE_TMP=$web1/tmp ANSIBLE_PYTHON_INTERPRETER=/usr/bin/python3 ANSIBLE_TIMEOUT=90
export ANSIBLE_HOME=$web1/ansible
slowly() { rm -f $web1/pid $web1/finish; touch $web1/slow; "$@" >>log 2>&1 & await 'test -s $web1/pid'; }
share_connections() { printf 'ControlMaster auto\nControlPersist 90\nControlPath %s/socket\n' $web1 >>$ssh_config; }
`

// startWeb1 starts the ssh host of the recipes, and returns the steps that let a page reach it. The
// directory $web1 is its $HOME, and contains deploy.sh.
func startWeb1(t *testing.T) []step {
	dir := real.PublicDir(t)
	if err := testenv.WriteProgram(filepath.Join(dir, "deploy.sh"), remoteDeploy); err != nil {
		t.Fatal(err)
	}
	sshd := real.StartSSHD(t, "HOME="+dir, fmt.Sprintf("PATH=%s:%s:/usr/bin:/bin", dir, binaries))
	return shellSteps(fmt.Sprintf("web1=%s ssh_config=%s PATH=%s:$PATH%s", dir, sshd.Config, sshd.Bin, web1SetUp))
}
