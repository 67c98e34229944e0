package enroll

import (
	"crypto/rand"
	"fmt"
	"net"
	"slices"
	"time"

	"lockd/cluster/datadir"
	"lockd/internal/clusterid"
	"lockd/internal/clusterkey"
	"lockd/internal/memberid"
)

// Init makes this node the first member of a new cluster that requires authentication, and prints the
// join lines of two others.
func (d *Dir) Init() error {
	identity, err := d.prepareFounder(datadir.Identity{Cluster: clusterid.New(), Closed: true})
	if err != nil {
		return err
	}
	if err := d.printJoinLines(identity, usualNames(identity.ID)); err != nil {
		return err
	}
	fmt.Fprint(d.stdout, "Clients need a token. When the others have joined, make one:\n\n"+
		"  sudo lockctl user add NAME --allow 'lock PREFIX' --file NAME.lockd\n\n")
	return nil
}

// prepareFounder gives an empty directory an identity like want, with a new id. If the same command was
// cut short before its node ran, the identity stays. Init sets Closed, and Restore sets Unfinished.
func (d *Dir) prepareFounder(want datadir.Identity) (*datadir.Identity, error) {
	found, err := datadir.ReadIdentity(d.config.DataDir)
	isRepeat := err == nil && found != nil && !found.HasLog &&
		found.Closed == want.Closed && found.Unfinished == want.Unfinished
	if isRepeat {
		err = d.lockIfExists()
	} else {
		err = d.lockUnused()
	}
	if err != nil {
		return nil, err
	}
	if !d.config.Peer.HasAddress() {
		d.config.Peer.AdvertiseIP(ownIP())
	}
	if isRepeat && want.Unfinished {
		found.Cluster = want.Cluster // the first attempt may have had another backup
	}
	if err := d.config.ResolveAddresses(""); err != nil || isRepeat {
		return found, err
	}
	return d.foundAlone(want)
}

// foundAlone makes this node the first member of a new cluster. It returns the completed identity.
func (d *Dir) foundAlone(identity datadir.Identity) (*datadir.Identity, error) {
	id, err := memberid.New(d.config.Name, rand.Reader)
	if err != nil {
		return nil, err
	}
	var keys *clusterkey.Keys
	if d.config.ClusterKey == "" {
		if keys, err = clusterkey.New(rand.Reader); err != nil {
			return nil, err
		}
	}
	identity.ID, identity.Founder = id, true
	return &identity, d.create(identity, keys, nil)
}

// ownIP returns the address from which this machine reaches others, or that of loopback.
func ownIP() string {
	// No packet is sent: the kernel only chooses the address for a route.
	if conn, err := net.Dial("udp", "192.0.2.1:9"); err == nil {
		defer conn.Close()
		return conn.LocalAddr().(*net.UDPAddr).IP.String()
	}
	addresses, _ := net.InterfaceAddrs()
	for _, address := range addresses {
		if network, ok := address.(*net.IPNet); ok && network.IP.IsGlobalUnicast() {
			return network.IP.String()
		}
	}
	return "127.0.0.1"
}

// usualNames returns the names of the two members that join the founder with that id.
func usualNames(founder string) []string {
	isFounder := func(name string) bool { return name == memberid.Name(founder) }
	return slices.DeleteFunc([]string{"n2", "n3", "n1"}, isFounder)[:2]
}

func (d *Dir) printJoinLines(founder *datadir.Identity, names []string) error {
	keys, err := clusterkey.ReadFile(d.config.KeyPath())
	if err != nil {
		return err
	}
	keys = keys.WithJoinScope(clusterid.JoinScope(founder.Cluster))
	fmt.Fprintf(d.stdout, "This machine is %s, the first member of cluster %s.\n",
		memberid.Name(founder.ID), founder.Cluster)
	if len(names) > 0 {
		fmt.Fprint(d.stdout, "Within an hour, run one of these on each other machine:\n\n")
	}
	for _, name := range slices.Sorted(slices.Values(names)) {
		id, err := memberid.New(name, rand.Reader)
		if err != nil {
			return err
		}
		line, _ := joinLine(d.config.Peer.Advertise, keys, id)
		fmt.Fprintf(d.stdout, "  %s\n", line)
	}
	fmt.Fprintln(d.stdout)
	return nil
}

// joinLine returns the command with which a new machine joins as the member id, at the member with
// that address and those keys. It can be run until the time returned.
func joinLine(address string, keys *clusterkey.Keys, id string) (line string, until time.Time) {
	until = time.Now().Add(invitationLifetime)
	return fmt.Sprintf("sudo lockd join %s %s", address, keys.Invite(id, until)), until
}
