package main

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"lockd/cluster/datadir"
	"lockd/cmd/lockd/internal/config"
	"lockd/cmd/lockd/internal/service"
	"lockd/test/real"
)

// lockd runs a command that ends by itself, and checks its exit code and its output.
func lockd(t *testing.T, code int, words string, args ...string) {
	t.Helper()
	var stdout, stderr bytes.Buffer
	got := run(t.Context(), append([]string{"lockd"}, args...), nil, &stdout, &stderr)
	if text := stdout.String() + stderr.String(); got != code || !strings.Contains(text, words) {
		t.Errorf("lockd %v: exit code %d, want %d and %q: %s", args, got, code, words, text)
	}
}

func freePorts(t *testing.T) []string {
	port := real.Ports(t, 2)
	return []string{fmt.Sprint("--listen=127.0.0.1:", port), fmt.Sprint("--peer-listen=127.0.0.1:", port+1)}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestInitAndCheckConfigFindTheSameMistakesAndWriteNothing(t *testing.T) {
	folder, ports := t.TempDir(), freePorts(t)
	base := append([]string{"--data-dir", filepath.Join(folder, "data")}, ports...)
	other := t.TempDir()
	must(t, os.WriteFile(other+"/notes", []byte("my notes\n"), 0o600))
	must(t, os.Symlink("missing/audit", other+"/link"))
	must(t, os.Mkdir(other+"/socket.lock", 0o700))
	for flag, words := range map[string]string{
		"--audit-log=" + other + "/notes":                       "is not an audit log",
		"--audit-log=" + other + "/link":                        "does not exist",
		"--audit-log=" + other + "/" + strings.Repeat("x", 300): "too long",
		"--socket=" + other + "/" + strings.Repeat("x", 120):    "too long",
		"--socket=" + other + "/socket":                         "is a directory",
		"--peer-advertise=0.0.0.0:7411":                         "means all addresses",
		"--peer-advertise=[::]:7411":                            "means all addresses",
		"--peer-listen=0.0.0.0:7411":                            "give it with --peer-advertise",
		"--advertise=http://0.0.0.0:7410":                       "means all addresses",
		"--advertise=http://127.0.0.1:99999":                    "from 1 to 65535",
		"--snapshot-bytes=0MB":                                  "cannot be turned off",
		"--snapshot-entries=0":                                  "cannot be turned off",
		"--snapshot-interval=0s":                                "a positive duration",
		"--timing-multiplier=NaN":                               "between",
		"--listen=127.0.0.1:99999":                              "invalid port",
		strings.Replace(ports[0], "listen", "peer-listen", 1):   "different ports",
		"--cluster-key=" + filepath.Join(folder, "missing.key"): "no such file",
		"--audit-log=" + filepath.Join(folder, "missing/audit"): "does not exist",
		"--audit-log=" + folder:                                 "is a directory",
		"--socket=" + filepath.Join(folder, "missing/socket"):   "does not exist",
	} {
		for _, command := range []string{"check-config", "init"} {
			lockd(t, exitUsage, words, slices.Concat([]string{command}, base, []string{flag})...)
		}
	}
	lockd(t, exitOK, "The settings are valid", append([]string{"check-config"}, base...)...)
	lockd(t, exitUsage, "0.0.0.0:7411 in --peer", append([]string{"check-config", "--peer=n2=0.0.0.0:7411"}, base...)...)

	taken, err := net.Listen("tcp", strings.TrimPrefix(ports[0], "--listen="))
	must(t, err)
	defer taken.Close()
	lockd(t, exitOK, "uses this port", append([]string{"check-config"}, base...)...)
	lockd(t, exitFailed, "uses this port", append([]string{"init"}, base...)...)
	if entries, _ := os.ReadDir(folder); len(entries) > 0 {
		t.Errorf("%v was written", entries)
	}
}

// memberDir returns a directory with the identity and the key of a member, and a file of the operator.
func memberDir(t *testing.T) string {
	dir := t.TempDir()
	must(t, datadir.Identity{ID: "n2-00000002", Cluster: "blue", HasLog: true}.Write(dir))
	real.NewKey(t, filepath.Join(dir, datadir.KeyFile))
	must(t, os.WriteFile(filepath.Join(dir, "backup"), nil, 0o600))
	return dir
}

// names returns the names of the files that match a pattern below dir.
func names(dir, pattern string) string {
	paths, _ := filepath.Glob(filepath.Join(dir, pattern))
	for i, path := range paths {
		paths[i] = filepath.Base(path)
	}
	return strings.Join(paths, " ")
}

func TestCheckConfigComparesTheSettingsWithTheDataDirectory(t *testing.T) {
	dir := memberDir(t)
	args := append([]string{"check-config", "--data-dir", dir}, freePorts(t)...)
	lockd(t, exitFailed, "has no raft.db", args...)
	must(t, os.WriteFile(filepath.Join(dir, datadir.StateFile), nil, 0o600))
	lockd(t, exitOK, "n2 of cluster blue", args...)
	lockd(t, exitFailed, "not of n3", append(args, "--name=n3")...)
	must(t, os.Remove(filepath.Join(dir, datadir.IdentityFile)))
	lockd(t, exitFailed, "but no cluster.json", args...)
}

func TestALinkInTheDataDirectoryIsFoundBeforeAnythingIsWritten(t *testing.T) {
	dir := t.TempDir()
	must(t, os.Symlink(t.TempDir(), filepath.Join(dir, datadir.LogFolder)))
	args := append([]string{"--data-dir", dir}, freePorts(t)...)
	for _, command := range []string{"check-config", "init"} {
		lockd(t, exitFailed, "wal is a symbolic link", append([]string{command}, args...)...)
	}
	if got := names(dir, "*"); got != datadir.LogFolder {
		t.Errorf("the directory has %s", got)
	}
	lockd(t, exitOK, "Moved", "set-aside", "--data-dir", dir)
	lockd(t, exitOK, "The settings are valid", append([]string{"check-config"}, args...)...)
}

func TestSetUpFollowsTheFileThatTheServiceReads(t *testing.T) {
	const given = "--peer-advertise=127.0.0.1:1"
	for _, c := range []struct{ file, flag, address, words string }{
		{"", given, "127.0.0.1:1", ""},
		{"peer-advertise: 127.0.0.1:1", given, "127.0.0.1:1", ""},
		{"peer-listen: 0.0.0.0:2", given, "127.0.0.1:1", ""},
		{"peer-advertise: 127.0.0.1:2", given, "127.0.0.1:2", "has no effect"},
		{"peer-listen: 127.0.0.1:2", given, "127.0.0.1:2", "has no effect"},
		{"", "--name=b", "", ""},
		{"name: b", "--name=b", "", ""},
		{"name: a", "--name=b", "", "the service reads the name a"},
	} {
		dir, said, address := t.TempDir(), new(bytes.Buffer), ""
		file := filepath.Join(dir, "lockd.yaml")
		must(t, os.WriteFile(file, []byte(c.file), 0o600))
		p := &program{
			stdout: said, service: &service.Service{UnitFiles: []string{file}, SystemdDir: dir},
			installation: config.Installation{ConfigFile: file, DataDir: dir},
		}
		loader := &config.Loader{Installation: p.installation, Setup: true}
		app := &cli.App{Flags: loader.Flags(), Action: func(context *cli.Context) error {
			n, err := p.load(context, loader)
			if err != nil {
				said.WriteString(err.Error())
			} else {
				address = n.config.Peer.Advertise
			}
			return nil
		}}
		must(t, app.Run([]string{"lockd", c.flag}))
		if address != c.address || !strings.Contains(said.String(), c.words) || c.words == "" && said.Len() > 0 {
			t.Errorf("%+v: the address is %q, and lockd says: %s", c, address, said)
		}
	}
}

func TestSetAsideRefusesARunningNodeAndCanBeRepeated(t *testing.T) {
	dir := memberDir(t)
	lock, err := datadir.Lock(dir)
	must(t, err)
	lockd(t, exitFailed, "is running, so nothing was moved", "set-aside", "--data-dir", dir)
	must(t, lock.Close())
	must(t, os.Symlink("/nowhere", filepath.Join(dir, datadir.LogFolder)))
	lockd(t, exitOK, "These stay in "+dir+": backup.", "set-aside", "--data-dir", dir)
	lockd(t, exitOK, "nothing to set aside", "set-aside", "--data-dir", dir)
	lockd(t, exitOK, "nothing to set aside", "set-aside", "--data-dir", filepath.Join(dir, "missing"))
	if got := names(dir, "set-aside-*/*"); got != "cluster.json cluster.key wal" {
		t.Errorf("set aside: %s", got)
	}
	must(t, datadir.MakePrivate(dir, nil)) // as the next node does, which refuses links
}

func TestNothingStartsAfterSetAsideWasCutShort(t *testing.T) {
	dir := memberDir(t)
	must(t, os.Mkdir(filepath.Join(dir, "set-aside-unfinished"), 0o700))
	for _, command := range [][]string{nil, {"init"}, {"recover"}, {"check-config"}} {
		t.Run(strings.Join(command, ""), func(t *testing.T) {
			lockd(t, exitFailed, "'lockd set-aside' was cut short",
				slices.Concat(command, []string{"--data-dir", dir}, freePorts(t))...)
		})
	}
	lockd(t, exitOK, "Moved", "set-aside", "--data-dir", dir)
}

func TestSetAsideKeepsTheKeyThatTheInstalledFileNames(t *testing.T) {
	for _, hasFlag := range []bool{false, true} {
		dir := memberDir(t)
		file := filepath.Join(dir, "lockd.yaml")
		must(t, os.WriteFile(file, []byte("cluster-key: "+dir+"/./cluster.key"), 0o600))
		p := &program{
			stdout: new(bytes.Buffer), service: new(service.Service),
			installation: config.Installation{ConfigFile: file, DataDir: dir},
		}
		args := []string{"lockd", "set-aside"}
		if hasFlag {
			args = append(args, "--data-dir", dir)
		}
		must(t, p.app().Run(args))
		if got := names(dir, "set-aside-*/*"); got != "cluster.json" {
			t.Errorf("%v has set aside: %s", args, got)
		}
	}
}

func TestANameThatEndsLikeAnIDIsRefusedForThat(t *testing.T) {
	lockd(t, exitUsage, "must not end in a dash and 8 digits", "check-config", "--name", "vm-20240117")
	lockd(t, exitUsage, "Write: vm20240117", "check-config", "--initial-cluster", "vm-20240117=10.0.0.1:7411")
}

func TestFlagsBeforeTheCommandAreFollowedRefusedOrReported(t *testing.T) {
	dir := memberDir(t)
	lockd(t, exitUsage, `--data-dir has no effect before "recover"`, "--data-dir", dir, "recover")
	lockd(t, exitUsage, "Without it, this command uses", "--data-dir", dir, "set-aside", "--data-dir", t.TempDir())
	lockd(t, exitOK, `--name has no effect before "check-config"`,
		append([]string{"--name=n7", "check-config", "--data-dir", t.TempDir()}, freePorts(t)...)...)
	lockd(t, exitOK, "that was the data of n2, not of n3",
		"--data-dir", dir+"/", "set-aside", "--name=n3", "--data-dir", dir)
}

func TestCheckConfigWarnsIfNoOtherMachineCanUseTheNode(t *testing.T) {
	args := append([]string{"check-config", "--data-dir", t.TempDir()}, freePorts(t)...)
	lockd(t, exitOK, "Warning: no other machine can use this node", args...)
}
