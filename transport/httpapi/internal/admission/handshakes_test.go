package admission

import (
	"crypto/tls"
	"errors"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

// A slowLine stands for thousands of handshakes ahead.
type slowLine time.Duration

func (l slowLine) Wait(string) { time.Sleep(time.Duration(l)) }

func TestTheTimeInTheLineDoesNotCountAgainstAHandshake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const timeout, busyTime = 10 * time.Second, 30 * time.Second
		all := newConnections(10, 1<<20, func(string) {})
		near, far := net.Pipe()
		defer far.Close()
		c := &clientConn{Conn: near, all: all, account: "10.0.0.1"}
		if err := c.SetReadDeadline(time.Now().Add(timeout)); err != nil {
			t.Fatal(err)
		}
		all.handshakes = slowLine(busyTime)
		began := time.Now()
		go func() { _, _ = far.Write([]byte{1}) }()
		if _, err := c.Read(make([]byte, 1)); err != nil || time.Since(began) != busyTime {
			t.Fatalf("the first input came after %v: %v", time.Since(began), err)
		}
		_, err := c.Read(make([]byte, 1))
		if !errors.Is(err, os.ErrDeadlineExceeded) || time.Since(began) != busyTime+timeout {
			t.Errorf("a silent client got %v after %v", err, time.Since(began))
		}
	})
}

func TestOnlyTheHandshakeOfAClientThatHasLeftIsSkipped(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	far, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer far.Close()
	near, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer near.Close()
	wantSkipped := func(when string, want bool) {
		t.Helper()
		if _, err := SkipAbandoned(&tls.ClientHelloInfo{Conn: &clientConn{Conn: near}}); (err != nil) != want {
			t.Errorf("%s: %v", when, err)
		}
	}
	wantSkipped("a client that waits", false)
	if _, err := far.Write([]byte{1, 2}); err != nil {
		t.Fatal(err)
	}
	input := make([]byte, 1)
	for range 2 {
		wantSkipped("a client that has sent more", false)
		if _, err := near.Read(input); err != nil {
			t.Fatal(err)
		}
	}
	if err := far.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := near.Read(input); err == nil || input[0] != 2 {
		t.Fatalf("the check has changed the input: %v, %v", input, err)
	}
	wantSkipped("a client that has left", true)
}
