package enroll

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"lockd/cmd/lockd/internal/host"
	"lockd/internal/chans"
	"lockd/internal/clusterkey"
	"lockd/internal/memberid"
	"lockd/transport/peer"
	"lockd/transport/peer/addressbook"
)

// mtuRemedy follows peer.ErrStalled. The handshake has the first packets of full size.
const mtuRemedy = "A tunnel or a VPN may drop large packets: test that in both directions with " +
	"'ping -M do -s 1472 HOST', and lower the MTU of the interfaces to what gets through."

// stalled describes peer.ErrStalled on the way from one member to another.
func stalled(from, to addressbook.Entry) []string {
	return []string{fmt.Sprintf("%s connects to %s at %s: %v. %s",
		memberid.Name(from.ID), memberid.Name(to.ID), to.Address, peer.ErrStalled, mtuRemedy)}
}

// A reachCheck finds out whether a newcomer and the members can connect to each other, in both
// directions. The newcomer takes part as a node without a cluster, so its join line stays unused.
type reachCheck struct {
	port *peer.Peer
	self addressbook.Entry
	// contact is the address in the join line.
	contact string
}

// A finding is the result of a reachCheck for one member.
type finding struct {
	// problems keep the newcomer out, and note does not.
	problems []string
	note     string
	// isMoving says that the member has adopted the address in the join line, and restarts.
	isMoving bool
}

// Listen opens a peer port with config for a node without a cluster, which only greets other nodes. It
// announces address, unless that is empty.
func Listen(config peer.Config, address string) (port *peer.Peer, err error) {
	if config.Book, err = addressbook.Open("", config.ID, address); err != nil {
		return nil, err
	}
	port, err = peer.Listen(config)
	return port, host.ExplainListen("--peer-listen", err)
}

// listenWithoutCluster is Listen at address for the node id, which has no log.
func (d *Dir) listenWithoutCluster(id, address string, keys *clusterkey.Keys) (*peer.Peer, error) {
	config := PeerConfig(d.config, id, func() *clusterkey.Keys { return keys }, hclog.NewNullLogger())
	config.Addr, config.HasBegun = address, func() bool { return false }
	return Listen(config, "")
}

// checkReach returns the members' addresses, if the newcomer id and all members that are up reach each
// other. It tries for reachTimeout, because a member may be restarting.
func (d *Dir) checkReach(ctx context.Context, id, contact string, keys *clusterkey.Keys) ([]addressbook.Entry, error) {
	port, err := d.listenWithoutCluster(id, d.config.Peer.Listen, keys)
	if err != nil {
		return nil, err
	}
	defer port.Close()
	check := reachCheck{port, addressbook.Entry{ID: id, Address: d.config.Peer.Advertise}, contact}
	fmt.Fprintf(d.stdout, "Checking that the members and this machine, at %s, reach each other.\n", check.self.Address)
	deadline, hasMoved := time.Now().Add(reachTimeout), false
	for {
		book, findings := check.round(ctx)
		var problems, notes []string
		for _, f := range findings {
			problems, notes = append(problems, f.problems...), append(notes, f.note)
			if f.isMoving && !hasMoved {
				fmt.Fprint(d.stdout, f.note)
				deadline, hasMoved = time.Now().Add(moveTimeout), true
			}
		}
		switch {
		case ctx.Err() != nil:
			return nil, errInterrupted
		case len(problems) == 0:
			fmt.Fprint(d.stdout, strings.Join(notes, ""))
			return book, nil
		case time.Now().After(deadline):
			return nil, fmt.Errorf("%s has not joined:\n  %s\nNothing was written. "+
				"When that is corrected, run the same line again", memberid.Name(id), strings.Join(problems, "\n  "))
		}
		chans.Sleep(ctx, joinRetry)
	}
}

// Diagnose checks the network once more, and says who cannot reach which address. The node must have
// stopped.
func (n *Newcomer) Diagnose(ctx context.Context) string {
	c := n.dir.config
	port, err := n.dir.listenWithoutCluster(n.identity.ID, c.Peer.Listen, n.keys)
	if err != nil {
		return err.Error()
	}
	defer port.Close()
	check := reachCheck{port, addressbook.Entry{ID: n.identity.ID, Address: c.Peer.Advertise}, n.contact}
	_, findings := check.round(ctx)
	var problems []string
	for _, f := range findings {
		if problems = append(problems, f.problems...); f.note != "" {
			problems = append(problems, strings.TrimSpace(f.note))
		}
	}
	if len(problems) == 0 {
		return "The network works. 'lockctl status' on a member shows whether the cluster has a leader."
	}
	return strings.Join(problems, "\n  ")
}

// round checks each member once.
func (r *reachCheck) round(ctx context.Context) ([]addressbook.Entry, []finding) {
	contact, err := r.port.Greet(ctx, r.contact)
	if err != nil {
		problem := fmt.Sprintf("%s cannot reach the member at %s any more: %v. Check that it runs, the firewall, "+
			"and its peer-advertise.", memberid.Name(r.self.ID), r.contact, err)
		return nil, []finding{{problems: []string{problem}}}
	}
	findings := make([]finding, len(contact.Book))
	var checking sync.WaitGroup
	for i, member := range contact.Book {
		switch member.ID {
		case r.self.ID:
		case contact.ID:
			checking.Go(func() { findings[i] = r.checkContact(ctx, member) })
		default:
			checking.Go(func() { findings[i] = r.checkOther(ctx, member) })
		}
	}
	checking.Wait()
	return contact.Book, findings
}

// checkContact checks the member in the join line, which may announce another address than the one
// that has just worked.
func (r *reachCheck) checkContact(ctx context.Context, member addressbook.Entry) (f finding) {
	name := memberid.Name(member.ID)
	f.problems = r.checkWayBack(ctx, member, r.contact)
	err := r.greet(ctx, member)
	if err == nil {
		return f
	}
	if len(f.problems) == 0 {
		f.isMoving, _ = r.port.SuggestAddress(ctx, r.contact) // the next round tries again
	}
	if f.isMoving {
		f.note = fmt.Sprintf("%s had guessed its address %s, which does not work from here. It now uses %s.\n",
			name, member.Address, r.contact)
	}
	f.problems = append(f.problems, fmt.Sprintf("%s cannot reach %s at %s, the address that %[2]s advertises: %[4]s. "+
		"It does reach it at %s. On %[2]s, set 'peer-advertise: %[5]s' and restart lockd.",
		memberid.Name(r.self.ID), name, member.Address, explainDial(member.Address, err), r.contact))
	return f
}

// checkOther checks a member that is not in the join line. A member that the contact cannot reach
// either is down, and is no obstacle: the newcomer may be the one that replaces it.
func (r *reachCheck) checkOther(ctx context.Context, member addressbook.Entry) finding {
	name := memberid.Name(member.ID)
	err := r.greet(ctx, member)
	if err == nil {
		return finding{problems: r.checkWayBack(ctx, member, member.Address)}
	}
	switch asked := r.port.AskToDial(ctx, r.contact, member); {
	case asked == nil && errors.Is(err, peer.ErrStalled):
		return finding{problems: stalled(r.self, member)}
	case asked == nil:
		return finding{problems: []string{fmt.Sprintf("%s cannot reach %s at %s, although the member at %s can: %s. "+
			"Let TCP through to that port, or give %[2]s another peer-advertise and restart it.",
			memberid.Name(r.self.ID), name, member.Address, r.contact, explainDial(member.Address, err))}}
	case name == memberid.Name(r.self.ID):
		return finding{}
	case errors.Is(asked, peer.ErrOnlyOldConnections):
		return finding{problems: []string{fmt.Sprintf("%s is running, but accepts no new connections at %s: %v. "+
			"Open that port in its firewall, and restart no member until then.", name, member.Address, err)}}
	default:
		return finding{note: fmt.Sprintf("Warning: %s does not answer at %s, so it was not checked: %v\n",
			name, member.Address, err)}
	}
}

// greet returns nil if the member responds at the address that it announces.
func (r *reachCheck) greet(ctx context.Context, member addressbook.Entry) error {
	g, err := r.port.Greet(ctx, member.Address)
	if err == nil && g.ID != member.ID {
		err = fmt.Errorf("%w: %s", clusterkey.ErrOtherMember, memberid.Name(g.ID))
	}
	return err
}

// checkWayBack asks the member, which responds at address, to connect to the newcomer.
func (r *reachCheck) checkWayBack(ctx context.Context, member addressbook.Entry, address string) (problems []string) {
	name := memberid.Name(member.ID)
	switch err := r.port.AskToDial(ctx, address, r.self); {
	case err == nil:
		return nil
	case errors.Is(err, peer.ErrOtherVersion):
		return []string{err.Error() + "."}
	case errors.Is(err, peer.ErrUnreachable) && errors.Is(err, peer.ErrStalled):
		return stalled(member, r.self)
	case errors.Is(err, peer.ErrUnreachable):
		problem := fmt.Sprintf("%s cannot reach %s at %s: %v. Let TCP through to that port of this machine, "+
			"or give the address at which %[1]s reaches it with --peer-advertise HOST:PORT.",
			name, memberid.Name(r.self.ID), r.self.Address, err)
		if all := host.Candidates(); len(all) > 1 || len(all) == 1 && !host.IsOwn(r.self.Address) {
			problem += " This machine has " + host.List(all) + "."
		}
		return []string{problem}
	default:
		return []string{fmt.Sprintf("%s has stopped answering at %s: %v.", name, address, err)}
	}
}

// explainDial says why this machine has not reached another one at address.
func explainDial(address string, err error) string {
	if ip, _, _ := net.SplitHostPort(address); host.IsOwn(address) {
		return fmt.Sprintf("%v (%s is an address of this machine)", err, ip)
	}
	return err.Error()
}
