package main

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"lockd/internal/unixsocket"
)

// installed returns options for a machine with that installed configuration file.
func installed(t *testing.T, file string) *options {
	t.Helper()
	folder := t.TempDir()
	o := newOptions()
	o.installation = installation{
		config: filepath.Join(folder, "lockd.yaml"), dataDir: filepath.Join(folder, "data"), socket: filepath.Join(folder, "run", "lockd.sock"),
	}
	if err := os.WriteFile(o.installation.config, []byte(file), 0o600); err != nil {
		t.Fatal(err)
	}
	return o
}

func TestWithoutFlagsTheInstalledNodeIsServed(t *testing.T) {
	for _, c := range []struct {
		name, file string
		env, args  []string
		installed  bool
		node       string
		dataDir    string // below the temporary folder, if it begins with "/"
	}{
		{"no flags", "name: n7", nil, nil, true, "n7", "/data"},
		{"variables", "name: n7", []string{"LOCKD_NAME=n8"}, nil, true, "n8", "/data"},
		{"only comments", "# The settings\n", nil, nil, true, "n1", "/data"},
		{"another directory", "data-dir: elsewhere", nil, nil, true, "n1", "elsewhere"},
		{"a flag", "name: n7", nil, []string{"--log-level", "info"}, false, "n1", "lockd-data"},
	} {
		o := installed(t, c.file)
		if strings.HasPrefix(c.dataDir, "/") {
			c.dataDir = o.installation.dataDir
		}
		if err := parseInto(o, c.env, c.args...); err != nil || o.installed != c.installed || o.name != c.node || o.node.DataDir != c.dataDir {
			t.Errorf("%s: installed %v, name %s, directory %s, %v", c.name, o.installed, o.name, o.node.DataDir, err)
		}
	}
	o := installed(t, "name: n7")
	if err := parseInto(o, nil, "--config", o.installation.config, "--log-level", "info"); err != nil || !o.installed {
		t.Errorf("the unit's way to start: %+v, %v", o, err)
	}
}

func TestTheServiceIsNotSetUpWithFlagsThatItWouldNotKnow(t *testing.T) {
	for _, c := range []struct {
		command   string
		flags     []string
		installed bool
		complaint string
	}{
		{"init", []string{"name", "peer-advertise"}, true, ""},
		{"init", []string{"listen"}, false, "--listen"},
		{"join", []string{"name", "tls-cert"}, false, "--tls-cert"},
		{"init", []string{"listen", "data-dir"}, false, ""},
		{"lockd", []string{"listen"}, false, ""},
	} {
		o := installed(t, "")
		err := o.useInstalledConfig(c.command, c.flags)
		if o.installed != c.installed || (err != nil) != (c.complaint != "") || err != nil && !strings.Contains(err.Error(), c.complaint) {
			t.Errorf("%s %v: installed %v, %v", c.command, c.flags, o.installed, err)
		}
	}
}

func TestABrokenInstalledFileIsNotPassedOver(t *testing.T) {
	o := installed(t, "nmae: n7")
	if err := parseInto(o, nil); err == nil || !strings.Contains(err.Error(), o.installation.config+":1") {
		t.Error(err)
	}
}

func TestTheUnixSocketIsWhereLockdMayWrite(t *testing.T) {
	o := installed(t, "")
	o.node.DataDir = filepath.Dir(o.installation.config)
	runtime := filepath.Dir(o.installation.socket)
	inData := filepath.Join(o.node.DataDir, "lockd.sock")
	for _, c := range []struct {
		name    string
		prepare func() error
		want    string
	}{
		{"no /run/lockd", func() error { return nil }, inData},
		{"/run/lockd", func() error { return os.Mkdir(runtime, 0o700) }, o.installation.socket},
		{"/run/lockd of another node", func() error {
			other, err := unixsocket.Listen(o.installation.socket, hclog.NewNullLogger())
			t.Cleanup(func() { _ = other.Close() })
			return err
		}, inData},
	} {
		if err := c.prepare(); err != nil {
			t.Fatal(err)
		}
		l, path, err := o.listenLocal(hclog.NewNullLogger())
		if err != nil || l == nil || path != c.want {
			t.Fatalf("%s: %v, %s, %v", c.name, l, path, err)
		}
		if err := l.Close(); err != nil {
			t.Error(err)
		}
	}
	o.socket = o.installation.socket
	if l, _, err := o.listenLocal(hclog.NewNullLogger()); err == nil {
		t.Errorf("%v was taken from another node", l)
	}
	o.socket, o.node.DataDir = "", "/nonexistent"
	if l, _, err := o.listenLocal(hclog.NewNullLogger()); l != nil || err != nil {
		t.Errorf("without a place for a socket: %v, %v", l, err)
	}
}

func TestANodeServesItsUnixSocketAndSurvivesHangups(t *testing.T) {
	folder := t.TempDir()
	path, notify := filepath.Join(folder, "data", "lockd.sock"), filepath.Join(folder, "notify")
	manager, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: notify, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	defer manager.Close()
	var log bytes.Buffer
	told := func(want string) {
		t.Helper()
		state := make([]byte, 1000)
		_ = manager.SetReadDeadline(time.Now().Add(time.Minute))
		if n, err := manager.Read(state); err != nil || !strings.HasPrefix(string(state[:n]), want) {
			t.Fatalf("the service manager was told %q, %v, want %q", state[:n], err, want)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan int, 1)
	go func() {
		ended <- run(ctx, []string{
			"lockd", "--data-dir", filepath.Join(folder, "data"), "--socket", path, "--listen", "127.0.0.1:0", "--advertise", "http://127.0.0.1:1",
			"--peer-listen", "127.0.0.1:0", "--peer-advertise", "127.0.0.1:1",
		}, []string{"NOTIFY_SOCKET=" + notify}, io.Discard, &log)
	}()
	told("READY=1")
	if err := syscall.Kill(os.Getpid(), syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	told("RELOADING=1")
	told("READY=1")
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return unixsocket.Dial(ctx, path)
	}}}
	response, err := client.Get("http://lockd/v1/status")
	if err != nil {
		t.Fatal(err)
	}
	_ = response.Body.Close()
	if response.StatusCode != http.StatusOK {
		t.Errorf("status %d", response.StatusCode)
	}
	cancel()
	told("STOPPING=1")
	if code := <-ended; code != exitOK {
		t.Errorf("exit %d: %s", code, &log)
	}
	if _, err := os.Lstat(path); err == nil {
		t.Error("the socket stays")
	}
}
