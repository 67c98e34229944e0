package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/urfave/cli/v2"

	"lockd/cluster"
	"lockd/cluster/datadir"
	"lockd/fsm"
	"lockd/gate"
	"lockd/internal/backup"
	"lockd/internal/clusterid"
	"lockd/internal/memberid"
	"lockd/transport/peer"
	"lockd/transport/peer/addressbook"
)

const (
	// maxJumps keeps a typing error from using up the tokens.
	maxJumps = 100
	// askTimeout is how long recover waits for another member, a slow name server included.
	askTimeout = 6 * time.Second
)

// errOnlyPlan ends recover without --apply.
var errOnlyPlan = errors.New("nothing was changed")

func (o *options) jumpsFlag() cli.Flag {
	return &cli.Uint64Flag{
		Name: "jumps", Destination: &o.jumps, Value: 1,
		Usage: "raise tokens by `N` times 2^40: 1, plus the jumps of every restore and recovery since these data were written",
	}
}

func (o *options) successorState(table *fsm.FSM) (fsm.State, error) {
	if o.jumps < 1 || o.jumps > maxJumps {
		return fsm.State{}, fmt.Errorf("%w: --jumps %d: between 1 and %d", errUsage, o.jumps, maxJumps)
	}
	return table.SuccessorState(o.jumps*gate.Jump, gate.Wall(time.Now().UnixMilli()))
}

// restore is init with --from. It reads the whole backup before it writes anything.
func (p *program) restore(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	info, snapshot, err := backup.Read(file)
	if err != nil {
		return err
	}
	table := fsm.New(fsm.Config{})
	if err := table.Restore(io.NopCloser(snapshot)); err != nil {
		return fmt.Errorf("%s, of lockd %s: %w", path, info.Version, err)
	}
	first, err := p.successorState(table)
	if err != nil {
		return err
	}
	identity, err := p.prepareFounder(datadir.Identity{Cluster: clusterid.Next(info.Cluster, p.jumps), Unfinished: true})
	if err != nil {
		return err
	}
	if err := cluster.InstallSeed(p.node.DataDir, *identity, first, func() error { return nil }); err != nil {
		return err
	}
	fmt.Fprintf(p.stdout, "Restored the backup of %s. Holds: %d. Users: %d.\n", info.TakenAt.Format(time.RFC3339), info.Holds, info.Users)
	if p.clusterKey == "" {
		fmt.Fprintln(p.stdout, "The users' tokens still work, but the cluster has a new authority: see 'lockctl ca' and 'lockctl user rotate'.")
	}
	return p.printRestored(identity, first, usualNames(identity.ID))
}

func (p *program) printRestored(identity *datadir.Identity, first fsm.State, others []string) error {
	if err := p.printJoinLines(identity, others); err != nil {
		return err
	}
	_, err := fmt.Fprintf(p.stdout, "The cluster is frozen. Its next token is %d. When the others have joined, run:\n\n"+
		"  sudo lockctl thaw\n  sudo lockctl snapshot save FILE   # an older backup needs a higher --jumps from now on\n\n",
		first.View.Counters().Token+1)
	return err
}

// recoverCluster is the command recover: this member begins a new cluster with all that it has.
func (p *program) recoverCluster(ctx context.Context, apply bool) error {
	dir := p.node.DataDir
	if err := p.lockDataDir(); errors.Is(err, datadir.ErrInUse) {
		return fmt.Errorf("the node in %s runs: stop it first, as with 'systemctl stop lockd'", dir)
	} else if err != nil {
		return err
	}
	identity, err := datadir.ReadIdentity(dir)
	switch {
	case err != nil:
		return err
	case identity == nil || !identity.HasLog:
		return fmt.Errorf("%s has no log: run this on a member that has its data, or restore a backup with 'lockd init --from FILE'", dir)
	case identity.Superseded != "" && p.jumps < 2:
		return fmt.Errorf("%s. If that cluster is lost, too, add --jumps 2", identity.Superseded)
	}
	book, err := addressbook.Open(filepath.Join(dir, datadir.AddressesFile), identity.ID, "")
	if err != nil {
		return err
	}
	table, last, err := cluster.Replay(dir)
	if err != nil {
		return fmt.Errorf("use another member's data or a backup, because those in %s cannot be recovered: %w", dir, err)
	}
	others := p.printPlan(identity, book, table, last)
	if err := p.refuseIfAnswered(ctx, identity, book); err != nil {
		return err
	}
	first, err := p.successorState(table)
	if err = cmp.Or(err, p.setAddresses(book.Address(identity.ID))); err != nil {
		return err
	}
	if !apply {
		fmt.Fprintln(p.stdout, "No other member answers. Nothing was changed. To go on, add --apply.")
		return errOnlyPlan
	}
	next := datadir.Identity{ID: identity.ID, Cluster: clusterid.Next(identity.Cluster, p.jumps), Closed: identity.Closed, HasLog: true}
	err = cluster.InstallSeed(dir, next, first, func() error { return forgetOthers(dir, book, identity.ID) })
	if err != nil {
		return err
	}
	return p.printRestored(&next, first, others)
}

func forgetOthers(dir string, book *addressbook.Book, self string) error {
	err := os.RemoveAll(filepath.Join(dir, datadir.MeetingsFile))
	for _, entry := range book.Entries() {
		if entry.ID != self {
			err = errors.Join(err, book.Forget(entry.ID))
		}
	}
	return err
}

// printPlan returns the names of the other members.
func (p *program) printPlan(identity *datadir.Identity, book *addressbook.Book, table *fsm.FSM, last time.Time) (others []string) {
	state, when := table.State(), ""
	var lost []string
	for m := range table.Members().All() {
		if m.Name() != memberid.Name(identity.ID) && !m.Removed {
			others, lost = append(others, m.Name()), append(lost, fmt.Sprintf("%s (%s)", m.Name(), book.Address(m.ID)))
		}
	}
	if !last.IsZero() {
		when = ", of " + last.UTC().Format(time.RFC3339)
	}
	size := state.View.Size()
	fmt.Fprintf(p.stdout, `The plan for cluster %s:
  stays:        %s, as the only member of a new cluster, which is frozen until 'lockctl thaw'
  must join:    %s
  kept:         the log up to index %d (term %d%s), with %d holds and %d sessions
  dropped:      %d waiting requests, and the answers kept for repeats
  may be lost:  every grant, release and change of a user that the others committed after that index

If another member still has its data, start both instead: a majority loses nothing. Among fewer, recover the
one with the highest term, and then index.

`, identity.Cluster, memberid.Name(identity.ID), cmp.Or(strings.Join(lost, ", "), "none"),
		state.Index, state.View.Counters().Term, when, size.Holds, size.Sessions, size.Requests)
	return others
}

// refuseIfAnswered returns an error if another node with the cluster's key has a log. It asks as a
// node without a cluster, which changes nothing there.
func (o *options) refuseIfAnswered(ctx context.Context, identity *datadir.Identity, book *addressbook.Book) error {
	keys := &keyFile{path: o.keyPath()}
	config := o.peerConfig(hclog.NewNullLogger())
	config.Addr, config.ID, config.Keys = "127.0.0.1:0", identity.ID, keys.Load
	config.DialTimeout, config.ConnectTimeout = askTimeout, askTimeout
	var err error
	config.Book, err = addressbook.Open("", identity.ID, config.Addr)
	if err := cmp.Or(err, keys.read()); err != nil {
		return err
	}
	peers, err := peer.Listen(config)
	if err != nil {
		return err
	}
	defer peers.Close()
	addresses := slices.Clone(o.contacts)
	for _, entry := range book.Entries() {
		addresses = append(addresses, entry.Address)
	}
	answers := make([]error, len(addresses))
	var asking sync.WaitGroup
	for i, address := range addresses {
		asking.Go(func() {
			switch g, err := peers.Greet(ctx, address); {
			case errors.Is(err, peer.ErrRefused):
				answers[i] = fmt.Errorf("a member answers, so nothing was changed: %w", err)
			case err != nil, g.ClusterID == "" || !g.HasBegun:
			case clusterid.Supersedes(g.ClusterID, identity.Cluster):
				answers[i] = fmt.Errorf("%s at %s has gone on without this node, so nothing was changed: move %s away and join it", g.ID, address, o.node.DataDir)
			default:
				answers[i] = fmt.Errorf("%s answers at %s, so nothing was changed: start this node, or stop that one if the two are no majority", g.ID, address)
			}
		})
	}
	asking.Wait()
	return cmp.Or(append(answers, ctx.Err())...)
}
