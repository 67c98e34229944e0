package e2e

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"lockd/test/real"
)

// drillSetUp runs a cluster with TLS and a user, and leaves the three files that the drill needs.
const drillSetUp = `unshare --net bash -e <<'END'
ip link set lo up
lockd init --data-dir data --socket "$PWD/socket" --peer-advertise 127.0.0.1:7411 \
	--listen :7400 --advertise https://127.0.0.1:7400 >log 2>&1 &
trap 'kill $!; wait; rm -r data log' EXIT
until lockctl --addr "unix:$PWD/socket" user add ci --allow 'lock prod' --file ci.lockd; do kill -0 $!; sleep 0.1; done
lockctl --addr "unix:$PWD/socket" snapshot save lockd.backup
cp -p data/cluster.key .
END`

// readDrill returns the commands of the manual's restore drill, and the output that it shows.
func readDrill(t *testing.T) (commands, shown string) {
	page, err := os.ReadFile(filepath.Join(real.Root(), "docs", "OPERATIONS.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n### Rehearse a restore\n")
	section, _, _ = strings.Cut(section, "\n## ")
	blocks := real.Blocks(section)
	if len(blocks) != 2 {
		t.Fatalf("the drill has %d blocks, want its commands and their output", len(blocks))
	}
	return blocks[0].Text, blocks[1].Text
}

// runAsRoot runs a script in dir, with the environment that sudo would leave. Its TMPDIR is dir/tmp.
func runAsRoot(t *testing.T, dir, script string) (output string, err error) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-c", "mkdir -p tmp; sudo() { \"$@\"; }\n"+script)
	cmd.Dir, cmd.SysProcAttr = dir, &syscall.SysProcAttr{Setpgid: true}
	cmd.Env = []string{"PATH=" + string(binaries) + ":" + os.Getenv("PATH"), "TMPDIR=" + filepath.Join(dir, "tmp")}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	printed, err := cmd.CombinedOutput()
	return string(printed), err
}

func TestTheRestoreDrillPassesOnlyWithTheSavedKey(t *testing.T) {
	t.Parallel()
	real.NeedRoot(t, "e2e", "unshare", "ip")
	saved := t.TempDir()
	if output, err := runAsRoot(t, saved, drillSetUp); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	drill, shown := readDrill(t)
	const keyFlag = "--cluster-key cluster.key"
	for _, tc := range []struct {
		name, script, want string
		passes             bool
	}{
		{"as written", drill, shown, true},
		{
			"key in the data directory",
			strings.NewReplacer(keyFlag, "", "lockd init", `cp -p cluster.key "$dir"; lockd init`).Replace(drill),
			shown, true,
		},
		{"no key", strings.Replace(drill, keyFlag, "", 1), "…\n…without the old cluster key…--new-ca…\n…", false},
		{"another key", "lockd key >cluster.key\n" + drill, "…\n…but the backup was made with…\n…", false},
		{"new CA", strings.Replace(drill, keyFlag, "--new-ca", 1), "…\n…unknown authority\n…", false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			output, err := runAsRoot(t, dir, "cp -p "+saved+"/{lockd.backup,cluster.key,ci.lockd} .\n"+tc.script)
			if (err == nil) != tc.passes || !real.Shows(tc.want, output) {
				t.Errorf("the drill ends with %v, and prints\n%s\nwant\n%s", err, output, tc.want)
			}
			if left, _ := os.ReadDir(filepath.Join(dir, "tmp")); len(left) > 0 {
				t.Errorf("the drill has left %v", left)
			}
		})
	}
}
