package enroll

import (
	"fmt"
	"io"
	"slices"
	"time"

	"lockd/cmd/lockd/internal/config"
	"lockd/fsm"
	"lockd/gate"
	"lockd/internal/applyguard"
	"lockd/internal/buildinfo"
)

// The counters of a restored cluster begin at the floor: the microseconds since 1970 (rule 17). No cluster
// counts a million a second, so the clock stays ahead of every earlier cluster, and no restore needs to
// know of another. gate/DESIGN.md has the arithmetic.

// TokenOptions are the flags that decide where the fencing tokens of a restored cluster begin.
type TokenOptions struct {
	// Jumps is nil without --jumps.
	Jumps *uint64
	// MinToken is the lowest token that the new cluster may grant.
	MinToken uint64
	// TrustClock accepts a clock that does not fit the data or the build.
	TrustClock bool
}

// clockReading has the time of a restore, and the times that it must fit.
type clockReading struct {
	now, built time.Time
	// written is the time of the data. It is zero if that is unknown.
	written time.Time
}

func floorAt(t time.Time) uint64 { return uint64(t.UnixMicro()) }

// successorState returns the first state of a cluster that continues from table, which was written at
// that time. It tells the operator on stdout what is unusual about the tokens.
func (o TokenOptions) successorState(table *fsm.FSM, written time.Time, stdout io.Writer) (fsm.State, error) {
	clock := clockReading{now: time.Now(), built: buildinfo.CommitTime(), written: written}
	counters := table.Counters()
	floor, jump, err := o.raise(max(counters.Token, counters.Number, table.Applied()), clock)
	if err != nil {
		return fsm.State{}, err
	}
	var first fsm.State
	caught := applyguard.Catch(func() { // the table does left-over work here
		first, err = table.SuccessorState(floor, jump, gate.Wall(clock.now.UnixMilli()))
	})
	if caught != nil {
		return fsm.State{}, cannotStart(caught)
	}
	if err != nil {
		return fsm.State{}, err
	}
	switch token := first.View.Counters().Token; {
	case token > floorAt(clock.now):
		fmt.Fprintf(stdout, "WARNING: the tokens are ahead of the clock until %s. Until then, give each further "+
			"restore a --min-token above all tokens in use.\n", utc(time.UnixMicro(int64(token))))
	case token < counters.Token+o.jumps()*gate.Jump:
		fmt.Fprintln(stdout, "The jumps are not added: the clock already puts the tokens above those of earlier "+
			"restores, and later restores could not pass them. To begin higher, use --min-token.")
		if counters.Level() == 1 { // version 0.1.0 reads such data, and its jumps may have passed the clock
			fmt.Fprintf(stdout, "WARNING: that does not apply to restores by lockd 0.1.0. If it has restored this "+
				"data, do not thaw: begin again with --min-token %d.\n", counters.Token+o.jumps()*gate.Jump+1)
		}
	}
	return first, nil
}

func (o TokenOptions) jumps() uint64 {
	if o.Jumps == nil {
		return 0
	}
	return *o.Jumps
}

// raise returns the arguments of fsm.FSM.SuccessorState for data whose counters have reached highest.
func (o TokenOptions) raise(highest uint64, clock clockReading) (floor, jump uint64, err error) {
	switch {
	case o.Jumps != nil && (*o.Jumps < 1 || *o.Jumps > maxJumps):
		return 0, 0, fmt.Errorf("%w: --jumps %d: between 1 and %d", config.ErrUsage, *o.Jumps, maxJumps)
	case o.MinToken > floorAt(latestClock):
		return 0, 0, fmt.Errorf("%w: --min-token %d: at most %d", config.ErrUsage, o.MinToken, floorAt(latestClock))
	}
	if err := clock.check(o.TrustClock); err != nil {
		return 0, 0, err
	}
	floor = max(floorAt(clock.now)+1, o.MinToken) - 1
	if highest < floorAt(clock.now) {
		if written := clock.written; written.After(earliestClock) && highest > floorAt(written) {
			// The clock has passed these data, but perhaps not yet their cluster, which went on counting.
			floor = max(floor, highest+uint64(clock.now.Sub(written)/grantInterval))
		}
		// A jump could put the tokens ahead of the clock, and those of the next restore would be lower.
		return floor, 0, nil
	}
	// The data are ahead of the clock. Their cluster has counted less than the clock since they were written.
	since := clock.written
	if since.Before(earliestClock) || since.After(clock.now) {
		since = earliestClock
	}
	return floor, floorAt(clock.now.Add(time.Second)) - floorAt(since) + o.jumps()*gate.Jump, nil
}

// check refuses a clock that is plainly wrong. One that is behind would repeat tokens. One that is ahead
// would use up tokens for good, and put them above those of the next restore.
func (c clockReading) check(isTrusted bool) error {
	built := latest(c.built, earliestClock)
	var doubt string
	switch {
	case c.now.Before(earliestClock) || c.now.After(latestClock):
		return fmt.Errorf("the clock of this machine says %s, which cannot be right. Tokens begin at the clock, "+
			"so nothing was changed: set the clock, then run this again", utc(c.now))
	case isTrusted:
		return nil
	case c.now.Before(c.written):
		doubt = "before this data was written (" + utc(c.written) + ")"
	case c.now.Before(built.Add(-buildLeeway)):
		doubt = "before this lockd was built (" + utc(built) + ")"
	case c.now.After(built.Add(maxBuildAge)):
		doubt = "more than ten years after this lockd was built (" + utc(built) + ")"
	case c.now.After(latest(built, c.written).Add(maxDataAge)):
		doubt = "more than a year after both this data and this build (" + utc(latest(built, c.written)) + ")"
	default:
		return nil
	}
	return fmt.Errorf("the clock of this machine says %s, which is %s. Tokens begin at the clock, so nothing was "+
		"changed: set the clock, or add --trust-clock if it is right", utc(c.now), doubt)
}

func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }

func utc(t time.Time) string { return t.UTC().Format(time.RFC3339) }
