package main

import (
	"bufio"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"lockd/cluster/datadir"
	"lockd/gate"
	"lockd/internal/clusterid"
	"lockd/internal/clusterkey"
	"lockd/internal/memberid"
	"lockd/transport/peer"
)

const (
	tokenVariable = "LOCKD_JOIN_TOKEN"
	// defaultPeerPort is that of members whose operator has chosen none.
	defaultPeerPort = "7411"
	// invitationLifetime is how long a join line can be used. printJoinLines says so in words.
	invitationLifetime = time.Hour
	// joinTimeout is how long a newcomer tries to reach the member of its join line, and limits each try.
	joinTimeout = 20 * time.Second
	// checkJoinTimeout is how long that member tries to catch up with the leader before it answers. With
	// a slow disk this takes several fsyncs. The rest of joinTimeout is for the network.
	checkJoinTimeout = joinTimeout - 5*time.Second
)

// printKey is the command key.
func printKey(stdout io.Writer) error {
	keys, err := clusterkey.New(rand.Reader)
	if err != nil {
		return err
	}
	if file, ok := stdout.(*os.File); ok {
		if status, err := file.Stat(); err == nil && status.Mode().IsRegular() {
			_ = file.Chmod(0o600) // lockd refuses a key that others can read
		}
	}
	_, err = stdout.Write(keys.Text())
	return err
}

// initialize is the command init: it makes this node the first member of a new cluster and prints
// the join lines of two others.
func (p *program) initialize() error {
	identity, err := p.prepareFounder(datadir.Identity{Cluster: clusterid.New(), Closed: true})
	if err == nil {
		err = p.printJoinLines(identity, usualNames(identity.ID))
	}
	if err == nil {
		fmt.Fprint(p.stdout, "Clients need a token. When the others have joined, make one:\n\n  sudo lockctl user add NAME --allow 'lock PREFIX' --file NAME.lockd\n\n")
	}
	return err
}

// prepareFounder gives an empty data directory an identity like want, with a new id. If the same kind of
// init was cut short before its node ran, the identity stays. init sets Closed, and init --from sets Unfinished.
func (p *program) prepareFounder(want datadir.Identity) (*datadir.Identity, error) {
	found, err := datadir.ReadIdentity(p.node.DataDir)
	isRepeat := err == nil && found != nil && !found.HasLog && found.Closed == want.Closed && found.Unfinished == want.Unfinished
	if isRepeat {
		err = p.lockDataDir()
	} else {
		err = p.lockUnusedDataDir()
	}
	if err != nil {
		return nil, err
	}
	if p.peerAdvertise == "" && p.peerListen == "" {
		p.peerAdvertise = net.JoinHostPort(ownIP(), defaultPeerPort)
	}
	if isRepeat && want.Unfinished {
		found.Cluster = want.Cluster // the first attempt may have had another backup
	}
	if err := p.setAddresses(""); err != nil || isRepeat {
		return found, err
	}
	return p.foundAlone(want)
}

// usualNames returns the names of the two members that join the founder with that id.
func usualNames(founder string) []string {
	return slices.DeleteFunc([]string{"n2", "n3", "n1"}, func(name string) bool { return name == memberid.Name(founder) })[:2]
}

func (p *program) printJoinLines(founder *datadir.Identity, names []string) error {
	keys, err := clusterkey.ReadFile(p.keyPath())
	if err != nil {
		return err
	}
	fmt.Fprintf(p.stdout, "This machine is %s, the first member of cluster %s.\n", memberid.Name(founder.ID), founder.Cluster)
	if len(names) > 0 {
		fmt.Fprint(p.stdout, "Within an hour, run one of these on each other machine:\n\n")
	}
	for _, name := range slices.Sorted(slices.Values(names)) {
		id, err := memberid.New(name, rand.Reader)
		if err != nil {
			return err
		}
		line, _ := joinLine(p.peerAdvertise, keys, id)
		fmt.Fprintf(p.stdout, "  %s\n", line)
	}
	fmt.Fprintln(p.stdout)
	return nil
}

// joinLine returns the command with which a new machine joins as the member id, at the member with
// that address and those keys. It can be run until the time returned.
func joinLine(address string, keys *clusterkey.Keys, id string) (line string, until time.Time) {
	until = time.Now().Add(invitationLifetime)
	return fmt.Sprintf("sudo lockd join %s %s", address, keys.Invite(id, until)), until
}

// lockUnusedDataDir locks the data directory, unless this node is a member already.
func (p *program) lockUnusedDataDir() error {
	found, err := datadir.ReadIdentity(p.node.DataDir)
	if err == nil && found != nil && found.HasBegun() {
		err = fmt.Errorf("%s has the data of %s, a member of cluster %s: start it with lockd alone, stop its node and move it away, or give another --data-dir",
			p.node.DataDir, found.ID, found.Cluster)
	}
	if err != nil {
		return err
	}
	if p.hasService() && p.systemctl("is-active", "--quiet") == nil { // with a directory that was moved away
		return errors.New("a node still runs on this machine: stop it with 'systemctl stop lockd'")
	}
	return p.lockDataDir()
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

// join is the command join: it gets the cluster's key from the member at ADDRESS and writes the
// data directory of a new member. When that node runs, it asks the leader to add it to the cluster
// (cluster.Node).
func (p *program) join(ctx context.Context, args cli.Args) error {
	if args.Len() < 1 || args.Len() > 2 {
		return fmt.Errorf("%w: ADDRESS and TOKEN are needed, flags before them: run the line that 'lockd init' or 'lockctl member invite' has printed", errUsage)
	}
	if err := p.lockUnusedDataDir(); err != nil {
		return err
	}
	text, err := p.readToken(args.Get(1))
	if err != nil {
		return err
	}
	token, err := clusterkey.ParseToken(text)
	if err != nil {
		return fmt.Errorf("%w: %w", errUsage, err)
	}
	address := args.First()
	if _, _, err := net.SplitHostPort(address); err != nil {
		address = net.JoinHostPort(strings.Trim(address, "[]"), defaultPeerPort)
	}
	nonce, err := joinNonce(p.node.DataDir, token.ID)
	if err != nil {
		return err
	}
	info, err := redeemToken(ctx, address, token, nonce)
	if err != nil {
		return err
	}
	if p.peerAdvertise == "" && p.peerListen == "" {
		p.peerAdvertise = net.JoinHostPort(info.LocalIP, defaultPeerPort)
	}
	if err := p.setAddresses(""); err != nil {
		return err
	}
	keys, err := clusterkey.Parse([]byte(info.Keys))
	if err != nil {
		return fmt.Errorf("cluster key from %s: %w", address, err)
	}
	if p.clusterKey != "" {
		if err := checkKeyFile(p.clusterKey, keys); err != nil {
			return err
		}
		keys = nil // the file is the operator's
	}
	if _, err = p.createMember(datadir.Identity{ID: token.ID, Cluster: info.ClusterID, Nonce: nonce}, keys, info.Book); err != nil {
		return err
	}
	fmt.Fprintf(p.stdout, "This machine is %s in cluster %s.\n", memberid.Name(token.ID), info.ClusterID)
	return nil
}

// checkKeyFile returns an error unless the file has the key that the cluster signs with.
func checkKeyFile(path string, cluster *clusterkey.Keys) error {
	own, err := clusterkey.ReadFile(path)
	if err == nil && !slices.Contains(own.IDs(), cluster.IDs()[0]) {
		err = fmt.Errorf("%s has the key of another cluster", path)
	}
	if err != nil {
		return fmt.Errorf("--cluster-key: %w: copy the file of a member there, or leave the setting out, and join fetches the key", err)
	}
	return nil
}

// joinNonce returns the nonce with which this machine joins as the member id: the one in its data
// directory, which the cluster may know already, or a new one.
func joinNonce(dataDir, id string) (uint64, error) {
	last, err := datadir.ReadIdentity(dataDir)
	if err != nil {
		return 0, err
	}
	if last != nil && last.ID == id {
		return last.Nonce, nil
	}
	var nonce [8]byte
	_, _ = rand.Read(nonce[:]) // never fails
	return binary.LittleEndian.Uint64(nonce[:]), nil
}

// redeemToken tries until the member at address answers, or for joinTimeout. The last try is not cut
// short, because a member with a slow disk answers late.
func redeemToken(ctx context.Context, address string, token *clusterkey.Token, nonce uint64) (*peer.ClusterInfo, error) {
	trying, stop := context.WithTimeout(ctx, joinTimeout)
	defer stop()
	for {
		try, cancel := context.WithTimeout(ctx, joinTimeout)
		info, err := peer.RedeemToken(try, address, token, nonce, gate.MaxLevel)
		cancel()
		if err == nil || !isRetryable(err) {
			return info, err
		}
		select {
		case <-trying.Done():
			return nil, fmt.Errorf("%w: does lockd run there, has its cluster a leader, and does the firewall let TCP through?", err)
		case <-time.After(time.Second / 2):
		}
	}
}

// isRetryable reports whether the member was down or silent, or has just started.
func isRetryable(err error) bool {
	var failed *net.OpError
	return errors.As(err, &failed) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) ||
		errors.Is(err, context.DeadlineExceeded) || errors.Is(err, peer.ErrNotServing)
}

// readToken returns the token from the command line, or from where secrets are safer.
func (p *program) readToken(argument string) (string, error) {
	if argument != "" {
		return argument, nil
	}
	for _, variable := range p.env {
		if value, found := strings.CutPrefix(variable, tokenVariable+"="); found && value != "" {
			return value, nil
		}
	}
	fmt.Fprint(p.stdout, "Token: ")
	line, err := bufio.NewReader(io.LimitReader(p.stdin, 4096)).ReadString('\n')
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return line, err
}
