package real

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"lockd/test/testenv"
)

const sshdProgram = "/usr/sbin/sshd"

// In both configurations, %[1]s is the directory of the SSHD.
const (
	sshdConfig = `HostKey "%[1]s/host_key"
AuthorizedKeysFile "%[1]s/client_key.pub"
AuthenticationMethods publickey
StrictModes no
PermitUserRC no
LoginGraceTime 0
Subsystem sftp internal-sftp
SetEnv%[2]s "HOME=%[1]s/home"
`
	sshConfig = `HostName 127.0.0.1
Port %[2]d
IdentityFile "%[1]s/client_key"
IdentityAgent none
UserKnownHostsFile "%[1]s/known_hosts"
GlobalKnownHostsFile /dev/null
StrictHostKeyChecking accept-new
BatchMode yes
LogLevel ERROR
# The default key exchange costs more CPU time.
KexAlgorithms curve25519-sha256
`
)

// SSHD is OpenSSH's server on a loopback port. It uses no account's ~/.ssh.
type SSHD struct {
	// Bin is a directory to put in front of PATH. Its ssh, scp and sftp reach this server under any
	// host name, such as web1.
	Bin string
	// Config is the configuration file of these clients. A test may append to it.
	Config string
	// Home is the default of $HOME in remote commands. They still start in the account's real home
	// directory, so use absolute paths.
	Home string

	tb  testing.TB
	dir string
}

// StartSSHD starts a server. It skips the test if sshd is not installed, or if this account has no
// login shell. Remote commands get env, whose entries are NAME=VALUE. When the test ends, all
// connections are closed. As on a real machine, that does not stop a remote command.
func StartSSHD(tb testing.TB, env ...string) *SSHD {
	tb.Helper()
	NeedTools(tb, "e2e", sshdProgram, "ssh", "ssh-keygen")
	needLoginShell(tb)
	dir := PublicDir(tb)
	s := &SSHD{Bin: dir + "/bin", Config: dir + "/ssh_config", Home: dir + "/home", tb: tb, dir: dir}
	if os.Geteuid() == 0 {
		s.check(os.MkdirAll("/run/sshd", 0o755)) // sshd confines itself to this empty directory
	}
	port := Ports(tb, 1)
	s.writeFiles(port, env)

	listener, err := net.Listen("tcp", loopback(port))
	s.check(err)
	var running sync.WaitGroup
	running.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			running.Go(func() { s.serve(conn.(*net.TCPConn)) })
		}
	})
	tb.Cleanup(func() {
		_ = listener.Close()
		running.Wait()
		if log, _ := os.ReadFile(dir + "/log"); tb.Failed() {
			tb.Logf("the end of sshd's log:\n%s", log[max(0, len(log)-1000):])
		}
	})
	return s
}

// needLoginShell skips the test if this account's shell refuses commands, as nologin does. sshd
// runs every command with that shell.
func needLoginShell(tb testing.TB) {
	tb.Helper()
	entry, _ := exec.Command("getent", "passwd", strconv.Itoa(os.Geteuid())).Output() // macOS has no getent
	shell := strings.TrimSpace(string(entry[bytes.LastIndexByte(entry, ':')+1:]))
	if shell != "" && exec.Command(shell, "-c", "exit 0").Run() != nil {
		tb.Skipf("sshd needs an account with a login shell, and this one has %s", shell)
	}
}

func (s *SSHD) writeFiles(port int, env []string) {
	s.check(os.Mkdir(s.Bin, 0o755))
	s.check(os.Mkdir(s.Home, 0o755))
	for _, key := range []string{"host_key", "client_key"} {
		s.check(exec.Command("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", filepath.Join(s.dir, key)).Run())
	}
	variables := ""
	for _, variable := range env {
		variables += fmt.Sprintf(" %q", variable)
	}
	s.check(os.WriteFile(s.dir+"/sshd_config", fmt.Appendf(nil, sshdConfig, s.dir, variables), 0o644))
	s.check(os.WriteFile(s.Config, fmt.Appendf(nil, sshConfig, s.dir, port), 0o644))
	for _, client := range []string{"ssh", "scp", "sftp"} {
		program, err := exec.LookPath(client)
		s.check(err)
		script := fmt.Sprintf("#!/bin/sh\nexec %q -F %q \"$@\"\n", program, s.Config)
		s.check(testenv.WriteProgram(filepath.Join(s.Bin, client), script))
	}
}

// serve runs one sshd for conn, as inetd does. The children of a listening sshd would outlive the test.
func (s *SSHD) serve(conn *net.TCPConn) {
	defer conn.Close()
	socket, err := conn.File()
	if err != nil {
		s.tb.Error(err)
		return
	}
	defer socket.Close()
	cmd := exec.Command(sshdProgram, "-i", "-f", s.dir+"/sshd_config", "-E", s.dir+"/log")
	cmd.Stdin, cmd.Stdout = socket, socket
	exited, err := Spawn(cmd)
	if err != nil {
		s.tb.Error(err)
		return
	}
	select {
	case <-exited:
	case <-s.tb.Context().Done():
		_ = conn.CloseRead() // a child of sshd may share the socket
		_ = cmd.Process.Kill()
		<-exited
	}
}

func (s *SSHD) check(err error) {
	s.tb.Helper()
	if err != nil {
		s.tb.Fatal(err)
	}
}

// PublicDir is like tb.TempDir, but other accounts can read the directory, and its path is short
// enough for a Unix socket.
func PublicDir(tb testing.TB) string {
	tb.Helper()
	dir := testenv.ShortDir(tb)
	if err := os.Chmod(dir, 0o755); err != nil {
		tb.Fatal(err)
	}
	return dir
}
