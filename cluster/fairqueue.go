package cluster

import (
	"context"
	"slices"
)

// fairQueue has the commands that wait for a batch. Each client has a queue of its own, and the
// clients take turns, so that none has to wait for thousands of commands of another (Nagle,
// "On Packet Switches With Infinite Storage", RFC 970). The commands of one client keep
// their order.
//
// Commands that other nodes forwarded have had their turn there, and get every second place.
type fairQueue struct {
	forwarded clientQueue
	// clients has the queues that are not empty, and turns the same ones. The next turn is that of
	// turns[turn].
	clients map[string]*clientQueue
	turns   []*clientQueue
	turn    int
	// clientsTurn says that the next place is not for a forwarded command.
	clientsTurn bool

	commands, bytes int
}

type clientQueue struct {
	client    string
	proposals []*proposal
	bytes     int
}

// hasRoom reports whether the queue may take a proposal and then has at most that many commands
// and bytes. One client may fill half of it.
func (q *fairQueue) hasRoom(p *proposal, commands, bytes int) bool {
	if c := q.clients[p.client]; c != nil && p.client != "" && (len(c.proposals) >= commands/2 || c.bytes+len(p.command) > bytes/2) {
		return false
	}
	return q.commands < commands && q.bytes+len(p.command) <= bytes
}

func (q *fairQueue) push(p *proposal) {
	c := &q.forwarded
	if !p.forwarded {
		if c = q.clients[p.client]; c == nil {
			c = &clientQueue{client: p.client}
			if q.clients == nil {
				q.clients = make(map[string]*clientQueue)
			}
			q.clients[p.client] = c
			q.turns = append(q.turns, c)
		}
	}
	c.proposals = append(c.proposals, p)
	c.bytes += len(p.command)
	q.commands++
	q.bytes += len(p.command)
}

// first returns the command whose turn it is. The queue must not be empty.
func (q *fairQueue) first() *proposal { return q.next().proposals[0] }

func (q *fairQueue) next() *clientQueue {
	if len(q.turns) == 0 || !q.clientsTurn && len(q.forwarded.proposals) > 0 {
		return &q.forwarded
	}
	return q.turns[q.turn]
}

// skipToForwarded makes a forwarded command the first. It returns false if there is none.
func (q *fairQueue) skipToForwarded() bool {
	q.clientsTurn = false
	return len(q.forwarded.proposals) > 0
}

// pop removes the first command.
func (q *fairQueue) pop() {
	c := q.next()
	size := len(c.proposals[0].command)
	c.proposals[0] = nil
	c.proposals = c.proposals[1:]
	c.bytes -= size
	q.commands--
	q.bytes -= size
	q.clientsTurn = c == &q.forwarded
	if q.clientsTurn {
		return
	}
	if len(c.proposals) > 0 {
		q.turn++
	} else {
		delete(q.clients, c.client)
		q.turns = slices.Delete(q.turns, q.turn, q.turn+1)
	}
	if q.turn >= len(q.turns) {
		q.turn = 0
	}
}

type clientKey struct{}

// WithClient returns a context for the commands of one client: a user or an address. Clients take
// turns when many commands wait. Those without a name count as one client.
func WithClient(ctx context.Context, client string) context.Context {
	return context.WithValue(ctx, clientKey{}, client)
}

// ClientOf returns the client that WithClient added, else "".
func ClientOf(ctx context.Context) string {
	client, _ := ctx.Value(clientKey{}).(string)
	return client
}
