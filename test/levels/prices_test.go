package levels

import (
	"fmt"
	"slices"
	"time"

	"lockd/gate"
)

// This file has the logs for what level 7 adds.

// A meteredLab is a lab whose devices one large run holds. Each waiting selector excludes a device, and all spares.
// Its entries end with commands whose results show how much of each budget was left, so that every price counts.
type meteredLab struct {
	devices, selectors int
	// isNested gives each device a holder of its own, whose nested run selects another.
	isNested bool

	*log
	holders, waiters, duplicates gate.SessionID
}

var spares = below("lab/spare", gate.MaxWants)

func (m meteredLab) play(l *log) {
	m.log = l
	(&crowd{log: l}).setUp()
	m.holders, m.waiters, m.duplicates = l.loneSession(), l.loneSession(), l.loneSession()
	m.fill()
	for range 80 {
		l.holdAll("meter", below("meter", gate.MaxSteps))
		l.holdAll("spender", below("spender", pick(l, 1, 1, gate.MaxSteps)))
		commands := spendSearch(gate.MaxSearch - l.random.IntN(pick(l, 500, 4000, gate.MaxSearch)))
		commands = append(commands, &gate.Command{Op: &gate.ReleaseRun{Run: "spender"}})
		commands = append(commands, m.commands()...)
		commands = append(commands, slices.Repeat(spendSearch(100), 40)...)
		l.entry(append(commands, &gate.Command{Op: &gate.ReleaseRun{Run: "meter"}})...)
		for range 4 {
			l.do(&gate.Expire{Term: 1})
		}
	}
}

func (m *meteredLab) fill() {
	var commands []*gate.Command
	for i := range m.devices {
		labels, _ := gate.ParseLabels(map[string]string{"os": "linux", "id": fmt.Sprint(i)})
		resource := gate.Resource{Name: device(i), Labels: labels}
		commands = append(commands, &gate.Command{Op: &gate.SetResource{Resource: resource}},
			waitFor(m.holders, m.holder(i), gate.Want{Name: device(i)}))
	}
	spare, _ := gate.ParseLabels(map[string]string{"spare": "yes"})
	for _, w := range spares {
		resource := gate.Resource{Name: w.Name, Labels: spare}
		commands = append(commands, &gate.Command{Op: &gate.SetResource{Resource: resource}})
	}
	for part := range slices.Chunk(commands, 10) {
		m.entry(part...)
	}
	m.holdAll("keeper", []gate.Want{{Name: ref("door")}})
	for i := range m.selectors {
		m.entry(selectIn(m.waiters, fmt.Sprint("waiter", i), "spare!=yes", fmt.Sprint("id!=", i)))
	}
}

func (m *meteredLab) holder(i int) string {
	if m.isNested {
		return fmt.Sprint("holder", i)
	}
	return "large"
}

// commands returns one piece of costly work, and sometimes what undoes it.
func (m *meteredLab) commands() []*gate.Command {
	i := m.random.IntN(m.devices)
	holder, waiter := m.holder(i), fmt.Sprint("waiter", m.random.IntN(1+m.selectors))
	if m.isNested {
		nested := selectIn(m.waiters, fmt.Sprint("nested", i), "os=linux")
		nested.Op.(*gate.Acquire).Outer = holder
		return []*gate.Command{nested}
	}
	release := func(session gate.SessionID, run string, name gate.Name) *gate.Command {
		return &gate.Command{Session: session, Op: &gate.Release{Run: run, Gives: []gate.Give{{Name: name}}}}
	}
	door, own := ref("door"), ref("own/%d", i)
	takeSpares := &gate.Command{Op: &gate.Acquire{Run: "guest", Wants: spares[:1+m.random.IntN(len(spares))]}}
	return pick(m.log,
		slices.Repeat([]*gate.Command{takeSpares, {Op: &gate.ReleaseRun{Run: "guest"}}}, pick(m.log, 1, 16)),
		[]*gate.Command{takeSpares, release(gate.SessionID{}, "guest", spares[0].Name)},
		[]*gate.Command{selectIn(m.waiters, "stranger", "os=none")},
		[]*gate.Command{selectIn(m.duplicates, holder, fmt.Sprint("id=", i))},
		[]*gate.Command{waitFor(m.loneSession(), holder, tree(ref("lab"))[0])},
		[]*gate.Command{waitFor(m.holders, holder, gate.Want{Name: door}), release(m.holders, holder, door)},
		[]*gate.Command{waitFor(m.waiters, waiter, gate.Want{Name: own}), release(m.waiters, waiter, own)},
		[]*gate.Command{waitFor(m.waiters, "rack", tree(ref("lab/r0"))[0]), release(m.waiters, "rack", ref("lab/r0"))},
		[]*gate.Command{release(m.holders, holder, device(i))},
	)
}

func waitFor(session gate.SessionID, run string, w gate.Want) *gate.Command {
	return &gate.Command{Session: session, Op: &gate.Acquire{Run: run, Wants: []gate.Want{w}, Wait: time.Minute}}
}

func selectIn(session gate.SessionID, run string, conditions ...string) *gate.Command {
	cmd := waitFor(session, run, gate.Want{Name: ref("lab")})
	op := cmd.Op.(*gate.Acquire)
	op.Any = 1
	op.Select, _ = gate.ParseSelector(conditions)
	return cmd
}

// keptBreaks breaks jobs that keep their locks. A third each let go, run out of time, and stay in the session.
func keptBreaks(l *log) {
	session := l.loneSession()
	for i, w := range below("job", 12) {
		run := w.Name.Text
		op := &gate.Acquire{Run: run, Wants: []gate.Want{w}}
		op.KeepOnFailure, op.MinHold = time.Hour, time.Duration(i%2)*2*time.Hour
		token := l.entry(&gate.Command{Session: session, Op: op})[0].Result.Grants[0].Token
		l.do(&gate.Break{Name: w.Name, Token: token})
		l.ask(l.loneSession(), run, "", w)
		switch i % 3 {
		case 0:
			l.entry(&gate.Command{Session: session, Op: &gate.Release{Run: run, Gives: []gate.Give{{Name: w.Name}}}})
		case 1:
			l.do(&gate.Expire{Term: 1, Delays: []uint64{token}})
		}
	}
	l.entry(&gate.Command{Session: session, Op: &gate.CloseSession{}})
}

// unnamedWaits has requests with a WaitTTL repeated, granted and expired.
func unnamedWaits(l *log) {
	door := []gate.Want{{Name: ref("door")}}
	l.holdAll("keeper", door)
	ask := func(run string) gate.Result {
		op := &gate.Acquire{Run: run, Wants: door, Wait: time.Minute, TTL: time.Hour, WaitTTL: 3 * time.Second, Nonce: 1}
		return l.do(op)[0].Result
	}
	gone := ask("gone")
	ask("first")
	ask("second")
	ask("first")
	view, _ := l.FSM.View()
	session, _ := view.Session(gone.Session)
	l.do(&gate.Expire{Term: 1, Seen: session.Restart, Sessions: []uint64{session.ID.Number}})
	l.do(&gate.ReleaseRun{Run: "keeper"})
	ask("first")
	l.do(&gate.Release{Run: "first", Gives: []gate.Give{{Name: door[0].Name}}, Claim: gate.ExplicitClaim})
}
