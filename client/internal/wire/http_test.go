package wire

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestANewTokenIsReadAtOnce(t *testing.T) {
	file := filepath.Join(t.TempDir(), "token")
	for _, token := range []string{"first", "second"} {
		if err := os.WriteFile(file, []byte(token+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := ReadToken(file); got != token || err != nil {
			t.Errorf("token %q, %v; want %q", got, err, token)
		}
	}
	if token, err := ReadToken(""); token != "" || err != nil {
		t.Errorf("without a file: %q, %v", token, err)
	}
}

func TestATokenFileContainsTheTokenAndNothingElse(t *testing.T) {
	for content, problem := range map[string]string{
		"token": "", "token\r\n": "", "\ufefftoken\n\n": "", "\xff\xfet\x00o\x00k\x00e\x00n\x00": "",
		"t\x00o\x00k\x00e\x00n\x00": "save the file as UTF-8", "tok\xe9n": "save the file as UTF-8",
		"": "is empty", " \n": "is empty", "one\ntwo\n": "has 2 lines", "Bearer token": "contains a space",
		"to\x01k": "contains a space or", strings.Repeat("x", maxTokenBytes+1): "at most",
	} {
		file := filepath.Join(t.TempDir(), "token")
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		token, err := ReadToken(file)
		if problem == "" && token != "token" || !strings.Contains(fmt.Sprint(err), problem) {
			t.Errorf("%.20q: token %.20q, error %v; want %q", content, token, err, problem)
		}
	}
}

func TestOnlyRegularFilesAreRead(t *testing.T) {
	pipe := filepath.Join(t.TempDir(), "pipe")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, file := range []string{pipe, t.TempDir(), os.DevNull} {
		if _, err := ReadFile(file); err == nil || !strings.Contains(err.Error(), "is not a regular file") {
			t.Errorf("%s: error %v", file, err)
		}
	}
}

func TestADeadNameServerCostsLittle(t *testing.T) {
	silent, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	conn, err := newDialer().Resolver.Dial(t.Context(), "udp", silent.LocalAddr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	began := time.Now()
	if err := conn.SetDeadline(began.Add(5 * time.Second)); err != nil { // as Go's resolver does
		t.Fatal(err)
	}
	if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) || time.Since(began) > 4*time.Second {
		t.Errorf("error %v after %v, want a timeout after %v", err, time.Since(began), nameServerTimeout)
	}
}

func TestRetryAfterIsReadInBothForms(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for value, want := range map[string]time.Duration{
		"": 0, "x": 0, "-1": 0, " 2 ": 2 * time.Second, "3600": maxRetryAfter,
		"Thu, 01 Jan 2026 00:00:05 GMT": 5 * time.Second,
		"Wed, 31 Dec 2025 23:00:00 GMT": 0,
	} {
		if got := retryAfter(value, now); got != want {
			t.Errorf("%q: %v, want %v", value, got, want)
		}
	}
}
