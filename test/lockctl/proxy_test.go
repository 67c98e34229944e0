package lockctl

import (
	"bufio"
	"os"
	"os/exec"
	"strings"
	"testing"

	"lockd/test/real"
)

func TestAJobThatLosesItsProxyIsToldOfIt(t *testing.T) {
	t.Parallel()
	// A node serves requests with an absolute URL, so a relay to it is a proxy for every name.
	node := strings.TrimPrefix(real.Start(t, binaries, 1).URLs(), "http://")
	proxy := real.StartProxy(t, node)
	job := exec.CommandContext(t.Context(), binaries.Lockctl(), "run", "--addr", "http://locks:7410", "--ttl", "5s",
		"job", "--", "sh", "-c", "echo begun; exec sleep 60")
	var said strings.Builder
	job.Env, job.Stderr = append(os.Environ(), "HTTP_PROXY=http://"+proxy.Addr(), "NO_PROXY=", "no_proxy="), &said
	out, err := job.StdoutPipe()
	if err != nil || job.Start() != nil {
		t.Fatal(err)
	}
	_, _ = bufio.NewReader(out).ReadString('\n') // the exit code shows whether the job has begun
	proxy.Drop()
	_ = job.Wait()
	want := "proxy " + proxy.Addr() + " in HTTP_PROXY, which may have failed. NO_PROXY=locks avoids it"
	if job.ProcessState.ExitCode() != 79 || !strings.Contains(said.String(), want) {
		t.Errorf("%v: %s", job.ProcessState, &said)
	}
}
