package compare

import "github.com/hashicorp/raft"

// How a member's lock table compared with this node's the last time.
const (
	Agrees  = "agrees"
	Differs = "differs"
)

// tableHash is the hash of a member's table. run is a random number of the member's process.
type tableHash struct{ run, hash uint64 }

// comparedTable is what this node knows about the table of another member.
type comparedTable struct {
	run   uint64
	state string
	// agreed says that both tables were equal once since both nodes started.
	agreed bool
	// isWrong says that the member differs and exits by itself, or has exited.
	isWrong bool
}

// comparison holds the hashes of the members' tables after one log entry.
type comparison struct {
	self   raft.ServerID
	hashes map[raft.ServerID]tableHash
	// servers are all members, and isNamed says whether `member replace` has named one.
	servers []raft.Server
	isNamed func(raft.ServerID) bool
}

// judge updates what this node knows about the others. If this node is wrong it returns the voters
// that show it, who agree with each other. Otherwise it returns the others that differ from this
// node while it is unclear which are wrong.
func (c *comparison) judge(others map[raft.ServerID]comparedTable) (majority, disputed []raft.ServerID) {
	votes, voters := make(map[uint64][]raft.ServerID), 0
	for _, s := range c.servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		if table, known := c.hashes[s.ID]; known && !c.isNamed(s.ID) {
			votes[table.hash] = append(votes[table.hash], s.ID)
		}
	}
	isMajority := func(table tableHash) bool { return 2*len(votes[table.hash]) > voters }
	own, compared := c.hashes[c.self]
	for _, s := range c.servers {
		if s.ID == c.self {
			continue
		}
		other := others[s.ID]
		if table, answered := c.hashes[s.ID]; answered && compared {
			if other.run != table.run {
				other = comparedTable{run: table.run}
			}
			if table.hash == own.hash {
				other.state, other.agreed, other.isWrong = Agrees, true, false
			} else {
				other.state = Differs
				if isMajority(table) && (other.agreed || c.isNamed(c.self)) {
					majority = votes[table.hash]
				}
			}
		}
		if other.state == Differs {
			other.isWrong = other.isWrong || other.agreed && compared && isMajority(own)
			if !c.isNamed(s.ID) && (!other.isWrong || c.isNamed(c.self)) {
				disputed = append(disputed, s.ID)
			}
		}
		others[s.ID] = other
	}
	return majority, disputed
}
