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

	"lockd/internal/unixsocket"
	"lockd/test/testenv"
)

func TestAMissingCertificateIsAUsageError(t *testing.T) {
	var stderr bytes.Buffer
	args := []string{"lockd", "--tls-cert", "/nonexistent/a.crt", "--tls-key", "/nonexistent/a.key"}
	code := run(t.Context(), args, nil, io.Discard, &stderr)
	if code != exitUsage || !strings.Contains(stderr.String(), "no such file") {
		t.Errorf("exit %d: %s", code, &stderr)
	}
}

func TestAUsageErrorExitsWith64(t *testing.T) {
	for _, args := range [][]string{{"--made-up"}, {"argument"}, {"--log-format", "xml"}} {
		var stderr bytes.Buffer
		code := run(context.Background(), append([]string{"lockd"}, args...), nil, new(bytes.Buffer), &stderr)
		if code != exitUsage {
			t.Errorf("%v: exit %d: %s", args, code, &stderr)
		}
	}
}

func TestVersionAndHelpExitWith0(t *testing.T) {
	for flag, want := range map[string]string{"--version": version, "--help": "--initial-cluster"} {
		var stdout bytes.Buffer
		code := run(context.Background(), []string{"lockd", flag}, nil, &stdout, new(bytes.Buffer))
		if code != exitOK || !strings.Contains(stdout.String(), want) {
			t.Errorf("%s: exit %d: %s", flag, code, &stdout)
		}
	}
}

func TestHelpNamesNoFlagsDefaultTwice(t *testing.T) {
	var stdout bytes.Buffer
	run(context.Background(), []string{"lockd", "--help"}, nil, &stdout, new(bytes.Buffer))
	if !strings.Contains(stdout.String(), "  check every DURATION whether a snapshot is due (default: 5s)\n") {
		t.Error("the default of --snapshot-interval is not told")
	}
	for line := range strings.Lines(stdout.String()) {
		if strings.Count(line, "(default:") > 1 {
			t.Error(line)
		}
	}
}

func TestANodeServesItsUnixSocketAndSurvivesHangups(t *testing.T) {
	folder := t.TempDir()
	path, notify := filepath.Join(folder, "data", "lockd.sock"), filepath.Join(testenv.ShortDir(t), "notify")
	manager, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: notify, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	defer manager.Close()
	t.Setenv("NOTIFY_SOCKET", notify)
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
			"lockd", "--dev", "--data-dir", filepath.Join(folder, "data"), "--socket", path,
			"--listen", "127.0.0.1:0", "--advertise", "http://127.0.0.1:1",
			"--peer-listen", "127.0.0.1:0", "--peer-advertise", "127.0.0.1:1",
		}, []string{"NOTIFY_SOCKET=" + notify}, io.Discard, &log)
	}()
	told("READY=1")
	if err := syscall.Kill(os.Getpid(), syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	told("RELOADING=1\nMONOTONIC_USEC=")
	told("READY=1")
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) { return unixsocket.Dial(ctx, path) }
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: dial}}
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
