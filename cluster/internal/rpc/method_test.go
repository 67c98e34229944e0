package rpc

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"lockd/cluster/internal/election"
	"lockd/cluster/internal/env"

	"github.com/hashicorp/go-hclog"
)

// loopback is a Link to a Server, and a node that never learns of a leader.
type loopback struct {
	server *Server
	// refused is the error of Send, and broken that of the connection after the request has left.
	refused, broken error
}

func (l loopback) Send(_ string, kind byte, payload []byte, answer func([]byte, bool, error)) (func(), error) {
	if l.refused == nil {
		l.server.Serve(context.Background(), kind, payload, func(b []byte, last bool) { answer(b, last, l.broken) })
	}
	return func() {}, l.refused
}

func (loopback) Contact() election.State        { return election.State{} }
func (loopback) LeaderChanged() <-chan struct{} { return nil }

func TestACallerLearnsWhetherItsRequestMayHaveBeenApplied(t *testing.T) {
	number := Codec[uint64]{
		Append: func(b []byte, x uint64) []byte { return AppendNumbers(b, x) }, Decode: (*Decoder).Number,
	}
	double, other := Method[uint64, uint64]{KindRead, number, number}, errors.New("another error")
	empty, unknown := double, double
	empty.Request.Append = func(b []byte, _ uint64) []byte { return b }
	unknown.Kind = 200
	for name, c := range map[string]struct {
		method        Method[uint64, uint64]
		link          loopback
		handled, want error
	}{
		"success":               {double, loopback{}, nil, nil},
		"no connection":         {double, loopback{refused: other}, nil, env.ErrNotApplied},
		"a broken connection":   {double, loopback{broken: other}, nil, env.ErrOutcomeUnknown},
		"a node that stops":     {double, loopback{}, env.ErrShuttingDown, env.ErrNotApplied},
		"a full queue":          {double, loopback{}, env.ErrOverloaded, env.ErrOverloaded},
		"a transfer that fails": {double, loopback{}, env.ErrTransferFailed, env.ErrTransferFailed},
		"any other error":       {double, loopback{}, other, env.ErrOutcomeUnknown},
		"a malformed request":   {empty, loopback{}, nil, env.ErrOutcomeUnknown},
		"a later release":       {unknown, loopback{}, nil, env.ErrOutcomeUnknown},
	} {
		synctest.Test(t, func(t *testing.T) {
			e := env.New("n1", env.Timing{Answer: time.Second}, time.Now, hclog.NewNullLogger(), nil)
			c.link.server = NewServer(e)
			double.Handle(c.link.server, func(_ context.Context, x uint64) (uint64, error) { return 2 * x, c.handled })
			got, err := c.method.Call(t.Context(), NewClient(e, c.link, c.link), "n2", 300)
			isBoth := errors.Is(err, env.ErrNotApplied) && errors.Is(err, env.ErrOutcomeUnknown)
			if !errors.Is(err, c.want) || isBoth || err == nil && got != 600 {
				t.Errorf("%s: %d, %v; want %v", name, got, err, c.want)
			}
		})
	}
}
