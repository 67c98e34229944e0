package enroll

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"

	"lockd/cluster"
	"lockd/cluster/datadir"
	"lockd/cluster/raftstore"
	"lockd/cmd/lockd/internal/config"
	"lockd/fsm"
	"lockd/internal/applyguard"
	"lockd/internal/clusterid"
	"lockd/internal/memberid"
	"lockd/transport/peer"
	"lockd/transport/peer/addressbook"
)

// ErrOnlyPlan says that Recover has found no obstacle and has changed nothing.
var ErrOnlyPlan = errors.New("nothing was changed")

const preferMajority = "If another member still has its data, start both instead: a majority loses nothing. " +
	"Among fewer, recover the\none with the highest term, and then index.\n\n"

// Recover makes this stopped member the first of a new, frozen cluster that starts from the member's own
// data. It prints the plan, and refuses if another member responds. Without consent.Apply it then returns
// ErrOnlyPlan. If a log entry hits a bug, the plan drops the log from that entry on.
func (d *Dir) Recover(ctx context.Context, tokens TokenOptions, consent Consent) error {
	dir := d.config.DataDir
	if err := d.lockIfExists(); errors.Is(err, datadir.ErrInUse) {
		return fmt.Errorf("the node in %s runs: stop it first, as with 'systemctl stop lockd'", dir)
	} else if err != nil {
		return err
	}
	identity, err := datadir.ReadIdentity(dir)
	switch {
	case err != nil:
		return err
	case identity == nil || !identity.HasLog:
		return fmt.Errorf("%s has no log: run this on a member that has its data, "+
			"or restore a backup with 'lockd init --from FILE'", dir)
	case identity.Superseded != "" && tokens.jumps() < 2:
		return fmt.Errorf("%s. If that cluster is lost, too, add --jumps 2", identity.Superseded)
	}
	book, err := d.openBook(identity.ID, "")
	if err != nil {
		return err
	}
	table, last, err := cluster.Replay(dir)
	tail, dropsTail := errors.AsType[*applyguard.Tail](err)
	if err != nil && !dropsTail {
		return explainReplay(dir, err)
	}
	others := d.printPlan(identity, book, table, last)
	ifAnswered := "start this node, or stop that one if the two are no majority"
	if dropsTail {
		d.printTail(tail)
		ifAnswered = "if 'lockctl status' there shows a leader, do not recover, but start this node with the " +
			"version of that one. Otherwise stop lockd on all nodes"
	} else {
		fmt.Fprint(d.stdout, preferMajority)
	}
	if err := checkAlone(ctx, d.config, identity, book, ifAnswered); err != nil {
		return err
	}
	first, err := tokens.successorState(table, last, d.stdout)
	if err = cmp.Or(err, d.config.ResolveAddresses(book.Address(identity.ID))); err != nil {
		return err
	}
	if dropsTail {
		if err := d.rehearse(first); err != nil {
			return err
		}
	}
	if !consent.Apply {
		fmt.Fprintf(d.stdout, "No other member answers. Nothing was changed. To go on, add %s.\n", consentFlags(tail))
		return ErrOnlyPlan
	}
	if dropsTail && consent.DropFrom != tail.Index {
		return fmt.Errorf("the plan drops log entries, so nothing was changed: to agree, add --drop-from %d", tail.Index)
	}
	next := datadir.Identity{
		ID: identity.ID, Cluster: successorID(identity.Cluster, first), Closed: identity.Closed, HasLog: true,
	}
	err = cluster.InstallSeed(dir, next, first, func() error { return forgetOthers(dir, book) })
	if err != nil {
		return err
	}
	return d.printRestored(&next, first, others)
}

// explainReplay advises against the data in dir only if err says that they are unusable.
func explainReplay(dir string, err error) error {
	for _, damage := range []error{raftstore.ErrDamaged, datadir.ErrIncomplete, fsm.ErrMalformed, cluster.ErrTableWrong} {
		if errors.Is(err, damage) {
			return fmt.Errorf("use another member's data or a backup, because those in %s cannot be recovered: %w",
				dir, err)
		}
	}
	return fmt.Errorf("%w. Nothing was changed: keep %s, and run 'lockd recover' again afterwards", err, dir)
}

func forgetOthers(dir string, book *addressbook.Book) error {
	err := os.RemoveAll(filepath.Join(dir, datadir.MeetingsFile))
	for _, entry := range book.Entries() {
		err = errors.Join(err, book.Forget(entry.ID)) // a book keeps its own member
	}
	return err
}

// printPlan prints what Recover keeps and drops. It returns the names of the other members.
func (d *Dir) printPlan(self *datadir.Identity, book *addressbook.Book, table *fsm.FSM, last time.Time) []string {
	state, when := table.State(), ""
	var others, lost []string
	for m := range table.Members().All() {
		if m.Name() != memberid.Name(self.ID) && !m.Removed {
			others, lost = append(others, m.Name()), append(lost, fmt.Sprintf("%s (%s)", m.Name(), book.Address(m.ID)))
		}
	}
	if !last.IsZero() {
		when = ", of " + last.UTC().Format(time.RFC3339)
	}
	size := state.View.Size()
	fmt.Fprintf(d.stdout, `The plan for cluster %s:
  stays:        %s, as the only member of a new cluster, which is frozen until 'lockctl thaw'
  must join:    %s
  kept:         the log up to index %d (term %d%s), with %d holds and %d sessions
  dropped:      %d waiting requests, and the answers kept for repeats
  may be lost:  every grant, release and change of a user that the others committed after that index

`, self.Cluster, memberid.Name(self.ID), cmp.Or(strings.Join(lost, ", "), "none"),
		state.Index, state.View.Counters().Term, when, size.Holds, size.Sessions, size.Requests)
	return others
}

// checkAlone returns an error if another node with the cluster key has a log. It asks as a node without
// a cluster, which changes nothing there. advice is the next step if a member of the same cluster responds.
func checkAlone(
	ctx context.Context, c *config.Config, identity *datadir.Identity, book *addressbook.Book, advice string,
) error {
	keys, err := readKeyFile(c.KeyPath(), "")
	if err != nil {
		return err
	}
	port := PeerConfig(c, identity.ID, keys.Current, hclog.NewNullLogger())
	port.Addr, port.DialTimeout, port.ConnectTimeout = "127.0.0.1:0", askTimeout, askTimeout
	peers, err := Listen(port, port.Addr)
	if err != nil {
		return err
	}
	defer peers.Close()
	addresses := slices.Clone(c.Peer.Contacts)
	for _, entry := range book.Entries() {
		addresses = append(addresses, entry.Address)
	}
	refusals := make([]error, len(addresses))
	var asking sync.WaitGroup
	for i, address := range addresses {
		asking.Go(func() {
			switch g, err := peers.Greet(ctx, address); {
			case errors.Is(err, peer.ErrRefused):
				refusals[i] = fmt.Errorf("a member answers, so nothing was changed: %w", err)
			case errors.Is(err, syscall.EMFILE), errors.Is(err, syscall.ENFILE):
				refusals[i] = fmt.Errorf("cannot ask whether a member runs, so nothing was changed: %w", err)
			case err != nil, g.ClusterID == "" || !g.HasBegun:
			case clusterid.Supersedes(g.ClusterID, identity.Cluster):
				refusals[i] = fmt.Errorf("%s at %s has gone on without this node, so nothing was changed: "+
					"run 'lockd set-aside' for %s, and join it", g.ID, address, c.DataDir)
			default:
				refusals[i] = fmt.Errorf("%s answers at %s, so nothing was changed: %s", g.ID, address, advice)
			}
		})
	}
	asking.Wait()
	return cmp.Or(append(refusals, ctx.Err())...)
}
