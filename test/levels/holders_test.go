package levels

import (
	"fmt"
	"testing"
	"time"

	"lockd/gate"
)

// This file has the logs for what level 6 adds.

// usualClient sends the commands that name neither a session nor another client.
const usualClient = 1

// loneSession opens a session that is a client of its own.
func (l *log) loneSession() gate.SessionID {
	client := usualClient + gate.ClientID(len(l.entries))
	return l.entry(&gate.Command{ClientID: client, Op: &gate.OpenSession{TTL: time.Minute, Nonce: 1}})[0].Result.Session
}

func (l *log) ask(session gate.SessionID, run, outer string, w gate.Want) gate.Result {
	op := &gate.Acquire{Run: run, Wants: []gate.Want{w}, Wait: time.Minute}
	op.Outer = outer
	return l.entry(&gate.Command{Session: session, Op: op})[0].Result
}

// duplicates gives one run more duplicates than it may have, and admits more at once than an entry has steps for.
func duplicates(l *log) {
	original, second, tasks := l.loneSession(), l.loneSession(), below("task", 3*gate.MaxSteps)
	for _, w := range tasks {
		l.ask(original, w.Name.Text, "", w)
		l.ask(second, w.Name.Text, "", w)
	}
	for range gate.MaxDuplicates {
		l.ask(l.loneSession(), tasks[0].Name.Text, "", tasks[0])
	}
	l.do(&gate.Expire{Term: 1, Sessions: []uint64{original.Number}})
	for range 12 {
		l.do(&gate.Expire{Term: 1})
	}
}

// brokenJobs closes a session with more broken holds than one command lets go of.
func brokenJobs(l *log) {
	session := l.loneSession()
	for _, w := range below("job", gate.MaxListed+2) {
		token := l.ask(session, w.Name.Text, "", w).Grants[0].Token
		l.do(&gate.Break{Name: w.Name, Token: token})
	}
	l.entry(&gate.Command{Session: session, Op: &gate.CloseSession{}})
	for _, w := range below("job", gate.MaxListed+2) {
		l.do(&gate.Acquire{Run: "next", Wants: []gate.Want{w}})
	}
}

// nestedRing closes ever longer cycles through nested runs, until the search cannot afford one.
func nestedRing(l *log) {
	session := l.loneSession()
	for size := 2; size <= 2048; size *= 4 {
		names := below(fmt.Sprint("ring", size), size)
		for _, w := range names {
			l.ask(session, w.Name.Text, "", w)
		}
		for i, w := range names {
			l.ask(session, w.Name.Text+"-inner", w.Name.Text, names[(i+1)%size])
		}
	}
}

func TestLogsOfTheNewestLevelReachItsBounds(t *testing.T) {
	want := map[string][]gate.Code{
		"duplicates":    {gate.Queued, gate.Overloaded},
		"broken-jobs":   {gate.Broken, gate.Occupied},
		"nested-ring":   {gate.Deadlock, gate.Overloaded},
		"metered-lab":   {gate.NoMatch, gate.Queued, gate.Overloaded},
		"nested-lab":    {gate.Queued, gate.Overloaded},
		"kept-breaks":   {gate.Broken, gate.Queued, gate.NotHeld},
		"unnamed-waits": {gate.Queued, gate.Acquired, gate.Released},
	}
	for _, w := range workloadsOf(gate.MaxLevel) {
		if want[w.name] == nil {
			continue
		}
		codes := w.write(t, gate.MaxLevel, 0).codes
		for _, code := range want[w.name] {
			if codes[code] == 0 {
				t.Errorf("%s: no %v among the results: %v", w.name, code, codes)
			}
		}
	}
}
