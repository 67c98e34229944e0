package clients

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"lockd/client"
	"lockd/test/real"
)

// nodeProject is where install.sh has put testdata/typescript, with Jest, esbuild and the package.
const nodeProject = "testdata/typescript"

// nodeTrial returns a trial whose drivers run a case of cases.mjs, with 256 files.
func nodeTrial(t *testing.T, name string) *trial {
	needDrivers(t)
	t.Parallel()
	x := newTrial(t, []string{"node", nodeProject + "/cases.mjs", name}, false)
	x.limitFiles(256)
	return x
}

// shell runs a script in a folder, and returns its output.
func (x *trial) shell(folder, script string, args ...string) string {
	x.Helper()
	cmd := exec.CommandContext(x.Context(), "bash", append([]string{"-ec", script, "-"}, args...)...)
	cmd.Dir, cmd.Env = folder, append(os.Environ(), x.env...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		x.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}

func TestNodeToolsCanUseThePackage(t *testing.T) {
	tsc := filepath.Join(drivers, "typescript/node_modules/.bin/tsc")
	for name, tool := range map[string]struct{ script, want string }{
		"Jest": {`node_modules/.bin/jest --detectOpenHandles --testMatch '**/*.test.cjs'`, "3 passed, 3 total"},
		"tsc":  {`"$1" --noEmit types.ts; "$1" --module commonjs commonjs.ts; node commonjs.js`, "1 compiled\n"},
		"esbuild": {`node_modules/.bin/esbuild bundled.mts --bundle --platform=node --format=esm --target=node26 \
			--supported:using=false | node --input-type=module`, "inside true\nlost true\nadvice true\nadvice true\n"},
	} {
		t.Run(name, func(t *testing.T) {
			x := nodeTrial(t, "")
			out := x.shell(filepath.Join(drivers, nodeProject), tool.script, tsc)
			if !strings.Contains(out, tool.want) || strings.Contains(out, "open handle") {
				t.Errorf("want %q, and no open handle:\n%s", tool.want, out)
			}
			x.awaitNoSessions()
		})
	}
}

func TestNodeInstallsThePackageFromAFreshFolder(t *testing.T) {
	x := nodeTrial(t, "")
	out := x.shell(t.TempDir(), `mkdir lockd app
		tar -C "$1" -c --exclude node_modules --exclude dist clients/typescript | tar -C lockd -x
		cd app; echo {} >package.json
		NODE_ENV=production sh -ec "$(grep -m1 '^npm ' "$1/docs/clients/typescript.md")"
		node -e 'new (require("lockd").Client)().lock("a").then((lock) => console.log("token", lock.token))'`,
		real.Root())
	if !strings.HasSuffix(out, "token 1\n") {
		t.Error(out)
	}
}

func TestNodeCasesWithoutFaults(t *testing.T) {
	for _, name := range []string{
		"bothForms", "cleanUpByHand", "missingAwait", "plainUsing", "inspection", "extraKeys", "manyHolders",
		"sharedWithLimit1", "closeBesideBlocks", "closeInsideABlock", "closeBesideNestedBlocks",
	} {
		t.Run(name, func(t *testing.T) {
			x := nodeTrial(t, name)
			x.useProxy(withoutStream) // so that only the process itself can tell of a loss
			d := x.start(job{})
			d.want("ok")
			d.want("exit")
			x.awaitNoSessions()
		})
	}
}

func TestNodeKeepsEqualRunsOfTwoClustersApart(t *testing.T) {
	x := nodeTrial(t, "twoClusters")
	other := real.New(t, binaries, 1)
	other.StartAll()
	x.env = append(x.env, "OTHER="+other.URLs())
	x.start(job{}).want("ok")
}

func TestNodeOpensAStreamThroughAProxy(t *testing.T) {
	x := nodeTrial(t, "streamThroughAProxy")
	x.command = x.withHosts(x.command, "127.0.0.1")
	closedPort := real.Ports(t, 1)
	x.env = append(x.env, fmt.Sprint("LOCKD_ADDR=http://locks:", closedPort), "NODE_URL="+x.Leader().URL,
		"NO_PROXY=", "no_proxy=")
	x.start(job{}).want("ok")
}

func TestNodeOpensAStreamThroughATunnel(t *testing.T) {
	needDrivers(t)
	t.Parallel()
	x := newTrial(t, []string{"node", nodeProject + "/cases.mjs", "reportedBreak"}, true)
	x.command = x.withHosts(x.command, "127.0.0.9") // which refuses connections
	x.env = append(x.env, "LOCKD_ADDR="+strings.ReplaceAll(x.URLs(), "127.0.0.1", "locks"),
		"LOCKD_CREDENTIALS="+real.Credentials(), "HTTPS_PROXY="+x.startProxy(), "NO_PROXY=", "no_proxy=")
	d := x.start(job{})
	d.want("ready")
	x.breakLock()
	d.tell("go").want("ok")
}

// The crowd keeps two cores busy, so this test is not parallel.
func TestNodeServesMoreWaitingRequestsThanItHasFiles(t *testing.T) {
	needDrivers(t)
	for name, hasStream := range map[string]bool{"over a stream": true, "without a stream": false} {
		t.Run(name, func(t *testing.T) {
			x := newTrial(t, []string{"node", nodeProject + "/cases.mjs", "crowd"}, false)
			x.limitFiles(256)
			if !hasStream {
				x.useProxy(withoutStream)
			}
			d := x.start(job{})
			d.want("ready")
			x.Await(3*patience, "all requests wait", func() bool {
				waiting := 0
				for _, ref := range []string{"prod/0", "prod/1"} {
					if state, err := x.admin.LockGet(x.Context(), ref, client.Most(1)); err == nil {
						waiting += state.WaiterCount
					}
				}
				return waiting == 1100
			})
			d.tell("go").want("ok")
			x.awaitNoSessions()
		})
	}
}

func TestNodeKeepsALockWithoutFilesOrDNS(t *testing.T) {
	x := nodeTrial(t, "starved")
	fifo := filepath.Join(t.TempDir(), "fifo")
	x.must(syscall.Mkfifo(fifo, 0o600))
	x.env = append(x.env, "FIFO="+fifo, "UV_THREADPOOL_SIZE=1",
		"LOCKD_ADDR="+strings.ReplaceAll(x.URLs(), "127.0.0.1", "localhost"))
	d := x.start(job{})
	d.want("ready")
	x.Leader().Kill()
	d.tell("go").want("ok")
}

func TestNodeDoesNotWaitAgainAfterAFailover(t *testing.T) {
	x := nodeTrial(t, "waitAcrossFailover")
	d := x.start(job{})
	d.want("ready")
	x.Leader().Kill()
	d.tell("go").want("ok")
}

func TestNodeHasNoFilesOpenAfterClose(t *testing.T) {
	d := nodeTrial(t, "closeLeavesNoFiles").start(job{})
	d.want("ready")
	d.want("ok")
}

func TestProcessExitLeavesLocksToExpire(t *testing.T) {
	x := nodeTrial(t, "exit")
	d := x.start(job{})
	d.want("ok")
	d.want("exit")
	x.await(1, 0)
}
