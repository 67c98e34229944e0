package e2e

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockd/client"
	"lockd/cluster/datadir"
	"lockd/gate"
	"lockd/internal/clusterkey"
	"lockd/test/real"
	"lockd/transport/peer"
)

// operator sets a cluster up with init and join, and runs the same command again if a node ends.
type operator struct {
	*testing.T
	c        *real.Cluster
	commands map[*real.Node][]string
	// victim is killed in the fsync with the number killAt, as trace lists them.
	victim *real.Node
	killAt int
	trace  string
}

func newOperator(t *testing.T) *operator {
	return &operator{T: t, c: real.NewClosed(t, binaries, 3), commands: make(map[*real.Node][]string), trace: filepath.Join(t.TempDir(), "trace")}
}

func (o *operator) launch(n *real.Node) {
	n.Command, n.Prefix, n.Args = "", nil, []string{"--initial-cluster=", "--cluster-key=", "--peer-advertise=" + n.PeerAddr}
	if identity, err := datadir.ReadIdentity(n.Dir); err != nil || identity == nil || !identity.HasLog {
		n.Command, n.Args = o.commands[n][0], append(n.Args, o.commands[n][1:]...)
	}
	if n == o.victim {
		n.Prefix = strings.Fields("strace -D -f -qq --seccomp-bpf -e trace=fsync,fdatasync -e inject=fsync,fdatasync:delay_enter=15ms -o " + o.trace)
	}
	n.Launch()
}

// await waits until done returns true, and kills the victim when its time has come.
func (o *operator) await(what string, done func() bool) {
	o.Helper()
	var isDone atomic.Bool
	ctx, cancel := context.WithCancel(o.Context())
	var asking sync.WaitGroup
	defer asking.Wait()
	defer cancel()
	asking.Go(func() { // done may take seconds, and a write takes milliseconds
		for ctx.Err() == nil && !done() {
			<-time.After(20 * time.Millisecond)
		}
		isDone.Store(true)
	})
	o.c.Await(foundingTime, what, func() bool {
		text, _ := os.ReadFile(o.trace) // it may not be there yet
		if n := o.victim; n != nil && bytes.Count(text, []byte("sync(")) >= o.killAt {
			n.Kill()
			o.victim = nil
			o.launch(n)
		}
		return isDone.Load()
	})
}

// setUp runs the three commands, and waits for three voters.
func (o *operator) setUp() {
	first := o.c.Nodes[0]
	o.commands[first] = []string{"init"}
	o.launch(first)
	o.await("n1 founds a cluster", first.Ready)
	o.c.AddAdmin()
	text, err := os.ReadFile(first.Log)
	if err != nil {
		o.Fatal(err)
	}
	lines := regexp.MustCompile(`sudo lockd (join \S+ \S+)\n`).FindAllStringSubmatch(string(text), -1)
	for i, n := range o.c.Nodes[1:] {
		o.commands[n] = strings.Fields(lines[len(lines)-2+i][1])
		o.launch(n)
	}
	o.await("three voters", func() bool {
		return !slices.ContainsFunc(o.c.Nodes, func(n *real.Node) bool { return n.Voters() != 3 })
	})
	awaitOneCluster(o.T, o.c)
}

func TestANodeMayBeKilledAtEachWriteOfInitAndJoin(t *testing.T) {
	t.Parallel()
	real.NeedRoot(t, "e2e", "strace")
	for i, name := range []string{"n1", "n2", "n3"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			write := 1
			if !real.Long() {
				write += rand.IntN(20)
			}
			for more := true; more; write++ {
				more = false
				t.Run(fmt.Sprint("write ", write), func(t *testing.T) {
					o := newOperator(t)
					o.victim, o.killAt = o.c.Nodes[i], write
					o.setUp()
					if more = real.Long() && o.victim == nil; o.victim != nil && write <= 20 {
						t.Error("the node was not killed")
					}
				})
			}
		})
	}
}

// A node that has started without a quorum does not know yet which lines were used.
func TestAUsedJoinLineGetsNoKeyFromANodeThatIsBehind(t *testing.T) {
	t.Parallel()
	o := newOperator(t)
	o.setUp()
	for _, n := range o.c.Nodes {
		n.Kill()
	}
	o.launch(o.c.Nodes[0])
	o.await("n1 runs", func() bool { return o.c.Nodes[0].Answers("/livez") })
	token, err := clusterkey.ParseToken(o.commands[o.c.Nodes[1]][2])
	if err != nil {
		t.Fatal(err)
	}
	if _, err := peer.RedeemToken(t.Context(), o.c.Nodes[0].PeerAddr, token, 1, gate.MaxLevel); err == nil {
		t.Error("the line has fetched the cluster key again")
	}
}

func TestJoinLeavesTheKeyFileOfTheOperatorAlone(t *testing.T) {
	t.Parallel()
	c := real.NewClosed(t, binaries, 2)
	first, second, file := c.Nodes[0], c.Nodes[1], filepath.Join(t.TempDir(), "other.key")
	first.Command, first.Args = "init", []string{"--initial-cluster="}
	first.Start()
	c.AwaitReady(first)
	log, _ := os.ReadFile(first.Log)
	line := strings.Fields(regexp.MustCompile(`sudo lockd join (\S+ \S+)\n`).FindStringSubmatch(string(log))[1])
	real.NewKey(t, file)
	before := listing(file)
	endsWith(t, second, 1, "the key of another cluster", "join", "--initial-cluster=", "--cluster-key="+file, line[0], line[1])
	if listing(file) != before {
		t.Error("the file has changed")
	}
	second.Command, second.Args = "join", []string{"--initial-cluster=", line[0], line[1]} // with the file of the first
	second.Start()
	c.AwaitReady(second)
}

func TestANodeThatWaitsForTheOthersIsReadyForItsServiceManager(t *testing.T) {
	t.Parallel()
	n := real.New(t, binaries, 3).Nodes[0]
	manager, err := net.ListenPacket("unixgram", n.Log+".notify")
	if err != nil {
		t.Fatal(err)
	}
	defer manager.Close()
	n.Prefix = []string{"env", "NOTIFY_SOCKET=" + n.Log + ".notify"}
	n.Start()
	message := make([]byte, 100)
	_ = manager.SetDeadline(time.Now().Add(20 * time.Second))
	if _, _, err := manager.ReadFrom(message); !bytes.Contains(message, []byte("READY=1")) {
		t.Errorf("%q, %v", message, err)
	}
}

func TestALivingMemberIsReplacedWithoutAFailedOperation(t *testing.T) {
	t.Parallel()
	c := real.Start(t, binaries, 3)
	sdk, err := client.New(client.Config{Addrs: client.SplitAddrs(c.URLs())})
	if err != nil {
		t.Fatal(err)
	}
	defer sdk.Close(t.Context())
	var stop atomic.Bool
	var load sync.WaitGroup
	defer load.Wait()
	defer stop.Store(true)
	for range 4 {
		load.Go(func() {
			for ; !stop.Load(); <-time.After(10 * time.Millisecond) {
				guard, err := sdk.Lock(t.Context(), "busy")
				if err == nil {
					err = guard.Release(t.Context())
				}
				if err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	old, next := c.Nodes[2], real.New(t, binaries, 3).Nodes[2]
	line, _ := newTool(t, c).run(0, "member", "replace", "n3", "--socket", c.Nodes[0].Socket())
	next.Command, next.Args = "join", append([]string{"--initial-cluster=", "--cluster-key="}, strings.Fields(line)[3:]...)
	next.Launch()
	c.Await(foundingTime, "the new n3 votes, and the old one has ended", func() bool { return !old.Running() && next.Voters() == 3 })
}

func TestAMemberThatWasDownWhileOthersJoinedMakesAMajorityWithThem(t *testing.T) {
	t.Parallel()
	c := real.Start(t, binaries, 3)
	newCaller(t, c).acquireKey("kept", "first")
	behind, newcomers := c.Nodes[2], real.New(t, binaries, 5).Nodes[3:]
	behind.Kill()
	for _, n := range newcomers {
		line, _ := newTool(t, c).run(0, "member", "invite", n.Name, "--socket", c.Nodes[0].Socket())
		n.Command, n.Args = "join", append([]string{"--initial-cluster=", "--cluster-key="}, strings.Fields(line)[3:]...)
		n.Launch()
	}
	c.Await(foundingTime, "five voters", func() bool { return newcomers[0].Voters() == 5 && newcomers[1].Voters() == 5 })
	c.Nodes[0].Kill()
	c.Nodes[1].Kill()
	behind.Start()
	c.AwaitReady(behind)
	if got := newCaller(t, c).only(behind).key("kept"); !got.Occupied {
		t.Errorf("the lock is gone: %+v", got)
	}
}

func TestAMemberThatWasDownWhileAnotherWasReplacedMakesAMajorityWithTheNewOne(t *testing.T) {
	t.Parallel()
	c := real.Start(t, binaries, 3)
	newCaller(t, c).acquireKey("kept", "first")
	behind, old, next := c.Nodes[1], c.Nodes[2], real.New(t, binaries, 3).Nodes[2]
	behind.Kill()
	line, _ := newTool(t, c).run(0, "member", "replace", "n3", "--socket", c.Nodes[0].Socket())
	next.Command, next.Args = "join", append([]string{"--initial-cluster=", "--cluster-key="}, strings.Fields(line)[3:]...)
	next.Launch()
	c.Await(foundingTime, "the new n3 votes, and the old one has ended", func() bool { return !old.Running() && next.Voters() == 3 })
	c.Nodes[0].Kill()
	behind.Start()
	c.AwaitReady(behind)
	if got := newCaller(t, c).only(behind).key("kept"); !got.Occupied {
		t.Errorf("the lock is gone: %+v", got)
	}
}
