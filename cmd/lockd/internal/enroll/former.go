package enroll

import (
	"context"
	"errors"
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

// OtherClusters describes the members that a recovery has left behind, and that answer for another cluster.
func (m *Member) OtherClusters(ctx context.Context, c *config.Config) (others []string, err error) {
	addresses := strings.Fields(m.Identity.FormerPeers)
	if len(addresses) == 0 {
		return nil, nil
	}
	replies, err := (&Dir{config: c}).greetAll(ctx, m.Identity.ID, m.Keys.Current(), addresses)
	if err != nil {
		return nil, err
	}
	for _, r := range replies {
		switch {
		case errors.Is(r.err, clusterkey.ErrUnknownKey):
			others = append(others, "a node with another cluster key at "+r.address)
		case r.HasBegun && r.ClusterID != "" && r.ClusterID != m.Identity.Cluster:
			others = append(others, memberid.Name(r.ID)+" at "+r.address)
		}
	}
	return others, nil
}
