package leader

import (
	"encoding/json"
	"slices"
	"time"

	"lockd/cluster/internal/env"
	"lockd/cluster/internal/rpc"
	"lockd/gate"
	"lockd/internal/chans"
	"lockd/internal/coalesce"
)

// This file starts the cluster's clock and keeps it near the median of the voters' clocks. See "Time" in
// cluster/DESIGN.md.

// ClockReport is the part of a member's status that describes its clocks.
type ClockReport struct {
	// Time is the wall clock of the member's machine.
	Time time.Time `json:"time,omitzero"`
	// ClusterClock is what the member knows of the cluster's clock.
	ClusterClock env.ClockReading `json:"cluster_clock,omitzero"`
}

// A clockSurvey is what a majority of the voters has reported.
type clockSurvey struct {
	// The median of all voters' clocks is ahead of the cluster's clock by low to high. These differ only if a
	// voter is missing, or the number of voters is even.
	low, high time.Duration
	// newest is the reading with the highest term among the other voters. It was taken after asked.
	newest env.ClockReading
	asked  time.Time
}

// surveyClocks returns false unless a majority responds in time.
func (t *Term) surveyClocks() (clockSurvey, bool) {
	clock, voters := t.env.ClusterClock, t.replica.Voters()
	s := clockSurvey{asked: t.env.Clock()}
	responses := t.config.Peers.AskAll(t.leading, t.replica.Servers(), rpc.KindStatus, nil)
	own, now := clock.Machine(), clock.Now()
	age := t.env.Clock().Sub(s.asked)
	var offsets []time.Duration
	for _, id := range voters {
		report := ClockReport{Time: own}
		if id != t.env.ID {
			if err := json.Unmarshal(responses[id], &report); err != nil {
				continue
			}
		}
		offsets = append(offsets, env.Offset(now, report.Time, age))
		if report.ClusterClock.Term > s.newest.Term {
			s.newest = report.ClusterClock
		}
	}
	quorum := len(voters)/2 + 1
	if len(offsets) < quorum || age > t.env.Timing.Answer {
		return s, false
	}
	slices.Sort(offsets)
	s.low, s.high = offsets[len(offsets)-quorum], offsets[quorum-1]
	return s, true
}

// startClock continues the last leader's clock. If no voter knows that, it starts the clock at the earliest time
// that the median can be. It returns false if it has only this machine's clock to go by.
func (t *Term) startClock() bool {
	clock := t.env.ClusterClock
	known, previous := clock.Read().Term, t.replica.LatestTerm().Previous
	var survey clockSurvey
	if known == 0 || previous == nil || known < previous.Number {
		var ok bool
		survey, ok = t.surveyClocks()
		if !ok && known == 0 {
			return false
		}
		clock.Follow(survey.newest, survey.asked)
	}
	view, _ := t.replica.View()
	clock.Change(func(r *env.ClockReading) {
		if r.Term == 0 {
			r.Steady = r.Steady.Add(survey.low)
			r.Inherited = view.Counters().Token
		}
		r.Term = t.number
	})
	return true
}

// watchClocks steps the cluster's clock whenever a majority finds it wrong, until the term is over.
func (t *Term) watchClocks() {
	clock := t.env.ClusterClock
	var agreedAt time.Time
	doubtedAt := t.env.Clock()
	for chans.Await(t.leading, coalesce.Next(clockCheck)) {
		now := t.env.Clock()
		ownAgrees := clock.Machine().Sub(clock.Now()).Abs() <= clockTolerance
		isRestoring := t.replica.Counters().IsFrozen() // more voters are about to join
		if ownAgrees && !isRestoring && now.Sub(agreedAt) < restingClockCheck {
			continue
		}
		s, ok := t.surveyClocks()
		switch {
		case !ok:
			continue
		case s.low > clockTolerance:
			t.stepClock(s.low)
		case s.high < -clockTolerance:
			t.stepClock(s.high)
		}
		if isRestoring || max(s.high, -s.low) > clockTolerance {
			doubtedAt = now
			continue
		}
		agreedAt = now
		if now.Sub(doubtedAt) > timeSyncWait {
			clock.Change(func(r *env.ClockReading) { r.Inherited = 0 })
		}
	}
}

// stepClock sets the cluster's clock. A backward step moves no stored end: if the step is the mistake, and all nodes
// restart with the right time, such an end would be in the past.
func (t *Term) stepClock(by time.Duration) {
	clock := t.env.ClusterClock
	step := &gate.StepClock{By: gate.Wall(by.Milliseconds()), Inherited: clock.Read().Inherited}
	logged := *step
	if by < 0 {
		logged.Inherited = gate.MaxToken - 1
	}
	before, _ := t.replica.View()
	if err := t.replica.CommitStep(&logged); err != nil {
		t.env.Logger.Warn("the cluster's clock was not set", "term", t.number, "error", err)
		return
	}
	t.timers.reset(before.TimersAfter(step, clock.Wall()-step.By))
	t.env.Logger.Warn("the cluster's clock was set to follow the majority of the nodes",
		"by", by.Round(time.Millisecond))
}
