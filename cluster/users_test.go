package cluster

import (
	"testing"
	"time"

	"lockd/fsm/access"
	"lockd/gate"
)

func changeUsers(t *testing.T, n *Node, op access.Op) {
	t.Helper()
	if result, err := n.ChangeUsers(t.Context(), &access.Command{Caller: gate.Caller{User: access.Root}, Op: op}); result.Code != access.Accepted {
		t.Fatalf("%T: %v, %v", op, result, err)
	}
}

func TestAChangeOfUsersCountsAtOnceOnEveryNode(t *testing.T) {
	inTunedCluster(t, func(c *Config) { c.Closed = true }, func(t *testing.T, c *testCluster) {
		followers := c.followers(c.leader())
		do(t, followers[0], acquire("r", "a"), gate.Unauthenticated)
		changeUsers(t, followers[0], &access.AddUser{Name: "ci", Token: access.Hash{1}, Rules: access.Rules{{Verb: access.Lock, Prefix: true}}})
		err := followers[1].CatchUp(t.Context())
		ci, found := followers[1].Users().ByToken(access.Hash{1})
		if !found {
			t.Fatalf("the token is unknown after CatchUp: %v", err)
		}
		session := do(t, followers[1], &gate.Command{Caller: ci, Op: &gate.OpenSession{TTL: time.Minute}}, gate.SessionOpened).Result.Session
		changeUsers(t, followers[0], &access.RotateToken{Name: "ci", Token: access.Hash{2}, Now: true})
		do(t, followers[1], &gate.Command{Caller: ci, Op: acquire("r", "a").Op}, gate.Unauthenticated)
		for caller, want := range map[gate.Caller]gate.Code{ci: gate.Unauthenticated, {User: access.Root}: gate.Forbidden, {User: ci.User, Serial: 1}: 0} {
			leases, err := followers[1].Keepalive(t.Context(), caller, []gate.SessionID{session})
			if err != nil || leases[0].Refusal != want || leases[0].Alive != (want == 0) {
				t.Errorf("%v: %+v, %v", caller, leases, err)
			}
		}
	})
}

func TestANodeThatStartsWithoutAQuorumKnowsTheUsers(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		changeUsers(t, c.leader(), &access.AddUser{Name: "monitor", Token: access.Hash{1}})
		time.Sleep(time.Second)
		nodes := append(c.followers(c.leader()), c.leader())
		for _, n := range nodes {
			c.stop(n.config.ID)
		}
		if c.start(nodes[0].config.ID).Users().ByName("monitor") == nil {
			t.Error("monitoring cannot ask the node what is wrong")
		}
	})
}

func TestTheDatesOfATokenOutlastTheLeader(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		first := c.leader()
		until := gate.Wall(first.Now().Add(time.Minute).UnixMilli())
		changeUsers(t, first, &access.AddUser{Name: "ci", Token: access.Hash{1}, Until: until})
		ci, _ := first.Users().ByToken(access.Hash{1})
		follower := c.followers(first)[0]
		must(t, follower.CatchUp(t.Context()))
		c.stop(first.config.ID)
		follower.NoteUse(ci)
		time.Sleep(59*time.Second - first.Now().Sub(time.UnixMilli(int64(until)).Add(-time.Minute)))
		if life := c.leader().Users().LifeOf(access.TokenOf(ci)); life.Used == 0 || life.Expired {
			t.Errorf("before its end: %+v", life)
		}
		time.Sleep(2 * time.Second)
		do(t, follower, &gate.Command{Caller: ci, Op: acquire("r", "a").Op}, gate.Unauthenticated)
	})
}
