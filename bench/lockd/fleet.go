package lockd

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	library "lockd/client"

	"lockd/bench/system"
)

// fleetClient implements system.FleetClient.
type fleetClient struct {
	*library.Client
	guard *library.Guard
}

func (c *installed) MemoryLimitMiB() int { return c.driver.MemoryMiB }

func (c *installed) ClientAddress(node int) string {
	return fmt.Sprintf("127.0.0.1:%d", c.port+portsPerNode*node)
}

// Site returns the argument for InstalledDriver.NewFleetClient.
func (c *installed) Site() system.Site { return system.Site{Dir: c.dir, Port: c.port} }

func (c *installed) NewFleetClient(dial system.DialFunc, ttl time.Duration) (system.FleetClient, error) {
	return c.driver.NewFleetClient(c.Site(), dial, ttl)
}

// NewFleetClient is system.FleetService.NewFleetClient for the cluster that runs at site. Another
// process may have started that cluster.
func (InstalledDriver) NewFleetClient(
	site system.Site, dial system.DialFunc, ttl time.Duration,
) (system.FleetClient, error) {
	c := &installed{dir: site.Dir}
	own, err := library.New(library.Config{
		Credentials: c.credentials(), TTL: ttl, DialContext: dial, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return nil, err
	}
	return &fleetClient{Client: own}, nil
}

func (f *fleetClient) Lock(ctx context.Context, lock string) (err error) {
	f.guard, err = f.Client.Lock(ctx, lock)
	return err
}

func (f *fleetClient) Lost() bool { return f.guard.Err() != nil }

func (f *fleetClient) Unlock(ctx context.Context) error { return f.guard.Release(ctx) }
