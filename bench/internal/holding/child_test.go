package holding

import (
	"context"
	"fmt"
	"maps"
	"net"
	"testing"
	"time"

	"lockd/bench/system"
)

func TestMain(m *testing.M) {
	RunIfChild(fakeDriver{})
	m.Run()
}

type fakeDriver struct{}

func (fakeDriver) Name() string { return "fake" }

func (fakeDriver) NewFleetClient(site system.Site, dial system.DialFunc, _ time.Duration) (system.FleetClient, error) {
	return &fakeClient{dial: dial, address: fmt.Sprint("127.0.0.1:", site.Port)}, nil
}

// fakeClient connects once. The client of lock5 closes its connection and loses its lock.
type fakeClient struct {
	system.FleetClient
	dial          system.DialFunc
	address, lock string
}

func (c *fakeClient) Lock(ctx context.Context, lock string) error {
	c.lock = lock
	conn, err := c.dial(ctx, "tcp", c.address)
	if err == nil && c.Lost() {
		return conn.Close()
	}
	return err
}

func (c *fakeClient) Lost() bool { return c.lock == "lock5" }

func TestAChildReportsItsCountsAndExitsWhenItsInputCloses(t *testing.T) {
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	config := Config{First: 3, Count: 3, Prefix: "lock", Wait: time.Minute}
	child, err := StartChild(ctx, config, "fake", system.Site{Port: listener.Addr().(*net.TCPAddr).Port})
	if err != nil {
		t.Fatal(err)
	}
	var stats Stats
	for err == nil && stats.Granted < config.Count {
		stats, err = child.Stats()
	}
	open := map[string]int{listener.Addr().String(): 2}
	if err != nil || stats.Lost != 1 || stats.Connections != 3 || !maps.Equal(stats.Open, open) ||
		!maps.Equal(stats.Only, open) {
		t.Errorf("%+v, %v; want 1 lost lock, 3 dials and the open connections %v", stats, err, open)
	}
	child.Close()
	if !child.cmd.ProcessState.Success() {
		t.Errorf("the child did not exit by itself: %v", child.cmd.ProcessState)
	}
}
