package lockctl

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"lockd/test/real"
)

// Each start function makes a private database shop that listens on no port. It returns the steps that
// point the database's client at it, and that define "sql STATEMENT".

const createSettings = `
sql 'CREATE TABLE settings (version integer); INSERT INTO settings VALUES (0)'`

func startPostgreSQL(t *testing.T) []step {
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb")
	if len(found) == 0 {
		skipMissing(t, "PostgreSQL")
	}
	bin, dir := filepath.Dir(found[0]), databaseDir(t)
	initdb := unprivileged(bin+"/initdb", "--no-sync", "--no-locale", "--auth=trust", "--username=shop", dir)
	if out, err := initdb.CombinedOutput(); err != nil {
		t.Fatalf("initdb: %v\n%s", err, out)
	}
	runDatabase(t, syscall.SIGQUIT, bin+"/postgres", "-F", "-D", dir, "-k", dir, "-h", "")
	return shellSteps(`
		unset ${!PG*}; export PGUSER=shop PGHOST=` + dir + ` PATH=` + bin + `:$PATH
		await pg_isready; createdb shop
		sql() { psql -qAt shop -c "$1"; }` + createSettings)
}

func startMariaDB(t *testing.T) []step {
	needProgram(t, "/usr/sbin/mariadbd")
	needProgram(t, "mariadb")
	dir := databaseDir(t)
	runDatabase(t, syscall.SIGKILL, "/usr/sbin/mariadbd", "--no-defaults", "--skip-networking", "--skip-grant-tables",
		"--datadir="+dir, "--socket="+dir+"/socket", "--innodb-log-file-size=4M")
	return shellSteps(`
		printf '[client]\nhost=localhost\nprotocol=socket\nsocket=` + dir + `/socket\n' >.my.cnf
		await 'mariadb -e "CREATE DATABASE IF NOT EXISTS shop"'
		sql() { mariadb -N shop -e "$1"; }` + createSettings)
}

func startSQLite(t *testing.T) []step {
	needProgram(t, "sqlite3")
	return shellSteps(`sql() { sqlite3 shop.db "$1"; }` + createSettings)
}

// databaseDir returns a directory that only the account of unprivileged can use.
func databaseDir(t *testing.T) string {
	out, err := unprivileged("mktemp", "-d", "/tmp/lockd-XXXXXX").Output()
	if err != nil {
		t.Fatal(err)
	}
	dir := string(bytes.TrimSpace(out))
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

// unprivileged returns a command that does not run as root, which the servers refuse.
func unprivileged(args ...string) *exec.Cmd {
	if os.Geteuid() == 0 {
		args = slices.Insert(args, 0, "setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", "--pdeathsig=keep")
	}
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir = "/"
	cmd.Env = []string{"PATH=/usr/bin:/bin"}
	return cmd
}

// runDatabase starts a server, and sends it the signal stop when the test ends.
func runDatabase(t *testing.T, stop syscall.Signal, args ...string) {
	var log bytes.Buffer
	cmd := unprivileged(args...)
	cmd.Stdout, cmd.Stderr = &log, &log
	exited, err := real.Spawn(cmd)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Signal(stop)
		<-exited
		if t.Failed() {
			t.Logf("the database's log:\n%s", &log)
		}
	})
}
