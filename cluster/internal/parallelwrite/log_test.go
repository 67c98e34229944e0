package parallelwrite

import (
	"errors"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
)

// slowLog is a log store whose writes can be held up, or made to fail.
type slowLog struct {
	raft.LogStore
	mu     sync.Mutex
	held   chan struct{}
	broken error
}

func (l *slowLog) StoreLogs(entries []*raft.Log) error {
	l.mu.Lock()
	held := l.held
	l.mu.Unlock()
	if held != nil {
		<-held
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.broken != nil {
		return l.broken
	}
	return l.LogStore.StoreLogs(entries)
}

// hold holds up writes until the returned function is called.
func (l *slowLog) hold() (release func()) {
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

func (l *slowLog) fail(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.broken = err
}

// node has what raft uses.
type node struct {
	*Log
	stable raft.StableStore
}

func (n *node) storeTerm(term uint64) error { return n.stable.SetUint64([]byte("CurrentTerm"), term) }

// leading runs the test with a node that leads term 2, after one entry of term 1.
func leading(t *testing.T, test func(t *testing.T, n *node, disk *slowLog)) {
	synctest.Test(t, func(t *testing.T) {
		disk := &slowLog{LogStore: raft.NewInmemStore()}
		log, err := New(disk)
		must(t, err)
		n := &node{log, log.Stable(raft.NewInmemStore())}
		must(t, n.storeTerm(1))
		must(t, n.StoreLogs(commands(1, 1, 1)))
		must(t, n.storeTerm(2))
		n.Lead(2)
		test(t, n, disk)
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func commands(term, from, to uint64) (entries []*raft.Log) {
	for i := from; i <= to; i++ {
		entries = append(entries, &raft.Log{Index: i, Term: term, Type: raft.LogCommand})
	}
	return entries
}

// waits reports whether the call is still under way when nothing else happens. The call
// ends by itself later.
func waits(call func()) bool {
	done := make(chan struct{})
	go func() {
		defer close(done)
		call()
	}()
	synctest.Wait()
	select {
	case <-done:
		return false
	default:
		return true
	}
}

func TestALeadersCommandsAreInItsLogBeforeTheyAreOnDisk(t *testing.T) {
	leading(t, func(t *testing.T, n *node, disk *slowLog) {
		release := disk.hold()
		must(t, n.StoreLogs(commands(2, 2, 4)))
		must(t, n.StoreLogs(commands(2, 5, 5)))
		if last, _ := n.LastIndex(); last != 5 {
			t.Errorf("the log ends at %d", last)
		}
		for i := uint64(1); i <= 5; i++ {
			var entry raft.Log
			if err := n.GetLog(i, &entry); err != nil || entry.Index != i {
				t.Errorf("entry %d: %d, %v", i, entry.Index, err)
			}
		}
		if err := n.GetLog(6, new(raft.Log)); !errors.Is(err, raft.ErrLogNotFound) {
			t.Errorf("entry 6: %v", err)
		}
		if n.Durable() != 1 {
			t.Errorf("entry %d counts as durable", n.Durable())
		}
		release()
		synctest.Wait()
		if last, _ := disk.LastIndex(); last != 5 || n.Durable() != 5 {
			t.Errorf("on disk: %d, durable: %d", last, n.Durable())
		}
	})
}

// applied is a state machine that notes the last entry.
type applied struct {
	raft.ConfigurationStore
	last uint64
}

func (a *applied) Apply(entry *raft.Log) any { a.last = entry.Index; return nil }

func TestALeaderAppliesWhatIsOnItsDisk(t *testing.T) {
	leading(t, func(t *testing.T, n *node, disk *slowLog) {
		fsm := new(applied)
		release := disk.hold()
		must(t, n.StoreLogs(commands(2, 2, 2)))
		if !waits(func() { n.FSM(fsm).Apply(commands(2, 2, 2)[0]) }) || fsm.last != 0 {
			t.Errorf("applied entry %d", fsm.last)
		}
		release()
		synctest.Wait()
		if fsm.last != 2 {
			t.Errorf("applied entry %d after the write", fsm.last)
		}
	})
}

func TestTheLogIsOnDiskBefore(t *testing.T) {
	change := []*raft.Log{{Index: 3, Term: 2, Type: raft.LogConfiguration}}
	for name, act := range map[string]func(n *node){
		"a change of the members":    func(n *node) { _ = n.StoreLogs(change) },
		"the next term":              func(n *node) { _ = n.storeTerm(3) },
		"an entry of another leader": func(n *node) { _ = n.StoreLogs(commands(3, 3, 3)) },
		"a truncation of its end":    func(n *node) { _ = n.DeleteRange(2, 2) },
		"a shutdown":                 func(n *node) { _ = n.Flush() },
	} {
		t.Run(name, func(t *testing.T) {
			leading(t, func(t *testing.T, n *node, disk *slowLog) {
				release := disk.hold()
				must(t, n.StoreLogs(commands(2, 2, 2)))
				if !waits(func() { act(n) }) {
					t.Error("it did not wait for the entry before")
				}
				release()
			})
		})
	}
}

func TestAFollowerWritesBeforeItAnswers(t *testing.T) {
	for name, prepare := range map[string]func(n *node) (term uint64){
		"that never led":        func(n *node) uint64 { must(t, n.storeTerm(3)); return 3 },
		"that led another term": func(n *node) uint64 { return 1 },
		// A goroutine of the former term may still call Lead.
		"that led before": func(n *node) uint64 { must(t, n.storeTerm(3)); n.Lead(2); return 2 },
	} {
		t.Run(name, func(t *testing.T) {
			leading(t, func(t *testing.T, n *node, disk *slowLog) {
				term := prepare(n)
				release := disk.hold()
				if !waits(func() { _ = n.StoreLogs(commands(term, 2, 2)) }) {
					t.Error("it did not wait for its disk")
				}
				release()
			})
		})
	}
}

func TestNothingFollowsAFailedWrite(t *testing.T) {
	leading(t, func(t *testing.T, n *node, disk *slowLog) {
		failure := errors.New("input/output error")
		disk.fail(failure)
		must(t, n.StoreLogs(commands(2, 2, 2)))
		synctest.Wait()
		disk.fail(nil)
		fsm := new(applied)
		for what, err := range map[string]error{
			"an entry":                   n.StoreLogs(commands(2, 3, 3)),
			"an entry of another leader": n.StoreLogs(commands(3, 3, 3)),
			"a flush":                    n.Flush(),
			"an entry to apply":          n.FSM(fsm).Apply(commands(2, 2, 2)[0]).(error),
		} {
			if !errors.Is(err, failure) {
				t.Errorf("%s: %v", what, err)
			}
		}
		stored := false
		go func() { // SetUint64 ends its goroutine
			_ = n.storeTerm(3)
			stored = true
		}()
		synctest.Wait()
		if last, _ := disk.LastIndex(); stored || fsm.last != 0 || last != 1 || n.Durable() != 1 {
			t.Errorf("term stored: %t, applied: %d, on disk: %d, durable: %d", stored, fsm.last, last, n.Durable())
		}
	})
}
