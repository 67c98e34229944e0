package clients

import "math"

// takesFewEntries counts the best of three programs, because a young cluster may still write entries of its own.
func takesFewEntries(x *trial) {
	index := func() uint64 {
		status, err := x.Leader().Status()
		x.must(err)
		return status.CommitIndex
	}
	var first, all uint64 = math.MaxUint64, math.MaxUint64
	for range 3 {
		before := index()
		holder := x.hold(job{})
		first = min(first, index()-before)
		holder.tell("release").want("released")
		holder.want("exit")
		all = min(all, index()-before)
	}
	if first != 1 || all > 3 {
		x.Errorf("%d log entries before the lock is held, and %d in all", first, all)
	}
}
