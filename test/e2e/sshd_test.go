package e2e

import (
	"os/exec"
	"testing"

	"lockd/test/real"
)

func TestRemoteCommandsGetTheChosenEnvironment(t *testing.T) {
	sshd := real.StartSSHD(t, "PATH=/chosen:/bin", "WORDS=a b")
	out, err := exec.Command(sshd.Bin+"/ssh", "web1", `echo "$PATH,$WORDS,$HOME"`).CombinedOutput()
	if want := "/chosen:/bin,a b," + sshd.Home + "\n"; err != nil || string(out) != want {
		t.Fatalf("got %q and %v, want %q", out, err, want)
	}
}
