package levels

import (
	"fmt"
	"testing"
	"time"

	"lockd/gate"
)

// This file has what the logs use from level 4 on. Logs of lower levels must not draw a random number for it.

// stop returns a command that sets or removes a freeze, or lifts or takes over a hold.
func (c *crowd) stop() *gate.Command {
	name := pick(c.log, c.group(), device(c.random.IntN(c.devices)))
	if h := pick(c.log, c.view.Lock(name).Holders...); h.Run != "" && h.Session.IsZero() {
		return c.numbered(pick[gate.Op](c.log,
			&gate.Break{Name: name, Token: h.Token, Lift: true},
			&gate.Acquire{Run: h.Run, Wants: []gate.Want{{Name: name}}, Wait: time.Minute, MinHold: time.Minute},
		))
	}
	id := pick(c.log, "f", "g")
	return c.numbered(pick[gate.Op](c.log,
		&gate.SetFreeze{Name: name, ID: id, Reason: "stop", For: pick(c.log, 0, time.Hour)},
		&gate.Unfreeze{Name: name, ID: pick(c.log, "", id)},
		&gate.Unfreeze{Name: name, All: true},
	))
}

// addPassing sometimes nests an acquire, lets it go through some references, or has it kept after a failure.
func (c *crowd) addPassing(op *gate.Acquire) {
	switch c.random.IntN(8) {
	case 0:
		op.Outer = c.run()
	case 1:
		op.KeepOnFailure = time.Hour
	case 2:
		for _, name := range []gate.Name{c.group(), c.group(), op.Wants[0].Name} {
			if op.ThroughMatters(name.Text, op.Wants) {
				op.AddThrough(name.Text)
			}
		}
	}
}

func (l *log) freeze(name gate.Name) { l.do(&gate.SetFreeze{Name: name, ID: "f", Reason: "stop"}) }

// deepFreeze grows past the bounds on what a request skips, passes and looks at to get through freezes.
func deepFreeze(l *log) {
	session := l.openSession()
	ask := func(run string, wants []gate.Want, wait time.Duration) {
		l.entry(&gate.Command{Session: session, Op: &gate.Acquire{Run: run, Wants: wants, Wait: wait}})
	}
	wide := below("wide", gate.MaxWants)
	l.freeze(wide[len(wide)-1].Name)
	const waiters = 2*gate.MaxSearch/gate.MaxWants + 2
	for i := range waiters {
		ask(fmt.Sprint("waiter", i), wide, time.Minute)
		if i >= waiters-4 {
			ask("job", wide[:1], 0)
			l.do(&gate.ReleaseRun{Run: "job"})
		}
	}

	ask("reader", []gate.Want{{Name: ref("lab"), Mode: gate.Shared, Scope: gate.Tree}}, 0)
	for _, w := range below("lab/a", gate.MaxListed+1) {
		l.freeze(w.Name)
		ask("reader", tree(ref("lab/a")), 0)
		l.do(&gate.Release{Run: "reader", Gives: []gate.Give{{Name: ref("lab/a")}}})
	}

	ask("deploy", tree(ref("prod/work")), 0)
	l.freeze(ref("prod"))
	for _, w := range below("prod", gate.MaxListed+1) {
		l.holdAll("deploy", []gate.Want{w})
	}
}

func TestLogsOfTheNewestLevelUseFreezes(t *testing.T) {
	for _, w := range workloadsOf(gate.MaxLevel) {
		if w.name != "few-names" && w.name != "deep-freeze" {
			continue
		}
		if codes := w.write(t, gate.MaxLevel, 0).codes; codes[gate.FreezeSet] == 0 || codes[gate.Occupied] < 3 {
			t.Errorf("%s: results by code: %v", w.name, codes)
		}
	}
}
