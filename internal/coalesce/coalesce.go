package coalesce

import "time"

// Next returns a channel that receives at the next multiple of period on the wall clock. That takes
// period at most, even if the clock is set meanwhile. period must be positive.
func Next(period time.Duration) <-chan time.Time {
	now := time.Now()
	return time.After(now.Truncate(period).Add(period).Sub(now))
}
