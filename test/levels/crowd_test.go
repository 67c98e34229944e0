package levels

import (
	"fmt"
	"slices"
	"time"

	"lockd/gate"
)

// A crowd is runs that use all features at random on the devices of one lab.
type crowd struct {
	entries, devices, runs int
	// width is the most names in an acquire. Of ten acquires, that many are for pools and have selectors.
	width, pools, selectors int
	// ownHolds is the most holds that a run collects below a rack at a time.
	ownHolds int
	// upgradeTo is a level that the log reaches in the middle of an entry, or 0.
	upgradeTo uint32

	*log
	view     *gate.View
	sessions [6]gate.SessionID
	seq      uint64
	// acquires are those that were sent, for repeats.
	acquires []*gate.Command
}

const racks = 4

// ballast has the sizes of trees that one run holds in full. To ask for such a tree spends that much of an
// entry's search in no time.
var ballast = []int{1000, 100, 10, 1}

func (c *crowd) setUp() {
	for _, size := range ballast {
		c.holdAll("ballast", below(fmt.Sprint("ballast/", size), size))
	}
	c.do(&gate.Acquire{Run: "other", Wants: gate.MergeWants([]gate.Want{
		{Name: ref("ballast/1000")}, {Name: ref("ballast/100")}, {Name: ref("ballast/10")}, {Name: ref("ballast/1")},
	})})
	var resources []*gate.Command
	for i := range c.devices {
		resources = append(resources, &gate.Command{Op: c.setResource(i)})
	}
	c.entry(resources...)
}

func (c crowd) play(l *log) {
	c.log = l
	c.setUp()
	for i := range c.entries {
		c.prepare()
		commands := spendSearch(pick(l, 0, 0, c.random.IntN(1200), gate.MaxSearch-c.random.IntN(1000), gate.MaxSearch))
		if c.upgradeTo != 0 && i == c.entries/2 {
			commands = append(commands, &gate.Command{Op: &gate.RaiseLevel{Level: c.upgradeTo}})
			c.level = c.upgradeTo
		}
		for range 1 + c.random.IntN(pick(l, 4, 48, 48)) {
			commands = append(commands, c.command())
		}
		c.entry(commands...)
	}
}

// prepare writes the entries that come between those of the runs.
func (c *crowd) prepare() {
	c.view, _ = c.FSM.View()
	for i, id := range c.sessions {
		switch _, isLive := c.view.Session(id); {
		case isLive:
		case c.level >= 6 && i == len(c.sessions)-1:
			c.sessions[i] = c.loneSession()
		default:
			c.sessions[i] = c.openSession()
		}
	}
	if c.oneIn(20) {
		c.addUser()
	}
	if c.ownHolds > 0 && c.oneIn(2) {
		run := c.run()
		c.holdAll(run, below(fmt.Sprintf("lab/r%d/%s", c.random.IntN(racks), run), pick(c.log, 5, c.ownHolds)))
	}
	for range pick(c.log, 0, 0, 1, 6) { // the leader goes on with the tasks
		c.do(&gate.Expire{Term: 1})
	}
	c.view, _ = c.FSM.View()
}

// spendSearch returns commands that spend as much of an entry's search as that many holds cost.
func spendSearch(holds int) (commands []*gate.Command) {
	for _, size := range ballast {
		for ; holds >= size; holds -= size {
			commands = append(commands, &gate.Command{Op: &gate.Acquire{Run: "ballast", Wants: tree(ref("ballast/%d", size))}})
		}
	}
	return commands
}

func (c *crowd) run() string { return fmt.Sprint("r", c.random.IntN(c.runs)) }

func device(i int) gate.Name { return ref("lab/r%d/d%d", i%racks, i) }

func (c *crowd) group() gate.Name {
	return pick(c.log, ref("lab"), ref("lab/r0"), ref("lab/r1"), ref("lab/r2"))
}

func (c *crowd) setResource(i int) *gate.SetResource {
	labels, _ := gate.ParseLabels(map[string]string{"os": fmt.Sprint(c.random.IntN(3)), "model": fmt.Sprint(i % 41)})
	return &gate.SetResource{Resource: gate.Resource{Name: device(i), Labels: labels}}
}

func (c *crowd) command() *gate.Command {
	if c.level >= 4 && c.oneIn(12) {
		return c.stop()
	}
	switch what := c.random.IntN(100); {
	case what < 55 || len(c.acquires) == 0:
		c.acquires = append(c.acquires, c.acquire())
		return c.acquires[len(c.acquires)-1]
	case what < 67:
		return c.repeat()
	case what < 77:
		return &gate.Command{Op: &gate.ReleaseRun{Run: c.run()}}
	case what < 89:
		return c.changeHold()
	case what < 94:
		return c.changeRequest()
	case what < 97:
		op := c.setResource(c.random.IntN(c.devices))
		if op.Remove = c.oneIn(5); op.Remove {
			op.Labels = ""
		}
		return &gate.Command{Op: op}
	case c.oneIn(20):
		return &gate.Command{Session: pick(c.log, c.sessions[1:]...), Op: &gate.CloseSession{}}
	}
	return &gate.Command{Op: c.expire()}
}

// numbered returns a command of a session. The first session never ends, and is slow to acknowledge its responses.
func (c *crowd) numbered(op gate.Op) *gate.Command {
	c.seq++
	cmd := &gate.Command{Session: pick(c.log, c.sessions[:]...), Seq: c.seq, Op: op}
	lag := uint64(100)
	if cmd.Session == c.sessions[0] {
		lag = 2000
	}
	cmd.Acked = c.seq - min(lag, c.seq)
	return cmd
}

func (c *crowd) acquire() *gate.Command {
	op := &gate.Acquire{Run: c.run(), Wait: pick(c.log, 0, time.Minute, time.Minute, time.Minute), Reason: "work"}
	c.chooseNames(op)
	if c.oneIn(4) {
		for i := range op.Wants {
			op.Wants[i].Mode = gate.Shared
		}
		op.Limit = pick[uint32](c.log, 0, 0, 2, 3)
	}
	if op.Persistent = c.oneIn(5); op.Persistent && c.oneIn(3) {
		op.HoldFor = time.Hour
	}
	if c.level >= 4 {
		c.addPassing(op)
	}
	cmd := c.numbered(op)
	switch c.random.IntN(24) {
	case 0:
		op.First = true
	case 1:
		if op.Limit == 0 {
			op.AddThrough("lab")
		}
	case 2:
		op.KeepOnFailure = time.Hour
	case 3, 4:
		op.Wants, op.Attributes = []gate.Want{{Name: gate.Name{Kind: gate.Key, Text: "key"}}}, gate.Attributes{}
		op.Latest = op.Wait > 0 && c.oneIn(2)
	case 5:
		op.TTL, op.Nonce = time.Minute, c.seq
		return &gate.Command{Op: op}
	case 6, 7, 8, 9:
		cmd.Seq = 0
	}
	return cmd
}

func (c *crowd) chooseNames(op *gate.Acquire) {
	for range 1 + c.random.IntN(pick(c.log, 1, c.width, c.width)) {
		op.Wants = append(op.Wants, gate.Want{Name: device(c.random.IntN(c.devices))})
	}
	switch what := c.random.IntN(10); {
	case what < c.selectors && c.level >= 3:
		op.Wants, op.Any = []gate.Want{{Name: c.group()}}, 1+c.random.Uint32N(3)
		op.Select, _ = gate.ParseSelector([]string{fmt.Sprint(pick(c.log, "os=", "os!=", "model="), c.random.IntN(3))})
		if c.level >= 4 && c.oneIn(4) {
			op.Select, _ = gate.ParseSelector([]string{fmt.Sprint("os~=", c.random.IntN(3))})
		}
		return
	case what >= 10-c.pools && c.level >= 2:
		op.Any = 1 + c.random.Uint32N(3)
	}
	if c.oneIn(c.runs / 5) {
		op.Wants[0] = tree(c.group())[0]
	}
	op.Wants = gate.MergeWants(op.Wants)
	op.Any = min(op.Any, uint32(len(op.Wants)))
}

// repeat sends a recent acquire again, with its seq or with a new one.
func (c *crowd) repeat() *gate.Command {
	cmd := pick(c.log, c.acquires[max(0, len(c.acquires)-30):]...)
	if cmd.Seq == 0 || c.oneIn(2) {
		return cmd
	}
	return c.numbered(cmd.Op)
}

func (c *crowd) changeHold() *gate.Command {
	name := pick(c.log, c.group(), device(c.random.IntN(c.devices)), device(c.random.IntN(c.devices)))
	h := pick(c.log, c.view.Lock(name).Holders...)
	if h.Run == "" {
		return c.changeRequest()
	}
	return c.numbered(pick[gate.Op](c.log,
		&gate.Release{Run: h.Run, Gives: []gate.Give{{Name: name}}},
		&gate.Release{Run: h.Run, Gives: []gate.Give{{Name: name}}, Failure: "exit 1"},
		&gate.Break{Name: name, Token: h.Token},
		&gate.Downgrade{Run: h.Run, Name: name, Mode: gate.Shared},
		&gate.Acquire{Run: h.Run, Wants: tree(name), Persistent: c.oneIn(2)},
		&gate.Acquire{Run: h.Run, Wants: []gate.Want{{Name: name}}, Persistent: true, Extend: true},
	))
}

func (c *crowd) changeRequest() *gate.Command {
	r := c.view.RequestOf(gate.Owner{Run: c.run()})
	if r == nil {
		return &gate.Command{Op: &gate.Expire{Term: 1}}
	}
	name := r.Wants[0].Name
	return &gate.Command{Op: pick[gate.Op](c.log,
		&gate.Promote{Name: name, Request: r.Number, Reason: "urgent"},
		&gate.Break{Name: name, Request: r.Number},
		&gate.Release{Run: r.Run, Gives: []gate.Give{{Name: name}}},
	)}
}

func (c *crowd) expire() *gate.Expire {
	op := &gate.Expire{Term: 1, Seen: c.view.Counters().Restart}
	share := pick(c.log, 3, 30, 30, 30)
	for timer := range c.view.Timers(0) {
		switch {
		case timer.Kind == gate.LockDelay:
			op.Delays = append(op.Delays, timer.ID)
		case !c.oneIn(share):
		case timer.Kind == gate.MinHold:
			op.Windows = append(op.Windows, timer.ID)
		case timer.Kind == gate.RequestWait:
			op.Requests = append(op.Requests, timer.ID)
		case timer.Kind == gate.SessionTTL:
			op.Sessions = append(op.Sessions, timer.ID)
		}
	}
	op.Sessions = slices.DeleteFunc(op.Sessions, func(number uint64) bool { return number == c.sessions[0].Number })
	return op
}
