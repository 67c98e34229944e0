package quiesce

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

func TestHeartbeatsWaitUntilTheQuiescenceEnds(t *testing.T) {
	empty := &raft.AppendEntriesRequest{PrevLogEntry: 7}
	entry := &raft.AppendEntriesRequest{PrevLogEntry: 7, Entries: []*raft.Log{{}}}
	for _, x := range []struct {
		name        string
		afterSecond func(*Pacer)
		want        time.Duration
	}{
		{"the leader has work", (*Pacer).Wake, time.Second},
		{"a message fails", func(p *Pacer) { p.Done("n2", empty, false) }, time.Second},
		{"an entry is sent", func(p *Pacer) { p.Done("n2", entry, true) }, time.Second},
		{"no answer comes", func(*Pacer) {}, 3 * time.Second},
		{"another follower fails", func(p *Pacer) { p.Done("n3", empty, false) }, 3 * time.Second},
		{"one more answer comes", func(p *Pacer) { p.Done("n2", empty, true) }, 4 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			p, began := New(2*time.Second), time.Now()
			for range quietAfter {
				p.Wait("n2", empty)
				p.Done("n2", empty, true)
			}
			time.AfterFunc(time.Second, func() { x.afterSecond(p) })
			p.Wait("n2", new(raft.AppendEntriesRequest))
			if waited := time.Since(began); waited != x.want {
				t.Errorf("%s: the heartbeat waited %v, want %v", x.name, waited, x.want)
			}
		})
	}
}
