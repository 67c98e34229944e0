package real

import (
	"time"

	"lockd/api"
)

// AwaitEqualTables waits until all nodes have applied the log up to the same index, and fails the
// test if two nodes have different lock tables at the same index.
func (c *Cluster) AwaitEqualTables(within time.Duration, nodes ...*Node) {
	c.tb.Helper()
	c.Await(within, "all nodes have applied the same log entries", func() bool {
		hashes := make(map[uint64]string)
		for _, n := range nodes {
			status, err := n.Status()
			if err != nil {
				return false
			}
			state := status.StateHash
			if other, seen := hashes[state.Index]; seen && other != state.Hash {
				c.tb.Fatalf("the tables differ at index %d: %s and, at %s, %s", state.Index, other, n.Name, state.Hash)
			}
			hashes[state.Index] = state.Hash
		}
		return len(hashes) == 1
	})
}

// Status returns the answer to GET /v1/status.
func (n *Node) Status() (status api.Status, err error) {
	err = n.probe("/v1/status").OK(&status)
	return status, err
}
