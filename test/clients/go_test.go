package clients

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"testing"

	"lockd/client"
	"lockd/client/clienttest"
	"lockd/test/real"
)

func TestGoWarnsOfATestThatLocksAnotherCluster(t *testing.T) {
	needDrivers(t)
	warnings := func(addr string) int {
		t.Setenv("LOCKD_ADDR", addr)
		var log bytes.Buffer
		config := client.ConfigFromEnv()
		config.Logger = slog.New(slog.NewTextHandler(&log, nil))
		c, err := client.New(config)
		if err != nil {
			t.Fatal(err)
		}
		err = c.WithLock(t.Context(), name, func(context.Context, *client.Guard) error { return nil })
		if closed := c.Close(t.Context()); err != nil || closed != nil {
			t.Fatal(err, closed)
		}
		return strings.Count(log.String(), "a test node is running")
	}
	production := real.Start(t, binaries, 1).URLs()
	t.Setenv("PATH", string(binaries))
	before := warnings(production)
	node := clienttest.Start(t)
	if wrong, right := warnings(production), warnings(node.URL); before != 0 || wrong != 1 || right != 0 {
		t.Errorf("%d warnings before the test, %d with the other cluster, %d with the node", before, wrong, right)
	}
}
