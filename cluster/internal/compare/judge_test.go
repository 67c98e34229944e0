package compare

import (
	"fmt"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
)

// compared is a comparison at the first of the voters a, b and c. hashes has a digit for each, or "-"
// for a member that does not answer. named lists those that `member replace` has named.
func compared(hashes, named string) *comparison {
	c := &comparison{self: "a", hashes: make(map[raft.ServerID]tableHash)}
	c.isNamed = func(id raft.ServerID) bool { return strings.Contains(named, string(id)) }
	for i, id := range []raft.ServerID{"a", "b", "c"} {
		c.servers = append(c.servers, raft.Server{ID: id, Suffrage: raft.Voter})
		if hashes[i] != '-' {
			c.hashes[id] = tableHash{run: 1, hash: uint64(hashes[i])}
		}
	}
	return c
}

func TestANodeJudgesItselfWrongOnlyAfterItHasAgreedWithTheMajority(t *testing.T) {
	for _, c := range []struct{ name, rounds, named, majority, disputed string }{
		{"all agree", "111 222", "", "[]", "[]"},
		{"it leaves the majority", "111 322", "", "[b c]", "[b c]"},
		{"another leaves the majority", "111 232", "", "[]", "[]"},
		{"it has differed since its start", "122", "", "[]", "[b c]"},
		{"another has differed since its start", "121", "", "[]", "[b]"},
		{"two differ while the third is silent", "111 23-", "", "[]", "[b]"},
		{"the other one stops", "111 23- 4--", "", "[]", "[b]"},
		{"the third is back", "111 23- 454", "", "[]", "[]"},
		{"the operator names the other one", "121", "b", "[]", "[]"},
		{"the operator names this one", "122", "a", "[b c]", "[b c]"},
	} {
		var majority, disputed []raft.ServerID
		others := make(map[raft.ServerID]comparedTable)
		for _, hashes := range strings.Fields(c.rounds) {
			majority, disputed = compared(hashes, c.named).judge(others)
		}
		if fmt.Sprint(majority) != c.majority || fmt.Sprint(disputed) != c.disputed {
			t.Errorf("%s: shown wrong by %v, in dispute with %v", c.name, majority, disputed)
		}
	}
}
