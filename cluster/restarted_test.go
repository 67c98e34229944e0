package cluster

import (
	"testing"
	"time"

	"lockd/fsm/access"
	"lockd/gate"
)

func TestARestartedNodeKnowsTheUsersOfItsLogAndNoLocks(t *testing.T) {
	inTunedCluster(t, func(c *Config) { c.Timing.SnapshotCheck = time.Hour }, func(t *testing.T, c *testCluster) {
		leader := c.leader()
		changeUsers(t, leader, &access.AddUser{Name: "removed", Token: access.Hash{1}})
		time.Sleep(time.Second)
		must(t, c.nodes[n1].parts().Raft.Snapshot().Error())
		changeUsers(t, leader, &access.RemoveUser{Name: "removed"})
		changeUsers(t, leader, &access.AddUser{Name: "added", Token: access.Hash{2}})
		do(t, leader, acquire("run-1", "k"), gate.Acquired)
		time.Sleep(time.Second)
		for _, n := range append(c.followers(leader), leader) {
			c.stop(n.config.ID)
		}
		n := c.start(n1)
		time.Sleep(10 * time.Second)
		if n.Users().ByName("removed") != nil || n.Users().ByName("added") == nil {
			t.Error("the node has the users of its snapshot")
		}
		if _, _, _, known := n.Stale(); known || !n.Status(t.Context()).CatchingUp {
			t.Error("the node takes its table for current")
		}
		c.start(n2)
		c.leader()
		must(t, n.CatchUp(t.Context()))
		if view, _, _, known := n.Stale(); !known || view.Size().Holds != 1 || n.Status(t.Context()).CatchingUp {
			t.Errorf("after CatchUp the table is known: %t, with %d holds", known, view.Size().Holds)
		}
	})
}

func TestAChangeOfUsersThatWasNeverCommittedIsForgottenAfterARestart(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		old := c.leader()
		id := old.config.ID
		c.network.isolate(id)
		for _, name := range []string{"a", "b", "c", "d", "ghost"} { // more entries than the next term will have
			add := &access.AddUser{Name: name, Token: access.Hash{name[0]}}
			go old.ChangeUsers(t.Context(), &access.Command{Caller: gate.Caller{User: access.Root}, Op: add})
		}
		c.newLeader(old)
		time.Sleep(30 * time.Second)
		c.stop(id)
		n := c.start(id)
		changed := n.UsersChanged()
		if n.Users().ByName("ghost") == nil {
			t.Fatal("the log lacks the change")
		}
		c.network.heal()
		time.Sleep(10 * time.Second)
		select {
		case <-changed:
		default:
			t.Error("no change of the users is reported")
		}
		if n.Users().ByName("ghost") != nil {
			t.Error("the user is still there")
		}
	})
}
