package attack

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// These attacks put something into the log that should not be there, or too much.
var logAttacks = []attack{
	{
		name: "peer-noise", typical: true, short: true, run: peerNoise,
		what: "noise arrives at the peer port, plain and in place of a certificate",
	},
	{
		name: "large-log", typical: true, run: largeLog, flags: []string{"--snapshot-bytes=1000000", "--snapshot-interval=1s"},
		what: "commands of 30 KB fill the log, and the disk stays full",
	},
}

// peerNoise talks to the peer port like somebody who has no cluster key.
func peerNoise(a *attacker) string {
	noises := []string{
		"\x01\xff\xff\xff\x00", "LKDP\x00\x02{}", "GET / HTTP/1.1\r\n\r\n", "\x16\x03\x01\x00\x05\x01\xff\xff\xff\xff",
	}
	for _, n := range a.nodes {
		for _, noise := range noises {
			conns := a.open(n.PeerAddr, 1, noise)
			a.check(len(conns) == 1 && isClosedByNode(conns[0]), "%s did not close a connection with %q", n.Name, noise)
		}
		conn := a.dialAddr(n.PeerAddr)
		a.check(conn != nil, "the peer port of %s took no connection", n.Name)
		if conn == nil {
			continue
		}
		secure := tls.Client(conn, &tls.Config{InsecureSkipVerify: true})
		if err := secure.HandshakeContext(a.ctx); err == nil {
			_, _ = io.WriteString(secure, "\x01\xff\xff\xff\x00")
			if n, err := secure.Read(make([]byte, 1)); n > 0 || err == nil {
				return "the peer port answered a client without a certificate"
			}
		}
		_ = conn.Close()
	}
	return ""
}

// isClosedByNode reads until the connection ends, and reports whether the node closed it.
func isClosedByNode(conn net.Conn) bool {
	_ = conn.SetReadDeadline(time.Now().Add(proofTime))
	_, err := io.Copy(io.Discard, conn)
	return err == nil || errors.Is(err, syscall.ECONNRESET)
}

// largeLog writes 60 MB in commands that leave nothing in the table but their history, and waits for snapshots.
func largeLog(a *attacker) string {
	const most = 16 << 20
	const mostHistory = 2 * 16 << 20 // that of one tree, in two snapshots
	s := a.stream(0)
	a.strike()
	s.must(succeeded, 2000, func(i int) request {
		var refs []string
		for n := range 64 {
			refs = append(refs, fmt.Sprintf(`{"ref":"%s/%d"}`, strings.Repeat("x", 450), n))
		}
		path := []string{"/v1/locks/acquire", "/v1/locks/release"}[i%2]
		lifetime := []string{`"persistent":true,`, ""}[i%2]
		return post(path, `{"run_id":"attacker",%s"refs":[%s]}`, lifetime, strings.Join(refs, ","))
	})
	wait(a.ctx, 10*time.Second)
	var largest int64
	for _, n := range a.nodes {
		history := min(folderSize(filepath.Join(n.Dir, "snapshots")), mostHistory)
		largest = max(largest, folderSize(n.Dir)-history)
	}
	if largest > most {
		return fmt.Sprintf("an empty table takes %d MB on disk beside its history, with snapshots after 1 MB",
			largest>>20)
	}
	return ""
}

// folderSize returns the size of all files below a folder. It leaves out files that vanish.
func folderSize(folder string) (size int64) {
	_ = filepath.WalkDir(folder, func(_ string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return nil
		}
		if info, err := entry.Info(); err == nil {
			size += info.Size()
		}
		return nil
	})
	return size
}
