package daemon

import (
	"cmp"
	"errors"
	"fmt"
	"net"

	"lockd/api"
	"lockd/cluster"
	"lockd/cmd/lockd/internal/config"
	"lockd/cmd/lockd/internal/host"
	"lockd/internal/memberid"
	"lockd/internal/unixsocket"
)

// checkNextStart returns what would keep this node from starting again. Unlike check-config, the node has the
// flags, the user and the sandbox of that start, and knows which ports are its own.
func (d *daemon) checkNextStart() (found []cluster.Obstacle) {
	note := func(kind string, err error) {
		if err != nil {
			found = append(found, newObstacle(kind, fmt.Errorf("the next start would fail: %w", err),
				"correct that, and run `sudo lockd check-config` there"))
		}
	}
	next, err := d.nextConfig()
	if err != nil {
		note(api.ObstacleConfig, err)
		next = d.config
	}
	note(api.ObstacleHost, d.checkHost(next))
	if port := next.Client; port.TLSCert != "" {
		files := &Certificate{cert: port.TLSCert, key: port.TLSKey}
		err := cmp.Or(next.RequireFiles("tls-cert", "tls-key"), files.check(&port, d.beganWithOtherAuthority))
		if err != nil {
			found = append(found, newObstacle(api.ObstacleCertificate, err, CertificateRemedy))
		}
	}
	err = cmp.Or(next.RequireFiles("cluster-key"), d.member.Keys.CheckFile(next.KeyPath(), d.checkKeysFit))
	if err != nil {
		found = append(found, newObstacle(api.ObstacleKey, err, "copy the file from another member"))
	}
	return found
}

func (d *daemon) nextConfig() (*config.Config, error) {
	next, err := d.process.NextConfig()
	if err != nil {
		return nil, err
	}
	return next, next.ResolveAddresses(d.config.Peer.Advertise)
}

func (d *daemon) checkHost(next *config.Config) error {
	now, name := d.config, memberid.Name(d.member.Identity.ID)
	switch {
	case next.DataDir != now.DataDir && !host.IsSameFile(next.DataDir, now.DataDir):
		return fmt.Errorf("--data-dir is %s, and the node's data is in %s", next.DataDir, now.DataDir)
	case next.NameGiven && next.Name != name:
		return fmt.Errorf("--name is %s, and the node is %s", next.Name, name)
	}
	trial := *next
	trial.Client.Listen, trial.Peer.Listen = d.toTry(next.Client.Listen), d.toTry(next.Peer.Listen)
	err := host.CheckPaths(next, d.process.Creates)
	if next.Socket != "" && !host.IsSameFile(next.Socket, d.socketPath) && unixsocket.IsServed(next.Socket) {
		err = errors.Join(err, fmt.Errorf("--socket %s: %w", next.Socket, unixsocket.ErrInUse))
	}
	if next.Client.Listen != now.Client.Listen || next.Peer.Listen != now.Peer.Listen {
		err = errors.Join(err, errors.Join(host.CheckPorts(&trial)...))
	}
	return err
}

// toTry returns address, with any free port in place of one that this node uses now.
func (d *daemon) toTry(address string) string {
	ip, port, _ := net.SplitHostPort(address)
	for _, own := range []string{d.config.Client.Listen, d.config.Peer.Listen} {
		if _, used, _ := net.SplitHostPort(own); used == port {
			return net.JoinHostPort(ip, "0")
		}
	}
	return address
}
