package operation

import (
	"context"
	"fmt"
	"time"

	"lockd/cluster"
)

// querier has the methods of *cluster.Node that take queries without encoding them. Node lacks them,
// because httpapi.Node is released and gains no methods.
type querier interface {
	SubmitQueries(ctx context.Context, queries []cluster.Query, done func(int, []byte, uint64, error))
	QueryStale(ctx context.Context, q cluster.Query) (answer []byte, index uint64, age time.Duration, err error)
}

// querierOf asks for the exact type: one that embeds the node is a querier, too, but may override Read.
func querierOf(node Node) querier {
	if n, ok := node.(*cluster.Node); ok {
		return n
	}
	return encodingQuerier{node}
}

// encodingQuerier makes a querier of any Node.
type encodingQuerier struct{ node Node }

// SubmitQueries calls Read on a goroutine for each query, which ends with its call of done. The queries'
// permits bound the number of goroutines.
func (e encodingQuerier) SubmitQueries(ctx context.Context, queries []cluster.Query,
	done func(int, []byte, uint64, error),
) {
	for nth, q := range queries {
		go func() {
			answer, index, err := e.read(ctx, q)
			done(nth, answer, index, err)
		}()
	}
}

// read returns a panic as an error, because the request's handler cannot recover it on this goroutine.
func (e encodingQuerier) read(ctx context.Context, q cluster.Query) (answer []byte, index uint64, err error) {
	defer func() {
		if crash := recover(); crash != nil {
			err = fmt.Errorf("a read panicked: %v", crash)
		}
	}()
	return e.node.Read(ctx, q.Encode())
}

func (e encodingQuerier) QueryStale(ctx context.Context, q cluster.Query) ([]byte, uint64, time.Duration, error) {
	return e.node.ReadStale(ctx, q.Encode())
}
