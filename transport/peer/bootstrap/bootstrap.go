package bootstrap

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"lockd/internal/chans"
	"lockd/internal/clusterid"
	"lockd/internal/memberid"
	"lockd/transport/peer"
	"lockd/transport/peer/addressbook"
)

// greetPause is the time between two rounds of greetings.
const greetPause = 200 * time.Millisecond

// A Member is one entry of the list.
type Member struct {
	Name string
	// Address is the HOST:PORT of its peer port.
	Address string
}

// A Greeter asks the node at an address who it is, see peer.Peer.
type Greeter interface {
	Greet(ctx context.Context, address string) (*peer.Greeting, error)
}

// A Decision says which cluster a node belongs to.
type Decision struct {
	ClusterID string
	// Founds says that this node begins the cluster. Otherwise it must ask to join.
	Founds bool
	// Book has the addresses of the cluster's members, if there are any.
	Book []addressbook.Entry
}

// Decide greets the other members on the list until it knows which cluster the node self, a
// name on the list, belongs to. Meanwhile it calls waits after each round with what it waits
// for. It returns an error only if ctx ends.
func Decide(ctx context.Context, greeter Greeter, list []Member, self string, waits func(reason string)) (*Decision, error) {
	for {
		decision, reason := round(ctx, greeter, list, self)
		if decision != nil {
			return decision, nil
		}
		waits(reason)
		if !chans.Sleep(ctx, greetPause) {
			return nil, context.Cause(ctx)
		}
	}
}

// round greets all members once. Without a decision it says what this node waits for.
func round(ctx context.Context, greeter Greeter, list []Member, self string) (decision *Decision, waiting string) {
	var missing, names []string
	for _, member := range list {
		names = append(names, member.Name)
	}
	for _, member := range list {
		if member.Name == self {
			continue
		}
		greeting, err := greeter.Greet(ctx, member.Address)
		switch {
		case err != nil:
			missing = append(missing, fmt.Sprintf("%s at %s (%v)", member.Name, member.Address, err))
		case memberid.Name(greeting.ID) != member.Name:
			missing = append(missing, fmt.Sprintf("%s (%s answers at %s: correct --initial-cluster or the other node's --name)",
				member.Name, greeting.ID, member.Address))
		case greeting.ClusterID != "" && greeting.HasBegun:
			return &Decision{ClusterID: greeting.ClusterID, Book: greeting.Book}, ""
		case greeting.ClusterID != "":
			missing = append(missing, fmt.Sprintf("%s (it wants to join cluster %s and has nothing of its log: if no other node has that log, start %[1]s again)",
				member.Name, greeting.ClusterID))
		case !slices.Equal(greeting.Founding, names):
			missing = append(missing, fmt.Sprintf("%s (it has the list %s and not %s: give the same --initial-cluster on all nodes)",
				member.Name, strings.Join(greeting.Founding, ","), strings.Join(names, ",")))
		}
	}
	switch {
	case len(missing) > 0:
		return nil, strings.Join(missing, ", ")
	case list[0].Name == self:
		return &Decision{ClusterID: clusterid.New(), Founds: true}, ""
	}
	return nil, list[0].Name + ", which creates the cluster"
}
