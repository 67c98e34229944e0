package admission

import (
	"bytes"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"lockd/api"
)

// read has a new stream of the client read a message with one request of that size.
func read(l *Limits, client string, size int) (stream *Backlog, done *atomic.Bool) {
	stream, done = l.NewBacklog(from(client)), new(atomic.Bool)
	go func() {
		message := append(make([]byte, size-1), '{')
		stream.Reserve(message)
		stream.Assign(&api.StreamRequest{Body: message})
		stream.Settle()
		done.Store(true)
	}()
	synctest.Wait()
	return stream, done
}

func TestTheStreamsOfAClientShareOneBacklog(t *testing.T) {
	withLimits(t, func(t *testing.T, l *Limits) {
		const busy, other = "10.0.0.1", "10.0.0.2"
		first, _ := read(l, busy, maxBacklogBytes)
		stream, second := read(l, busy, maxBacklogBytes)
		_, third := read(l, busy, maxBacklogBytes)
		if second.Load() {
			t.Error("a second stream has doubled the client's backlog")
		}
		if _, done := read(l, busy, 100); !done.Load() {
			t.Error("a keepalive waits for another stream")
		}
		for _, client := range []string{other, "", ""} {
			if _, done := read(l, client, maxBacklogBytes); !done.Load() {
				t.Errorf("%q waits for another client", client)
			}
		}
		first.Close()
		if synctest.Wait(); !second.Load() || third.Load() {
			t.Errorf("with room for one: the second stream reads: %v, the third: %v", second.Load(), third.Load())
		}
		stream.Release(maxBacklogBytes)
		if synctest.Wait(); !third.Load() {
			t.Error("the third stream still waits after the answers")
		}
	})
}

func TestAMessageOfAnySizeIsReadWhileTheBacklogIsNotFull(t *testing.T) {
	withLimits(t, func(t *testing.T, l *Limits) {
		first, _ := read(l, "10.0.0.1", maxBacklogBytes-1)
		defer first.Close()
		if _, done := read(l, "10.0.0.1", api.MaxStreamBytes); !done.Load() {
			t.Error("the message waits")
		}
	})
}

func TestShortRequestsFillABacklog(t *testing.T) {
	withLimits(t, func(t *testing.T, l *Limits) {
		first := l.NewBacklog(from("10.0.0.1"))
		defer first.Close()
		for range 2 {
			first.Reserve(bytes.Repeat([]byte(`{"id":1},`), api.MaxStreamInFlight))
			for range api.MaxStreamInFlight {
				first.Assign(new(api.StreamRequest))
			}
			first.Settle()
		}
		if _, done := read(l, "10.0.0.1", 2*reservedBacklogBytes); done.Load() {
			t.Error("requests without a body do not count")
		}
	})
}
