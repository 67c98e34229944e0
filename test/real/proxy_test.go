package real

import (
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"time"
)

const (
	// arrivalTime limits the wait for what must arrive, and silenceTime for what must not.
	arrivalTime = time.Minute
	silenceTime = 200 * time.Millisecond
)

// proxied returns a proxy and the two ends of a connection that has carried a byte each way.
func proxied(t *testing.T) (p *Proxy, client, server net.Conn) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	p = StartProxy(t, listener.Addr().String())
	client = dialProxy(t, p)
	if server, err = listener.Accept(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Close() })
	sendByte(t, client)
	wantRead(t, server, nil)
	sendByte(t, server)
	wantRead(t, client, nil)
	return p, client, server
}

func dialProxy(t *testing.T, p *Proxy) net.Conn {
	t.Helper()
	conn, err := net.Dial("tcp", p.Addr())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func sendByte(t *testing.T, conn net.Conn) {
	t.Helper()
	if _, err := conn.Write([]byte{1}); err != nil {
		t.Fatal(err)
	}
}

// wantRead reads one byte. os.ErrDeadlineExceeded stands for a connection that is open and silent.
func wantRead(t *testing.T, conn net.Conn, want error) {
	t.Helper()
	limit := arrivalTime
	if errors.Is(want, os.ErrDeadlineExceeded) {
		limit = silenceTime
	}
	if err := conn.SetReadDeadline(time.Now().Add(limit)); err != nil {
		t.Fatal(err)
	}
	if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, want) {
		t.Fatalf("the read returned %v, want %v", err, want)
	}
}

func TestAProxyPassesOnAClose(t *testing.T) {
	_, client, server := proxied(t)
	_ = server.Close()
	wantRead(t, client, io.EOF)
}

func TestAProxyThatDropsPassesOnNeitherBytesNorAClose(t *testing.T) {
	p, client, server := proxied(t)
	p.Drop()
	sendByte(t, client)
	wantRead(t, server, os.ErrDeadlineExceeded)
	sendByte(t, server)
	_ = server.Close()
	wantRead(t, client, os.ErrDeadlineExceeded)
}

func TestAProxyThatRefusesClosesOnlyNewConnections(t *testing.T) {
	p, client, server := proxied(t)
	p.Refuse(true)
	wantRead(t, dialProxy(t, p), io.EOF)
	sendByte(t, client)
	wantRead(t, server, nil)
	p.Refuse(false)
	wantRead(t, dialProxy(t, p), os.ErrDeadlineExceeded)
}

func TestAProxyDisconnectsWithoutAReset(t *testing.T) {
	p, client, server := proxied(t)
	p.Disconnect()
	wantRead(t, client, io.EOF)
	wantRead(t, server, io.EOF)
}

func TestAProxyResetsBothSides(t *testing.T) {
	p, client, server := proxied(t)
	p.Reset()
	wantRead(t, client, syscall.ECONNRESET)
	wantRead(t, server, syscall.ECONNRESET)
}
