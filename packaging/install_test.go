package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"
)

// hosts returns three network namespaces with the addresses 10.0.0.1 to 10.0.0.3.
func hosts(t *testing.T) (names []string) {
	if os.Geteuid() != 0 {
		t.Skip("this test needs root: run 'make packages' as root")
	}
	prefix := "lockd-" + rand.Text()[:8]
	for i := range 4 {
		name := fmt.Sprint(prefix, i)
		sh(t, `ip netns add $1`, name)
		t.Cleanup(func() { sh(t, `ip netns delete $1`, name) })
		names = append(names, name)
	}
	sh(t, `ip -n ${1}0 link add switch up type bridge
		for i in 1 2 3; do
			ip -n ${1}0 link add port$i up master switch type veth peer eth0 netns $1$i
			ip -n $1$i address add 10.0.0.$i/24 dev eth0; ip -n $1$i link set eth0 up; ip -n $1$i link set lo up
		done`, prefix)
	return names[1:]
}

// start runs a command until the test ends or stop is called.
func start(t *testing.T, command ...string) (pid int, stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(syscall.SIGTERM) }, time.Minute
	cmd.Stderr = t.Output()
	must(t, cmd.Start())
	stop = sync.OnceFunc(func() {
		cancel()
		_ = cmd.Wait() // it reports the signal
	})
	t.Cleanup(stop)
	return cmd.Process.Pid, stop
}

// eventually is a script that repeats a command for up to two minutes.
func eventually(command string) string {
	return `until out=$(exec 2>&1; ` + command + `); do ` +
		`((SECONDS < 120)) || { echo "$out"; exit 1; }; sleep 0.2; done; echo "$out"`
}

// machine is a fresh Debian with a running systemd, and with the packages in /dist.
type machine struct {
	t *testing.T
	// init is the process id of its systemd.
	init string
	// install is a command that installs the package in the current folder.
	install string
	// path is the PATH of the scripts that the test runs on it.
	path string
	// nspawn is the command that boots it.
	nspawn   []string
	powerOff func()
}

func boot(t *testing.T, host, packages string) *machine {
	debian := os.Getenv("LOCKD_DEBIAN")
	if debian == "" {
		t.Skip("this test needs a Debian from debootstrap: run 'make deps packages SUITE=packages' as root")
	}
	root := filepath.Join(t.TempDir(), host)
	// Each systemd needs control groups of its own.
	groups := sh(t, `{ findmnt -nfo TARGET -t cgroup2; findmnt -nfo TARGET -t cgroup -O name=systemd; } | sed "s,$,/$1,"`, host)
	sh(t, `cp -a "$1" "$2"; cp -r "$3" "$2/dist"; mkdir $4`, debian, root, packages, groups)
	t.Cleanup(func() {
		sh(t, eventually(`for g in $1; do [ ! -d $g ] || find $g -depth -type d -delete || exit; done`), groups)
	})
	m := &machine{t: t, install: "dpkg -i *.deb", path: "/usr/sbin:/usr/bin"}
	m.nspawn = []string{"sh", "-ec", nspawn, "-", groups, root, host}
	m.powerOn()
	return m
}

const nspawn = `for group in $1; do echo $$ >$group/cgroup.procs; done
	export SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1
	exec systemd-nspawn -q --boot -D "$2" --network-namespace-path=/run/netns/$3 \
		--register=no --keep-unit --link-journal=no`

func (m *machine) powerOn() {
	pid, stop := start(m.t, m.nspawn...)
	systemd := sh(m.t, eventually(`pgrep -x -P $1 systemd`), strconv.Itoa(pid))
	m.init, m.powerOff = systemd, stop
	m.run(eventually(`systemctl is-active multi-user.target`))
	m.t.Cleanup(func() {
		if m.t.Failed() && m.init == systemd {
			m.t.Log(m.run("journalctl -n 60"))
		}
	})
}

// reboot runs a script that must reboot the machine, and returns when the machine is up again.
func (m *machine) reboot(script string) {
	out, err := m.command(script).CombinedOutput()
	m.t.Logf("%s: %v\n%s", script, err, out) // the shutdown may kill the script
	sh(m.t, eventually(`test ! -e /proc/$1`), m.init)
	m.powerOff()
	m.powerOn()
}

func (m *machine) command(script string) *exec.Cmd {
	return exec.Command("nsenter", "-a", "-t", m.init, "env", "-i", "PATH="+m.path, "bash", "-ec", script)
}

func (m *machine) run(script string) string {
	m.t.Helper()
	return sh(m.t, `"$@"`, m.command(script).Args...)
}

const runningVersion = `/proc/$(systemctl show -P MainPID lockd)/exe --version`

func TestTheLifeOfAPackage(t *testing.T) {
	t.Parallel()
	names, packages := hosts(t), t.TempDir()
	must(t, (&release{version: "99.0.0", out: packages + "/new", skipsClients: true}).build(platform))
	must(t, os.CopyFS(packages+"/old", os.DirFS(dist)))
	n1, n2, n3 := boot(t, names[0], packages), boot(t, names[1], packages), boot(t, names[2], packages)
	n3.install = "rpm -U --nodeps --oldpackage *.rpm"
	all := []*machine{n1, n2, n3}
	for _, m := range all {
		want(t, m.run("cd /dist/old; "+m.install), "nothing runs yet")
		want(t, m.run("systemctl start lockd; systemctl show -P ActiveState lockd; test ! -e /var/lib/lockd"), "^inactive$")
		m.run(`echo 'audit-log: /var/log/lockd/audit.jsonl' >>/etc/lockd/lockd.yaml
			zgrep -q initial-cluster /usr/share/man/man8/lockd.8.gz; zgrep -q ttl /usr/share/man/man1/lockctl-run.1.gz
			. /usr/share/bash-completion/completions/lockctl; complete -p lockctl`)
	}
	t.Log(n1.run("set -o pipefail; systemd-analyze security --offline=yes --threshold=19 lockd.service | tail -1"))

	joins := regexp.MustCompile(`lockd join .*`).FindAllString(n1.run("lockd init"), -1)
	n2.run(joins[0])
	want(t, n3.run("lockd init; mv /var/lib/lockd /mistake; ! "+joins[1]), "systemctl stop lockd")
	n3.run("systemctl stop lockd; " + joins[1])
	n1.run(eventually("lockctl status 2>&1 | grep '3 of 3 voters'"))
	n1.run("lockctl user add ci --allow 'lock prod' --file /ci.lockd; systemctl reload lockd")
	want(t, n1.run("stat -c %U /proc/$(systemctl show -P MainPID lockd); systemctl is-enabled lockd"), "^lockd\nenabled$")
	upgradeAtOnce(t, all)

	n2.run("dpkg -r lockd; test -e /var/lib/lockd/cluster.json -a -e /etc/lockd/lockd.yaml -a ! -e /run/lockd")
	want(t, n1.run("cd /dist/old; "+n1.install), "(?s)no majority.*WARNING")
	want(t, n1.run(runningVersion), "99.0.0")
	want(t, n2.run("cd /dist/new; "+n2.install), "systemctl enable --now lockd")
	n2.run("systemctl enable --now lockd")
	want(t, n1.run("lockd restart; "+runningVersion), "version "+version)

	n3.run("rpm -e lockd; test -e /var/lib/lockd/cluster.json -a ! -e /run/lockd")
	n2.run("dpkg -P lockd")
	want(t, n2.run("find /etc /usr /var -name 'lockd*' -o -name '*lockctl*'"), "^$")

	n2.run("cd /dist/old; " + n2.install + "; sed -i 's/^#data-dir/data-dir/' /etc/lockd/lockd.yaml")
	want(t, n2.run("! lockd init --force"), "the comment on data-dir")
	n2.run(`sed -n 's/^#   //p' /etc/lockd/lockd.yaml | systemctl edit --stdin lockd; systemctl start lockd; ` + eventually("lockctl check --serving"))
	// At boot, the directory is still empty.
	n2.run(`systemctl stop lockd; mv /srv/lockd /srv/disk; mkdir /srv/lockd; systemctl start lockd || true
		mount --bind /srv/disk /srv/lockd; ` + eventually("lockctl check --serving"))
	installFromAClone(t, n2)
}

// installFromAClone has "make install" hide the package on a member, and "make uninstall" undo that.
func installFromAClone(t *testing.T, m *machine) {
	sh(t, `mkdir -p $1/packaging; cp *.sh lockd.* $1/packaging`, "/proc/"+m.init+"/root/clone")
	const program = "readlink /proc/$(systemctl show -P MainPID lockd)/exe"
	want(t, m.run(`cd /clone; mkdir bin; cp /usr/bin/lock{d,ctl} bin; sh packaging/install.sh; systemctl reenable lockd
		lockd restart; `+program), "/usr/local/bin/lockd")
	want(t, m.run("cd /dist/new; "+m.install), "make uninstall")
	want(t, m.run("sh /clone/packaging/uninstall.sh; lockd restart; systemctl is-enabled lockd; "+program), "\nenabled\n/usr/bin/lockd$")
	m.run("dpkg -r lockd; sh /clone/packaging/install.sh; systemctl enable --now lockd; sh /clone/packaging/uninstall.sh")
	want(t, m.run(`find /etc/systemd /usr/local -name 'lock*' ! -name '*.d'
		test ! -e /run/lockd -a -e /srv/lockd/cluster.json`), "^$")
}

// upgradeAtOnce upgrades all machines at the same moment, while a command holds a lock.
func upgradeAtOnce(t *testing.T, all []*machine) {
	var commands sync.WaitGroup
	background := func(m *machine, script string) {
		commands.Go(func() {
			if out, err := m.command(script).CombinedOutput(); err != nil {
				t.Errorf("%s: %v\n%s", script, err, out)
			}
		})
	}
	background(all[0], "LOCKD_CREDENTIALS=/ci.lockd lockctl run --ttl 15s prod/db -- bash -c 'touch /held; "+eventually("[ $(lockctl status -o json | grep -o 99.0.0 | wc -l) = 4 ]")+"'")
	all[0].run(eventually("test -e /held"))
	for _, m := range all {
		background(m, "cd /dist/new; "+m.install)
	}
	commands.Wait()
	all[0].run(`logrotate --force /etc/logrotate.d/lockd; lockctl run rotated -- true
		` + eventually("grep -q rotated /var/log/lockd/audit.jsonl") + `
		logrotate --force /etc/logrotate.d/lockd; lockctl audit verify /var/log/lockd/audit.jsonl.{1,2.gz}`)
	var outages [][2]int64
	for _, m := range all {
		want(t, m.run(runningVersion+"; tail -1 /etc/lockd/lockd.yaml"), "99.0.0.*\naudit-log")
		var outage [2]int64
		_, err := fmt.Sscan(m.run("for e in Exit Enter; do systemctl show -P Active${e}TimestampMonotonic lockd; done"), &outage[0], &outage[1])
		must(t, err)
		if slices.ContainsFunc(outages, func(other [2]int64) bool { return outage[0] < other[1] && other[0] < outage[1] }) {
			t.Errorf("two nodes were down at the same time: %v and %v", outage, outages)
		}
		outages = append(outages, outage)
	}
}
