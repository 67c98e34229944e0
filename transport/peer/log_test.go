package peer

import (
	"bytes"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"lockd/internal/logdedupe"
)

// Each connection has another port and causes another error.
func TestAFloodOfRefusedConnectionsIsOneLineInTheLog(t *testing.T) {
	var log bytes.Buffer
	server := listen(t, func(c *Config) { c.Logger = logdedupe.New(&hclog.LoggerOptions{Output: &log}) })
	for n := range 200 {
		conn, err := net.Dial("tcp", server.Addr())
		if err != nil {
			t.Fatal(err)
		}
		_ = conn.SetDeadline(time.Now().Add(testTimeout))
		// This is the header of a TLS record that is too long.
		if _, err := conn.Write([]byte{22, 3, 1, 0xff, byte(n)}); err != nil {
			t.Fatal(err)
		}
		_, _ = io.Copy(io.Discard, conn) // until the port has refused it
		_ = conn.Close()
	}
	if err := server.Close(); err != nil {
		t.Fatal(err)
	}
	if strings.Count(log.String(), "\n") != 1 || !strings.Contains(log.String(), "refused a peer connection") {
		t.Errorf("%.1000s", &log)
	}
}

// logLines passes on each line that a logger writes.
type logLines chan string

func (lines logLines) Write(line []byte) (int, error) {
	lines <- string(line)
	return len(line), nil
}

func TestAnotherRefusalDoesNotHoldBackTheUpgradeStep(t *testing.T) {
	lines := make(chan string, 10)
	server := listen(t, func(c *Config) {
		needsLevel5(c)
		c.Logger = logdedupe.New(&hclog.LoggerOptions{Output: logLines(lines), Level: hclog.Warn})
	})
	for _, c := range []struct {
		purpose string
		level   uint32
		want    string
	}{{purposeLink, 5, "does not serve"}, {purposeGreet, 4, "stop all nodes"}} {
		dialAs(t, server.Addr(), hello{Version: protocolVersion, Purpose: c.purpose, Cluster: "blue", MaxLevel: c.level})
		if line := receive(t, lines, "the warning"); !strings.Contains(line, c.want) {
			t.Errorf("%s, want %q", line, c.want)
		}
	}
}
