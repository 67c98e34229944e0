package etcd

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"lockd/bench/system"
)

// fleetClient implements system.FleetClient.
type fleetClient struct {
	*client
	ttl  time.Duration
	hold system.Hold
}

func (c *installed) MemoryLimitMiB() int { return c.memoryMiB }

func (c *installed) ClientAddress(node int) string {
	return fmt.Sprintf("127.0.0.1:%d", c.port+portsPerNode*node)
}

// Site returns the argument for InstalledDriver.NewFleetClient.
func (c *installed) Site() system.Site { return system.Site{Dir: c.dir, Port: c.port} }

func (c *installed) NewFleetClient(dial system.DialFunc, ttl time.Duration) (system.FleetClient, error) {
	if c.tls == nil {
		return nil, errors.ErrUnsupported
	}
	return InstalledDriver{}.NewFleetClient(c.Site(), dial, ttl)
}

// NewFleetClient is system.FleetService.NewFleetClient for the cluster that runs at site, with TLS.
// Another process may have started that cluster. site.Port must not be zero.
func (InstalledDriver) NewFleetClient(
	site system.Site, dial system.DialFunc, ttl time.Duration,
) (system.FleetClient, error) {
	ca, err := os.ReadFile(certificateFile(site.Dir, caName))
	if err != nil {
		return nil, err
	}
	file := certificateFile(site.Dir, userName)
	user, err := tls.LoadX509KeyPair(file, file)
	if err != nil {
		return nil, err
	}
	config := &tls.Config{RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{user}}
	config.RootCAs.AppendCertsFromPEM(ca)
	c := &cluster{port: site.Port, tls: config}
	dialTCP := func(ctx context.Context, address string) (net.Conn, error) { return dial(ctx, "tcp", address) }
	own, err := clientv3.New(clientv3.Config{
		Endpoints:   c.endpoints(),
		TLS:         config,
		DialOptions: []grpc.DialOption{grpc.WithContextDialer(dialTCP)},
		Logger:      zap.NewNop(),
	})
	if err != nil {
		return nil, err
	}
	return &fleetClient{client: &client{etcd: own, own: true, held: make(map[string]heldLock)}, ttl: ttl}, nil
}

func (f *fleetClient) Lock(ctx context.Context, lock string) (err error) {
	if f.session == nil || f.Lost() {
		if err := f.open(ctx, f.ttl); err != nil {
			return err
		}
	}
	f.hold, err = f.client.Lock(ctx, lock)
	return err
}

func (f *fleetClient) Lost() bool {
	select {
	case <-f.session.Done():
		return true
	default:
		return false
	}
}

func (f *fleetClient) Unlock(ctx context.Context) error { return f.client.Unlock(ctx, f.hold) }
