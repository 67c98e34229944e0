package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockd/cluster/internal/replica"
	"lockd/cluster/raftstore"
	"lockd/fsm"
	"lockd/fsm/membership"
	"lockd/gate"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// alone is the configuration of a cluster of one node with files in dir.
func alone(t *testing.T, dir string) Config {
	config := testConfig(t, n1, []string{n1})
	config.DataDir = dir
	config.Transport, config.Link = newNetwork().join(n1)
	return config
}

func startAlone(t *testing.T, config Config) (n *Node, stop func()) {
	t.Helper()
	n, err := Start(config)
	must(t, err)
	stop = sync.OnceFunc(func() {
		if err := n.Shutdown(within(t, 10*time.Second)); err != nil {
			t.Errorf("the node does not end: %v", err)
		}
	})
	t.Cleanup(stop)
	return n, stop
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestHoldersSurviveARestart(t *testing.T) {
	dir := t.TempDir()
	n, stop := startAlone(t, alone(t, dir))
	first := do(t, n, acquire("run-1", "k"), gate.Acquired)
	stop()
	n, stop = startAlone(t, alone(t, dir))
	do(t, n, acquire("run-2", "k"), gate.Occupied)
	must(t, n.parts().Raft.Snapshot().Error())
	do(t, n, acquire("run-2", "after the snapshot"), gate.Acquired)
	stop()
	n, _ = startAlone(t, alone(t, dir))
	if before, after := holder(t, n, "k"), holder(t, n, "after the snapshot"); before != "run-1" || after != "run-2" {
		t.Errorf("holders %q and %q", before, after)
	}
	later := do(t, n, acquire("run-2", "other"), gate.Acquired)
	if before, after := first.Result.Grants[0].Token, later.Result.Grants[0].Token; after <= before {
		t.Errorf("token %d after %d", after, before)
	}
}

func TestAMemberThatJoinedFindsItsLogOnDisk(t *testing.T) {
	w, dirs := newNetwork(), map[string]string{n1: t.TempDir(), n2: t.TempDir()}
	start := func(id string, voters []string) (*Node, func()) {
		config := testConfig(t, id, voters)
		config.DataDir = dirs[id]
		config.Transport, config.Link = w.join(id)
		n, stop := startAlone(t, config)
		w.serve(id, n)
		return n, stop
	}
	founder, _ := start(n1, []string{n1})
	_, stop := start(n2, nil)
	stop() // before it has a log
	n, stop := start(n2, nil)
	result, err := founder.ChangeMembers(t.Context(), &membership.Join{ID: n2, Nonce: 7})
	if err != nil || result.Code != membership.Accepted {
		t.Fatal(result, err)
	}
	do(t, n, acquire("run-1", "k"), gate.Acquired)
	<-n.replica.WaitApplied(founder.replica.Applied())
	stop()
	n, _ = start(n2, nil)
	if n.parts().Raft.LastIndex() == 0 || len(n.replica.Servers()) != 2 {
		t.Errorf("its log ends at %d, with the members %v", n.parts().Raft.LastIndex(), n.replica.Servers())
	}
	if got := holder(t, n, "k"); got != "run-1" {
		t.Errorf("held by %q", got)
	}
}

// faultyLog is a log store whose writes can fail, or wait.
type faultyLog struct {
	raft.LogStore
	mu     sync.Mutex
	err    error
	held   chan struct{}
	writes int
}

func (l *faultyLog) StoreLogs(entries []*raft.Log) error {
	l.mu.Lock()
	held := l.held
	l.writes++
	l.mu.Unlock()
	if held != nil {
		<-held
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.err != nil {
		return l.err
	}
	return l.LogStore.StoreLogs(entries)
}

// fail lets writes fail from now on, or succeed if err is nil.
func (l *faultyLog) fail(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.err, l.writes = err, 0
}

// hold lets writes wait until the returned function is called.
func (l *faultyLog) hold() (release func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	held := make(chan struct{})
	l.held = held
	return sync.OnceFunc(func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		close(held)
		l.held = nil
	})
}

// startFaulty starts a node alone, with a log that can fail.
func startFaulty(t *testing.T) (n *Node, log *faultyLog, fatal chan error) {
	store := raft.NewInmemStore()
	log = &faultyLog{LogStore: store}
	fatal = make(chan error, 10)
	config := alone(t, "")
	config.Logger = hclog.NewNullLogger()
	config.Stores = &raftstore.Stores{Log: log, Stable: store, Snapshots: raft.NewInmemSnapshotStore()}
	config.Timing.StuckWrite = 100 * time.Millisecond
	config.OnFatal = func(err error) { fatal <- err }
	n, _ = startAlone(t, config)
	do(t, n, acquire("run-1", "k"), gate.Acquired)
	return n, log, fatal
}

func TestAFailedWriteEndsTheNodeAndIsNotRepeated(t *testing.T) {
	n, log, fatal := startFaulty(t)
	log.fail(errors.New("no space left"))
	_, err := n.Do(within(t, 5*time.Second), acquire("run-2", "other"))
	wantError(t, err, ErrOutcomeUnknown)
	err = <-fatal
	wantError(t, err, raftstore.ErrWriteFailed)
	if !strings.Contains(err.Error(), "check the disk") || !strings.Contains(err.Error(), "no space left") {
		t.Errorf("the message names neither cause nor remedy: %v", err)
	}
	log.fail(nil)
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if _, err := n.Do(ctx, acquire("run-3", "third")); err == nil {
		t.Error("a command was answered after a failed write")
	}
	log.mu.Lock()
	defer log.mu.Unlock()
	if log.writes > 0 || len(fatal) > 0 {
		t.Errorf("%d writes after the failure, OnFatal was called %d times more", log.writes, len(fatal))
	}
}

func TestAWriteThatHangsEndsTheNode(t *testing.T) {
	n, log, fatal := startFaulty(t)
	defer log.hold()()
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	go func() { _, _ = n.Do(ctx, acquire("run-2", "other")) }()
	wantError(t, <-fatal, raftstore.ErrWriteFailed)
}

// fullDisk stores no term.
type fullDisk struct {
	raft.StableStore
	hang chan struct{}
}

func (d *fullDisk) SetUint64([]byte, uint64) error {
	if d.hang != nil {
		<-d.hang
	}
	return errors.New("no space left")
}

func TestANodeThatCannotStoreItsTermDoesNotStart(t *testing.T) {
	for name, hang := range map[string]chan struct{}{"fails": nil, "hangs": make(chan struct{})} {
		t.Run(name, func(t *testing.T) {
			store := raft.NewInmemStore()
			config := alone(t, "")
			config.Logger = hclog.NewNullLogger()
			config.Timing.StuckWrite = 100 * time.Millisecond
			config.Stores = &raftstore.Stores{Log: store, Stable: store, Snapshots: raft.NewInmemSnapshotStore()}
			_, stop := startAlone(t, config)
			stop()
			config.Transport, config.Link = newNetwork().join(n1)
			config.Stores.Stable = &fullDisk{StableStore: store, hang: hang}
			config.OnFatal = func(error) {}
			_, err := Start(config)
			wantError(t, err, raftstore.ErrWriteFailed)
			if !strings.Contains(err.Error(), "check the disk") {
				t.Errorf("the message names no remedy: %v", err)
			}
		})
	}
}

// inFaultyCluster runs the test in a cluster whose nodes have logs that can fail.
func inFaultyCluster(t *testing.T, onFatal func(error), test func(t *testing.T, c *testCluster, logs map[string]*faultyLog)) {
	logs := make(map[string]*faultyLog)
	tune := func(config *Config) {
		log := &faultyLog{LogStore: config.Stores.Log}
		logs[config.ID] = log
		stores := *config.Stores
		stores.Log = log
		config.Stores = &stores
		config.Timing.StuckWrite = time.Minute
		if onFatal != nil {
			config.OnFatal = onFatal
		}
	}
	inTunedCluster(t, tune, func(t *testing.T, c *testCluster) { test(t, c, logs) })
}

func TestAnEntryTakesEffectWhenItIsOnTheLeadersDisk(t *testing.T) {
	inFaultyCluster(t, nil, func(t *testing.T, c *testCluster, logs map[string]*faultyLog) {
		leader := c.leader()
		do(t, leader, acquire("run-1", "k"), gate.Acquired)
		time.Sleep(time.Second)
		before := leader.replica.Applied()
		release := logs[leader.config.ID].hold()
		defer release()
		answered := make(chan error, 1)
		go func() {
			_, err := leader.Do(within(t, 10*time.Second), acquire("run-2", "other"))
			answered <- err
		}()
		time.Sleep(time.Second)
		for _, n := range c.nodes {
			if last := n.parts().Raft.LastIndex(); last <= before {
				t.Errorf("%s was not sent the command: its log ends at %d", n.env.ID, last)
			}
			if applied := n.replica.Applied(); applied > before {
				t.Errorf("%s applied entry %d, which is not on the leader's disk", n.env.ID, applied)
			}
		}
		if len(answered) > 0 {
			t.Error("the command was answered")
		}
		release()
		must(t, <-answered)
		time.Sleep(time.Second)
		for _, n := range c.nodes {
			if n.replica.Applied() <= before {
				t.Errorf("%s applied nothing afterwards", n.env.ID)
			}
		}
	})
}

func TestANodeWhoseDiskFailedCanBeShutDown(t *testing.T) {
	var fatal atomic.Int64
	count := func(error) { fatal.Add(1) }
	inFaultyCluster(t, count, func(t *testing.T, c *testCluster, logs map[string]*faultyLog) {
		old := c.leader()
		logs[old.config.ID].fail(errors.New("input/output error"))
		c.network.isolate(old.config.ID)
		go func() { _, _ = old.Do(within(t, time.Second), acquire("run-1", "k")) }()
		c.newLeader(old)
		c.network.heal() // the next leader's term is to be stored
		time.Sleep(time.Minute)
		if fatal.Load() != 1 || old.IsLeader() {
			t.Errorf("%d failures, leads: %t", fatal.Load(), old.IsLeader())
		}
		delete(c.nodes, old.config.ID)
		if err := old.Shutdown(within(t, 10*time.Second)); err != nil {
			t.Errorf("it does not end: %v", err)
		}
	})
}

func TestAFormerLeaderIsSilentUntilItsLogIsOnDisk(t *testing.T) {
	inFaultyCluster(t, nil, func(t *testing.T, c *testCluster, logs map[string]*faultyLog) {
		old := c.leader()
		do(t, old, acquire("run-1", "k"), gate.Acquired)
		term := old.replica.RaftTerm()
		release := logs[old.config.ID].hold()
		defer release()
		go func() { _, _ = old.Do(within(t, time.Second), acquire("run-2", "other")) }()
		time.Sleep(50 * time.Millisecond)
		c.network.isolate(old.config.ID)
		time.Sleep(2 * time.Second)
		next := c.newLeader(old)
		do(t, next, acquire("run-3", "third"), gate.Acquired)

		c.network.heal()
		time.Sleep(2 * time.Second)
		stored, err := raftstore.LoadVote(c.stores[old.config.ID].Stable)
		known, _ := next.leadership.Current().Progress(old.env.ID)
		if matched := known.Matched; err != nil || stored.Term != term ||
			matched > 0 {
			t.Errorf("it stored term %d and acknowledged entry %d with entries of term %d in memory only: %v",
				stored.Term, matched, term, err)
		}
		release()
		time.Sleep(2 * time.Second)
		if got := holder(t, old, "third"); got != "run-3" {
			t.Errorf("afterwards it has %q", got)
		}
	})
}

func TestASnapshotIsTakenAfterEnoughEntries(t *testing.T) {
	inTunedCluster(t, func(c *Config) { c.SnapshotEntries = 150 }, func(t *testing.T, c *testCluster) {
		leader := c.leader()
		for i := range 200 {
			do(t, leader, acquire("run-1", fmt.Sprint(i)), gate.Acquired)
		}
		time.Sleep(20 * time.Second)
		for _, n := range c.nodes {
			taken, err := n.parts().Stores.Snapshots.List()
			if err != nil || len(taken) == 0 || n.replica.Applied()-taken[0].Index >= 150 {
				t.Errorf("%s applied entry %d; snapshots: %+v, %v", n.config.ID, n.replica.Applied(), taken, err)
			}
		}
	})
}

func TestASnapshotIsTakenBeforeARestartWouldTakeLong(t *testing.T) {
	slow := func(c *Config) { c.OnApply = func(*fsm.Applied) { time.Sleep(100 * time.Millisecond) } }
	inTunedCluster(t, slow, func(t *testing.T, c *testCluster) {
		leader := c.leader()
		for _, wanted := range []int{0, 1} { // after 6 s of applying, and after 12 s
			for i := range 60 {
				do(t, leader, acquire(fmt.Sprint("run-", wanted), fmt.Sprint(wanted, "-", i)), gate.Acquired)
			}
			time.Sleep(20 * time.Second)
			for name, n := range c.nodes {
				if taken, err := n.parts().Stores.Snapshots.List(); err != nil || len(taken) != wanted {
					t.Errorf("%s has %d snapshots, want %d: %v", name, len(taken), wanted, err)
				}
			}
		}
	})
}

func TestASnapshotIsTakenAfterEnoughBytes(t *testing.T) {
	inTunedCluster(t, func(c *Config) { c.SnapshotBytes = 10_000 }, func(t *testing.T, c *testCluster) {
		leader := c.leader()
		for i := range 60 {
			do(t, leader, acquire("run-1", fmt.Sprintf("%0200d", i)), gate.Acquired)
		}
		time.Sleep(20 * time.Second)
		first := make(map[string]string)
		for name, n := range c.nodes {
			taken, err := n.parts().Stores.Snapshots.List()
			if err != nil || len(taken) == 0 {
				t.Fatalf("%s: snapshots: %+v, %v", name, taken, err)
			}
			first[name] = taken[0].ID
		}
		do(t, leader, acquire("run-1", "a few bytes"), gate.Acquired)
		time.Sleep(20 * time.Second)
		for name, n := range c.nodes {
			if taken, err := n.parts().Stores.Snapshots.List(); err != nil || taken[0].ID != first[name] {
				t.Errorf("%s took another snapshot after a few bytes: %+v, %v", name, taken, err)
			}
		}
	})
}

func TestTheLogBehindASnapshotIsBoundedByBytes(t *testing.T) {
	const limit = 50_000
	inTunedCluster(t, func(c *Config) { c.SnapshotBytes = limit }, func(t *testing.T, c *testCluster) {
		leader := c.leader()
		for i := range 500 {
			do(t, leader, acquire("run-1", fmt.Sprintf("%0500d", i)), gate.Acquired)
		}
		time.Sleep(20 * time.Second)
		for name, n := range c.nodes {
			first, err := n.parts().Log.FirstIndex()
			must(t, err)
			size := 0
			for i := first; i <= n.parts().Raft.LastIndex(); i++ {
				var entry raft.Log
				must(t, n.parts().Log.GetLog(i, &entry))
				size += len(entry.Data)
			}
			if size > limit || size < limit/2 {
				t.Errorf("%s: the log has %d bytes", name, size)
			}
		}
	})
}

func TestASnapshotIsTakenEachDayIfAnythingChanged(t *testing.T) {
	var later atomic.Int64
	clock := func(c *Config) { c.Clock = func() time.Time { return time.Now().Add(time.Duration(later.Load())) } }
	inTunedCluster(t, clock, func(t *testing.T, c *testCluster) {
		n := c.leader()
		newest := func() (id string) {
			time.Sleep(20 * time.Second)
			found, err := n.parts().Stores.Snapshots.List()
			must(t, err)
			for _, s := range found {
				id = s.ID
			}
			return id
		}
		do(t, n, acquire("run-1", "a"), gate.Acquired)
		if newest() != "" {
			t.Error("a snapshot was taken at once")
		}
		later.Add(int64(replica.SnapshotAge))
		first := newest()
		if first == "" {
			t.Error("no snapshot was taken after a day")
		}
		later.Add(int64(replica.SnapshotAge))
		if newest() != first {
			t.Error("the same snapshot was taken again")
		}
	})
}

// Raft's own rule would take the snapshot again and again.
func TestANodeThatWasSentASnapshotDoesNotTakeTheSame(t *testing.T) {
	tune := func(c *Config) { c.TrailingLogs, c.SnapshotEntries = replica.MinTrailingLogs, 30 }
	inTunedCluster(t, tune, func(t *testing.T, c *testCluster) {
		leader := c.leader()
		away := c.followers(leader)[0].config.ID
		c.stop(away)
		for i := range 50 {
			do(t, leader, acquire("run-1", fmt.Sprint(i)), gate.Acquired)
		}
		must(t, leader.parts().Raft.Snapshot().Error())
		c.start(away)
		newest := func() string {
			found, err := c.stores[away].Snapshots.List()
			if err != nil || len(found) == 0 {
				t.Fatal(found, err)
			}
			return found[0].ID
		}
		time.Sleep(time.Second)
		sent := newest()
		time.Sleep(time.Minute)
		if now := newest(); now != sent {
			t.Errorf("it was sent %s and took %s", sent, now)
		}
	})
}
