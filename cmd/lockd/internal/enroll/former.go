package enroll

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"lockd/cluster/datadir"
	"lockd/cmd/lockd/internal/config"
	"lockd/internal/clusterkey"
	"lockd/internal/memberid"
	"lockd/transport/peer/addressbook"
)

// Members that are recovered at the same time find no other one running, and then forget each other. So the
// question is repeated before the thaw.

// formerPeers returns Identity.FormerPeers for a recovery of this member. It may be the second one in a row.
func formerPeers(identity *datadir.Identity, book *addressbook.Book) string {
	addresses := strings.Fields(identity.FormerPeers)
	for _, entry := range book.Entries() {
		if entry.ID != identity.ID {
			addresses = append(addresses, entry.Address)
		}
	}
	return strings.Join(slices.Compact(slices.Sorted(slices.Values(addresses))), " ")
}

// CheckFormerPeers returns an error if a member that a recovery has left behind answers for another cluster.
func (m *Member) CheckFormerPeers(ctx context.Context, c *config.Config) error {
	addresses := strings.Fields(m.Identity.FormerPeers)
	if len(addresses) == 0 {
		return nil
	}
	replies, err := (&Dir{config: c}).greetAll(ctx, m.Identity.ID, m.Keys.Current(), addresses)
	if err != nil {
		return fmt.Errorf("cannot ask the former members: %w", err)
	}
	var others []string
	for _, r := range replies {
		switch {
		case errors.Is(r.err, clusterkey.ErrUnknownKey):
			others = append(others, "a node with another cluster key at "+r.address)
		case r.HasBegun && r.ClusterID != "" && r.ClusterID != m.Identity.Cluster:
			others = append(others, memberid.Name(r.ID)+" at "+r.address)
		}
	}
	if len(others) == 0 {
		return nil
	}
	return fmt.Errorf("another cluster runs on a former member, and may grant the same locks: %s. "+
		"Keep one cluster: the one that already serves, or else the one with the newest data. On the machines of "+
		"the others, stop lockd and run `lockd set-aside`. Then let them join with `lockctl member invite NAME`",
		strings.Join(others, ", "))
}
