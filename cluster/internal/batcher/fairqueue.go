package batcher

import "slices"

// fairQueue holds the commands that wait for a batch. Each client has a queue of its own, and the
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
	proposals []*Proposal
	bytes     int
}

// hasRoom reports whether the queue may take a proposal and then has at most that many commands
// and bytes. One client may fill half of it.
func (q *fairQueue) hasRoom(p *Proposal, commands, bytes int) bool {
	c := q.clients[p.Client]
	if c != nil && p.Client != "" && (len(c.proposals) >= commands/2 || c.bytes+len(p.Encoded) > bytes/2) {
		return false
	}
	return q.commands < commands && q.bytes+len(p.Encoded) <= bytes
}

func (q *fairQueue) push(p *Proposal) {
	c := &q.forwarded
	if !p.Forwarded {
		if c = q.clients[p.Client]; c == nil {
			c = &clientQueue{client: p.Client}
			if q.clients == nil {
				q.clients = make(map[string]*clientQueue)
			}
			q.clients[p.Client] = c
			q.turns = append(q.turns, c)
		}
	}
	c.proposals = append(c.proposals, p)
	c.bytes += len(p.Encoded)
	q.commands++
	q.bytes += len(p.Encoded)
}

// first returns the command whose turn it is. The queue must not be empty.
func (q *fairQueue) first() *Proposal { return q.next().proposals[0] }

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
	size := len(c.proposals[0].Encoded)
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
