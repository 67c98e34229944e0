package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"lockd/fsm"
	"lockd/fsm/membership"
	"lockd/gate"
	"lockd/internal/memberid"

	"github.com/hashicorp/raft"

	"lockd/test/testenv"
)

// servesSoon fails the test unless a command succeeds at n within the 10 s of docs/GUARANTEES.md and extra.
func servesSoon(t *testing.T, n *Node, extra time.Duration) {
	t.Helper()
	ctx := within(t, 10*time.Second+extra)
	for {
		_, err := n.Do(ctx, release("nobody", "k"))
		if err == nil {
			return
		}
		if ctx.Err() != nil {
			t.Errorf("%s does not serve; the members are %s: %v", n.env.ID, n.describeMembers(), err)
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
}

func TestALeaderWhoseDiskHangsIsReplaced(t *testing.T) {
	const slow = 800 * time.Millisecond
	for _, x := range []struct {
		beside string
		fault  func(c *slowCluster, leader, follower string)
		extra  time.Duration
	}{
		{"a cut link", func(c *slowCluster, leader, follower string) {
			c.network.cut(leader, follower)
			c.network.cut(follower, leader)
		}, 0},
		{"a slow follower", func(c *slowCluster, _, follower string) {
			c.disks[raft.ServerID(follower)].setSync(slow)
		}, 11 * slow},
	} {
		t.Run(x.beside, func(t *testing.T) {
			inSlowCluster(t, func(t *testing.T, c *slowCluster) {
				nodes := c.all()
				x.fault(c, nodes[0].config.ID, nodes[2].config.ID)
				time.Sleep(5 * time.Second)
				c.disks[nodes[0].env.ID].stall(time.Minute)
				servesSoon(t, nodes[1], x.extra)
				time.Sleep(time.Minute)
			})
		})
	}
}

func TestALeaderThatWaitsForASlowDiskWhichAMajorityCanSpareIsReplaced(t *testing.T) {
	for _, x := range []struct {
		name         string
		voters, slow int   // the leader has the place 0
		unreached    []int // places
	}{
		{"its own", 3, 0, []int{2}},
		{"another's", 5, 2, []int{3, 4}},
	} {
		t.Run(x.name, func(t *testing.T) {
			testenv.Bubble(t, func(t *testing.T) {
				c := newSlowCluster(t, 3)
				c.members = []string{n1, n2, n3, n4, "n5-00000005"}[:x.voters]
				for _, id := range c.members {
					c.disks[raft.ServerID(id)] = new(slowDisk)
				}
				c.run(func() {
					time.Sleep(2 * time.Second)
					nodes := c.all()
					for _, i := range x.unreached {
						c.network.cut(nodes[0].config.ID, nodes[i].config.ID)
					}
					slow := c.disks[nodes[x.slow].env.ID]
					slow.setSync(2 * time.Second)
					err := errors.New("no command was sent")
					for began := time.Now(); err != nil && time.Since(began) < 10*time.Second; time.Sleep(100 * time.Millisecond) {
						_, err = nodes[1].Do(within(t, time.Second), release("nobody", "k"))
					}
					if err != nil {
						t.Errorf("commands still wait for the slow disk: %v", err)
					}
					slow.setSync(0)
					time.Sleep(time.Minute)
				})
			})
		})
	}
}

// deafLink is the link of a node whose requests do not reach one member. That member's own messages arrive.
type deafLink struct {
	Link
	walled *atomic.Pointer[string]
}

func (l deafLink) Send(to string, kind byte, payload []byte, answer func([]byte, bool, error)) (func(), error) {
	if walled := l.walled.Load(); walled != nil && *walled == to {
		return func() {}, nil
	}
	return l.Link.Send(to, kind, payload, answer)
}

func TestALeaderThatNoRequestReachesIsReplaced(t *testing.T) {
	var walled atomic.Pointer[string]
	inTunedCluster(t, func(config *Config) { config.Link = deafLink{config.Link, &walled} }, func(t *testing.T, c *testCluster) {
		leader := c.leader()
		walled.Store(&leader.config.ID)
		servesSoon(t, c.followers(leader)[0], 0)
		walled.Store(nil)
	})
}

func TestALeaderThatNoRequestReachesIsReplacedAlthoughItBeginsTermAfterTerm(t *testing.T) {
	var walled atomic.Pointer[string]
	inTunedCluster(t, func(config *Config) { config.Link = deafLink{config.Link, &walled} }, func(t *testing.T, c *testCluster) {
		leader := c.leader()
		follower, r := c.followers(leader)[0], leader.parts()
		walled.Store(&leader.config.ID)
		began := time.Now()
		for ; r.Raft.State() == raft.Leader && time.Since(began) < 10*time.Second; time.Sleep(2 * time.Second) {
			r.Transport.Deliver(t.Context(), raft.RPC{Command: &raft.RequestVoteRequest{
				RPCHeader: r.Transport.Header(), Term: r.Raft.CurrentTerm() + 1, LeadershipTransfer: true,
			}})
			r.Transport.Deliver(t.Context(), raft.RPC{Command: &raft.TimeoutNowRequest{RPCHeader: r.Transport.Header()}})
			time.Sleep(100 * time.Millisecond)
			if r.Raft.State() != raft.Leader && time.Since(began) < time.Second {
				t.Fatal("the leader does not win its next term, so this test shows nothing")
			}
		}
		servesSoon(t, follower, min(0, -time.Since(began)))
		walled.Store(nil)
	})
}

func TestNoCampaignBeginsInATermInWhichAVoterHasStoodAlready(t *testing.T) {
	inSlowCluster(t, func(t *testing.T, c *slowCluster) {
		nodes := c.all()
		leader, loser, next := nodes[0], nodes[1], nodes[2]
		part := func(a, b *Node) {
			c.network.cut(a.config.ID, b.config.ID)
			c.network.cut(b.config.ID, a.config.ID)
		}
		part(leader, loser)
		part(next, loser)
		sendTo := loser.parts().Transport
		sendTo.Deliver(t.Context(), raft.RPC{Command: &raft.TimeoutNowRequest{RPCHeader: sendTo.Header()}})
		servesSoon(t, leader, 0)
		time.Sleep(30 * time.Second)
		c.network.heal()
		part(leader, loser)
		time.Sleep(3 * time.Second)
		if ahead := loser.replica.RaftTerm() - next.replica.RaftTerm(); ahead != 1 {
			t.Fatalf("the loser is %d terms ahead, so this test shows nothing", ahead)
		}
		part(leader, next)
		began := time.Now()
		servesSoon(t, next, 0)
		if took := time.Since(began); took > 2*time.Second {
			t.Errorf("the election took %v, so the vote was split", took)
		}
	})
}

func TestARemovalCountsOnNoMemberWhoseDiskHangs(t *testing.T) {
	for _, x := range []struct {
		voters        int
		hung, removed []int // places among the followers
		isAccepted    bool
	}{
		{3, []int{1}, []int{0, 1}, true},
		{5, []int{0, 1}, []int{2, 3}, false},
	} {
		for _, isIdle := range []bool{false, true} {
			testenv.Bubble(t, func(t *testing.T) {
				c := newSlowCluster(t, 3)
				c.members = []string{n1, n2, n3, n4, "n5-00000005"}[:x.voters]
				for _, id := range c.members {
					c.disks[raft.ServerID(id)] = new(slowDisk)
				}
				c.run(func() {
					time.Sleep(2 * time.Second)
					leader, followers := c.all()[0], c.all()[1:]
					for _, i := range x.hung {
						c.disks[followers[i].env.ID].stall(2 * time.Minute)
					}
					if !isIdle {
						do(t, leader, acquire("run-1", "k"), gate.Acquired)
					}
					time.Sleep(30 * time.Second)
					op := new(membership.Remove)
					for _, i := range x.removed {
						op.Names = append(op.Names, followers[i].config.ID)
					}
					result, err := leader.ChangeMembers(t.Context(), op)
					if err != nil || (result.Code == membership.Accepted) != x.isAccepted {
						t.Errorf("%d voters, idle: %t: %q, %v", x.voters, isIdle, result.Message, err)
					}
					time.Sleep(30 * time.Second)
					servesSoon(t, leader, 0)
					time.Sleep(2 * time.Minute)
				})
			})
		}
	}
}

// watchedLog tells of each entry before it is read or written.
type watchedLog struct {
	raft.LogStore
	reading func()
	writing func(*raft.Log)
}

func (l watchedLog) GetLog(index uint64, entry *raft.Log) error {
	l.reading()
	return l.LogStore.GetLog(index, entry)
}

func (l watchedLog) StoreLogs(entries []*raft.Log) error {
	for _, e := range entries {
		l.writing(e)
	}
	return l.LogStore.StoreLogs(entries)
}

func watchLog(config *Config, reading func(), writing func(*raft.Log)) {
	stores := *config.Stores
	stores.Log = watchedLog{stores.Log, reading, writing}
	config.Stores = &stores
}

func TestAMemberThatAloneKnowsOfItsDemotionBlocksNoElection(t *testing.T) {
	var configured atomic.Pointer[func([]raft.Server)]
	inTunedCluster(t, func(config *Config) {
		watchLog(config, func() {}, func(e *raft.Log) {
			if f := configured.Load(); f != nil && e.Type == raft.LogConfiguration {
				(*f)(raft.DecodeConfiguration(e.Data).Servers)
			}
		})
	}, func(t *testing.T, c *testCluster) {
		time.Sleep(2 * time.Second)
		leader := c.leader()
		stays, old := c.followers(leader)[0], c.followers(leader)[1].config.ID
		fresh, lost := memberid.Name(old)+"-00000033", make(chan struct{})
		isDemoted := func(s raft.Server) bool { return string(s.ID) == old && s.Suffrage != raft.Voter }
		loseLeader := func(servers []raft.Server) {
			if slices.ContainsFunc(servers, isDemoted) && configured.Swap(nil) != nil {
				c.network.cut(leader.config.ID, stays.config.ID)
				c.network.cut(leader.config.ID, fresh)
				time.AfterFunc(10*time.Millisecond, func() { c.network.isolate(leader.config.ID); close(lost) })
			}
		}
		configured.Store(&loseLeader)
		c.change(&membership.Replace{Name: memberid.Name(old)})
		c.join(fresh)
		<-lost
		servesSoon(t, stays, 0)
	})
}

func TestAFollowerThatIsShortOfProcessorTimeCatchesUp(t *testing.T) {
	var slow atomic.Pointer[string]
	inTunedCluster(t, func(config *Config) {
		watchLog(config, func() {
			if id := slow.Load(); id != nil && *id == config.ID {
				time.Sleep(100 * time.Microsecond)
			}
		}, func(*raft.Log) {})
	}, func(t *testing.T, c *testCluster) {
		leader := c.leader()
		away, other := c.followers(leader)[0].config.ID, c.followers(leader)[1].config.ID
		c.stop(away)
		for i := range 9000 {
			do(t, leader, release("run-1", fmt.Sprint(i)), gate.NotHeld)
		}
		slow.Store(&away)
		defer slow.Store(nil)
		c.start(away)
		c.stop(other)
		servesSoon(t, leader, 0)
	})
}

// slowSnapshots takes 30 s for each snapshot that it sends.
type slowSnapshots struct {
	*memTransport
	sent *atomic.Int64
}

func (s slowSnapshots) InstallSnapshot(id raft.ServerID, to raft.ServerAddress, args *raft.InstallSnapshotRequest,
	resp *raft.InstallSnapshotResponse, from io.Reader,
) error {
	s.sent.Add(1)
	time.Sleep(30 * time.Second)
	return s.memTransport.InstallSnapshot(id, to, args, resp, from)
}

// The numbers of entries are a sixteenth of the defaults, so 125 commands a second stand for 2000.
func TestAFollowerGetsTheLogAfterASlowSnapshotUnderLoad(t *testing.T) {
	var sent atomic.Int64
	inTunedCluster(t, func(config *Config) {
		config.SnapshotEntries, config.TrailingLogs = config.SnapshotEntries/16, config.TrailingLogs/16
		config.Transport = slowSnapshots{config.Transport.(*memTransport), &sent}
	}, func(t *testing.T, c *testCluster) {
		leader := c.leader()
		away := c.followers(leader)[0].config.ID
		load := func(long time.Duration, isDone func() bool) {
			for end := time.Now().Add(long); time.Now().Before(end) && !isDone(); time.Sleep(7600 * time.Microsecond) {
				do(t, leader, release("run-1", "k"), gate.NotHeld)
			}
		}
		c.stop(away)
		load(30*time.Second, func() bool { return false })
		back := c.start(away)
		load(100*time.Second, func() bool { return back.Ready() == nil })
		if err := back.Ready(); err != nil || sent.Load() != 1 {
			t.Errorf("after %d snapshots: %v", sent.Load(), err)
		}
	})
}

func TestADeposedLeaderTakesTheEntriesThatFollowASnapshot(t *testing.T) {
	withScriptedPeers(t, func(t *testing.T, s *scripted) {
		entry := func(index, term uint64) *raft.Log {
			return &raft.Log{Index: index, Term: term, Type: raft.LogCommand, Data: fsm.AppendBatch(nil, &fsm.Batch{})}
		}
		uncommitted := []*raft.Log{entry(2, 2), entry(3, 2), entry(4, 2), entry(5, 2)}
		if !s.accepts(n2, raft.AppendEntriesRequest{Term: 2, PrevLogEntry: 1, PrevLogTerm: 1, Entries: uncommitted}) {
			t.Fatal("the entries are refused")
		}
		table, state := fsm.New(fsm.Config{}), new(bytes.Buffer)
		table.Apply(entry(3, 3))
		must(t, table.State().Write(state))
		must(t, s.peers.InstallSnapshot(n1, n1, &raft.InstallSnapshotRequest{
			RPCHeader: headerOf(n3), SnapshotVersion: raft.SnapshotVersionMax, Term: 3, LastLogIndex: 3, LastLogTerm: 3,
			Configuration:      raft.EncodeConfiguration(raft.Configuration{Servers: s.node.replica.Servers()}),
			ConfigurationIndex: 1, Size: int64(state.Len()),
		}, new(raft.InstallSnapshotResponse), state))
		for index := uint64(4); index <= 6; index++ {
			if !s.accepts(n3, raft.AppendEntriesRequest{
				Term: 3, PrevLogEntry: index - 1, PrevLogTerm: 3, Entries: []*raft.Log{entry(index, 3)},
			}) {
				t.Fatalf("entry %d is refused", index)
			}
		}
	})
}

// The leader refuses a command that it has held back for 3 s, before the command's node hears of any election.
func TestACommandThatHasWaitedLongAtADeposedLeaderWaitsForTheNextOne(t *testing.T) {
	inSlowCluster(t, func(t *testing.T, c *slowCluster) {
		nodes := c.all()
		for _, n := range nodes {
			c.disks[n.env.ID].setSync(2 * time.Second)
		}
		for range 3 {
			do(t, nodes[1], release("nobody", "k"), gate.NotHeld)
		}
		for _, n := range nodes[1:] {
			c.disks[n.env.ID].stall(5 * time.Second)
		}
		go func() { _, _ = nodes[2].Do(t.Context(), release("first", "k")) }() // it only holds up the second
		time.Sleep(100 * time.Millisecond)
		r := nodes[0].parts()
		time.AfterFunc(3*time.Second, func() {
			r.Transport.Deliver(t.Context(), raft.RPC{Command: &raft.RequestVoteRequest{
				RPCHeader: r.Transport.Header(), Term: r.Raft.CurrentTerm() + 1, LeadershipTransfer: true,
			}})
			for _, n := range nodes {
				c.disks[n.env.ID].setSync(0)
			}
		})
		if _, err := nodes[1].Do(t.Context(), release("second", "k")); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Minute)
	})
}
