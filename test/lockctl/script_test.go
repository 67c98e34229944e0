package lockctl

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"lockd/test/real"
)

func TestScripts(t *testing.T) {
	params := scripts(t)
	params.Dir = filepath.Join("testdata", "script")
	testscript.Run(t, params)
}

// scriptState belongs to one script.
type scriptState struct {
	cluster *real.Cluster
	// ownCluster says that no other script uses the cluster.
	ownCluster bool
	// dir is the working directory.
	dir string
	// processes are those that run in the background, by name.
	processes map[string]*process
}

// condition evaluates the conditions that doc.go describes.
func condition(name string) (bool, error) {
	switch name {
	case "root":
		return os.Geteuid() == 0, nil
	case "installed":
		_, err := os.Stat("/var/lib/lockd")
		return err == nil, nil
	case "namespaces":
		return exec.Command("unshare", "--pid", "--fork", "--mount-proc", "true").Run() == nil, nil
	}
	return false, fmt.Errorf("there is no condition %q", name)
}

type stateKey struct{}

func stateOf(ts *testscript.TestScript) *scriptState { return ts.Value(stateKey{}).(*scriptState) }

// useBuildWithoutProc gives a script a lockctl that supervises as on macOS.
func useBuildWithoutProc(env *testscript.Env) error {
	dir := filepath.Join(env.WorkDir, "bin")
	build := exec.Command("go", "build", "-tags", "noproc", "-o", dir+"/", "./cmd/lockctl")
	build.Dir = real.Root()
	if out, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("go build: %w\n%s", err, out)
	}
	env.Setenv("PATH", dir+string(filepath.ListSeparator)+env.Getenv("PATH"))
	return nil
}

// scripts returns parameters for scripts as doc.go describes them.
func scripts(t *testing.T) testscript.Params {
	t.Helper()
	shared := real.Start(t, binaries, 3)
	return testscript.Params{
		RequireUniqueNames: true,
		Cmds:               commands(),
		Condition:          condition,
		Setup: func(env *testscript.Env) error {
			name := strings.TrimPrefix(filepath.Base(env.WorkDir), "script-")
			s := &scriptState{cluster: shared, dir: env.WorkDir, processes: make(map[string]*process)}
			if strings.HasPrefix(name, "cluster_") {
				tb := env.T().(testing.TB)
				s.cluster, s.ownCluster = real.Start(tb, binaries, 3), true
				port := real.Ports(tb, 2)
				env.Setenv("NEW_CLIENTS", fmt.Sprintf("127.0.0.1:%d", port))
				env.Setenv("NEW_PEERS", fmt.Sprintf("127.0.0.1:%d", port+1))
			}
			env.Values[stateKey{}] = s
			env.Defer(s.end)
			env.Setenv("NAME", name)
			// lockctl remembers holds there, and only root could create the default.
			env.Setenv("HOME", env.WorkDir)
			env.Setenv("GORACE", "atexit_sleep_ms=0") // or each lockctl with the race detector takes a second to exit
			env.Setenv("LOCKD_ADDR", s.cluster.URLs())
			env.Setenv("NODES", filepath.Dir(s.cluster.Nodes[0].Socket()))
			env.Setenv("PATH", string(binaries)+string(filepath.ListSeparator)+env.Getenv("PATH"))
			if strings.HasPrefix(name, "noproc_") {
				return useBuildWithoutProc(env)
			}
			return nil
		},
	}
}
