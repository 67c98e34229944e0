package httpapi

import (
	"sync/atomic"
	"testing"
	"testing/synctest"

	"lockd/internal/turns"
)

func TestTheStreamsOfAClientShareOneBacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Server{turns: turns.New()}
		busy, other := "10.0.0.1", "10.0.0.2"
		for s.turns.GroupOf(other) == s.turns.GroupOf(busy) {
			other += "0"
		}
		var streams []*streamBacklog
		read := func(client string, size int) *atomic.Bool {
			done, stream := new(atomic.Bool), s.backlogOf(client)
			streams = append(streams, &stream)
			go func() { stream.reserve(size); done.Store(true) }()
			synctest.Wait()
			return done
		}
		first := s.backlogOf(busy)
		first.reserve(maxBacklogBytes)
		second, third := read(busy, maxBacklogBytes), read(busy, maxBacklogBytes)
		if second.Load() {
			t.Error("a second stream has doubled the client's backlog")
		}
		if !read(busy, 100).Load() {
			t.Error("a keepalive waits for another stream")
		}
		for _, client := range []string{other, "", ""} {
			if !read(client, maxBacklogBytes).Load() {
				t.Errorf("%q waits for another client", client)
			}
		}
		first.close()
		if synctest.Wait(); !second.Load() || third.Load() {
			t.Errorf("with room for one: the second stream reads: %v, the third: %v", second.Load(), third.Load())
		}
		streams[0].add(-maxBacklogBytes)
		if synctest.Wait(); !third.Load() {
			t.Error("the third stream still waits after the answers")
		}
	})
}
