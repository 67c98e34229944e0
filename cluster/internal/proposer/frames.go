package proposer

import (
	"errors"
	"slices"

	"lockd/cluster/internal/batcher"
	"lockd/cluster/internal/env"
	"lockd/cluster/internal/rpc"
	"lockd/fsm"
)

// The leader responds to a batch of forwarded commands with frames: the first contains the result of each
// command, and a late frame follows for each request that was queued.
const (
	frameFirst byte = 1
	frameLate  byte = 2
)

// usualResultBytes is the initial size of a buffer. Most encoded results are smaller.
const usualResultBytes = 96

func appendFirst(b []byte, term uint64, results []batcher.Result) []byte {
	b = slices.Grow(b, 16+len(results)*usualResultBytes)
	b = rpc.AppendNumbers(append(b, frameFirst), term)
	for i := range results {
		b = appendResult(b, results[i])
	}
	return b
}

func appendLate(b []byte, request uint64, late batcher.Result) []byte {
	return appendResult(rpc.AppendNumbers(append(b, frameLate), request), late)
}

func appendResult(b []byte, a batcher.Result) []byte {
	b = append(b, rpc.StatusOf(a.Err))
	if dispute, ok := errors.AsType[env.Dispute](a.Err); ok {
		return rpc.AppendBytes(b, []byte(dispute))
	}
	if a.Err != nil {
		return b
	}
	return rpc.AppendBytes(rpc.AppendNumbers(b, a.Index), fsm.AppendResult(make([]byte, 0, usualResultBytes), a.Result))
}

// DecodeResult reads the result of one command from a frame.
func DecodeResult(d *rpc.Decoder) batcher.Result {
	switch status := d.Byte(); status {
	case rpc.StatusOK:
	case rpc.StatusDispute:
		return batcher.Result{Err: env.Dispute(d.Bytes())}
	default:
		return batcher.Result{Err: rpc.ErrorOf(status)}
	}
	index := d.Number()
	result, err := fsm.DecodeResult(d.Bytes())
	if err != nil {
		d.Fail()
	}
	return batcher.Result{Result: result, Index: index, Err: err}
}
