package gate_test

import (
	"fmt"
	"reflect"
	"slices"
	"time"

	"lockd/gate"
)

// A source makes the choices of a random command: n(k) is one of 0 to k-1.
type source interface{ n(k int) int }

// generator makes commands over a universe so small that they get in each
// other's way all the time. What it makes depends on its source and on the
// model's state only.
type generator struct {
	source
	model *model
	// sent are the commands so far; any may be sent again.
	sent []*gate.Command
	// queuedAs are the numbers of the requests that acquires were queued as.
	queuedAs map[gate.Op]uint64
	// seqs are the highest seq used by session number.
	seqs  map[uint64]uint64
	nonce uint64
	// hasLab says that the history has resources, and that many acquires select them.
	hasLab bool
	// hasFreezes says that it sets and removes freezes, and often nests runs and retries.
	hasFreezes bool
	hasDeploys bool
	// strays is the percentage of commands that name any session, and not one that their run already uses.
	strays int
	// hasNesting says that runs often wait on behalf of others, and hasWriters that one name sees many crashes.
	hasNesting, hasWriters bool
}

var (
	universeRuns = []string{"r1", "r2", "r3", "r4", "r5"}
	universeRefs = []string{"a", "a/b", "a/b/c", "a/d", "ab", "e"}
	universeKeys = []string{"k1", "k2", "k3"}
)

func universeNames() []gate.Name {
	var names []gate.Name
	for _, text := range universeKeys {
		names = append(names, gate.Name{Kind: gate.Key, Text: text})
	}
	for _, text := range universeRefs {
		names = append(names, gate.Name{Kind: gate.Reference, Text: text})
	}
	return names
}

func newGenerator(s source, m *model) *generator {
	return &generator{source: s, model: m, queuedAs: map[gate.Op]uint64{}, seqs: map[uint64]uint64{},
		hasLab: s.n(2) == 1, hasFreezes: s.n(3) > 0, hasDeploys: s.n(3) == 0,
		strays: []int{10, 40, 100}[s.n(3)], hasNesting: s.n(4) == 0, hasWriters: s.n(4) == 0}
}

func (g *generator) chance(percent int) bool { return g.n(100) < percent }

func (g *generator) run() string { return universeRuns[g.n(len(universeRuns))] }

func (g *generator) ref() gate.Name {
	return gate.Name{Kind: gate.Reference, Text: universeRefs[g.n(len(universeRefs))]}
}

func (g *generator) key() gate.Name {
	return gate.Name{Kind: gate.Key, Text: universeKeys[g.n(len(universeKeys))]}
}

func (g *generator) mode() gate.Mode {
	if g.chance(40) {
		return gate.Shared
	}
	return gate.Exclusive
}

func (g *generator) scope() gate.Scope {
	if g.chance(30) {
		return gate.Tree
	}
	return gate.Node
}

// next makes the next command, and remembers it.
func (g *generator) next() *gate.Command {
	cmd := g.make()
	if _, opens := cmd.Op.(*gate.OpenSession); opens || g.chance(15) {
		cmd.ClientID = gate.ClientID(g.n(3))
	}
	g.sent = append(g.sent, cmd)
	return cmd
}

func (g *generator) make() *gate.Command {
	switch c := g.n(100); {
	case g.hasLab && (g.chance(8) || len(g.model.resources) == 0):
		op := &gate.SetResource{Resource: gate.Resource{Name: g.ref()}, Remove: g.chance(20)}
		if !op.Remove {
			op.Labels = labelsOf(g.pairs("=")...)
		}
		if !op.Remove && g.chance(30) {
			op.Merge = true
			for key := range labelsOf(g.pairs("=")...).All {
				op.Unset = op.Unset.With(key)
			}
		}
		if !op.Remove && g.chance(30) {
			op.SetsExpect, op.Expect = true, time.Duration(g.n(3))*time.Hour
		}
		return &gate.Command{Op: op}
	case g.hasFreezes && g.chance(9):
		return g.freezing()
	case g.hasDeploys && g.chance(20):
		return g.deploy()
	case g.hasNesting && g.chance(35):
		return g.nested()
	case g.hasWriters && g.chance(35):
		return g.readOrWrite()
	case g.chance(g.strays / 8):
		return g.duplicate()
	case g.chance(20) && slices.ContainsFunc(g.model.holds, isStopping):
		return g.letGo()
	case c < 42:
		return g.acquire()
	case c < 56:
		return g.release()
	case c < 68 && len(g.sent) > 0:
		return g.again()
	case c < 74:
		return g.expire()
	case c < 79 || len(g.model.sessions) < 2:
		return &gate.Command{Op: &gate.OpenSession{
			TTL: 10 * time.Second, LockDelay: time.Duration(g.n(2)*(1+g.n(2))*5) * time.Second,
			Client: g.client(), Nonce: g.fresh(),
		}}
	case c < 83:
		op := &gate.Downgrade{Run: g.run(), Name: g.ref(), Mode: g.mode(), Scope: g.scope()}
		op.KeepMode, op.KeepScope = g.n(4) == 0, g.n(4) == 0
		return g.in(op, 40)
	case c < 86:
		return g.downgrade()
	case c < 88:
		return g.promote()
	case c < 93:
		return g.breakHold()
	case c < 95:
		op := &gate.ReleaseRun{Run: g.run()}
		return &gate.Command{Session: []gate.SessionID{g.sessionFor(op), {}}[g.n(2)], Op: op}
	case c < 98:
		return &gate.Command{Session: g.session(), Op: &gate.CloseSession{}}
	default:
		return &gate.Command{Op: &gate.StartTerm{Term: g.model.counters.Term + 1, Leader: "n1", ClientURL: "http://n1"}}
	}
}

func (g *generator) fresh() uint64 {
	g.nonce++
	return g.nonce
}

// word is one of two.
func (g *generator) word(stem string) string { return fmt.Sprint(stem, g.n(2)) }

// session is mostly a live one, sometimes none that exists.
func (g *generator) session() gate.SessionID {
	if len(g.model.sessions) == 0 || g.chance(3) {
		return gate.SessionID{Number: uint64(1 + g.n(5)), Nonce: 99}
	}
	return g.model.sessions[g.n(len(g.model.sessions))].ID
}

// sessionFor is a session in which the run of op holds or waits, unless the command strays.
func (g *generator) sessionFor(op gate.Op) gate.SessionID {
	run := reflect.ValueOf(op).Elem().FieldByName("Run")
	if !run.IsValid() || g.chance(g.strays) {
		return g.session()
	}
	var used []gate.SessionID
	for _, h := range g.model.holds {
		if h.Run == run.String() && !h.Session.IsZero() {
			used = append(used, h.Session)
		}
	}
	for _, r := range those(g.model.listed(), func(r gate.Request) bool { return r.Run == run.String() }) {
		used = append(used, r.Session)
	}
	if used == nil {
		return g.session()
	}
	return used[g.n(len(used))]
}

// request is any waiting request of a run, queued or deferred.
func (g *generator) request(run string) (gate.Request, bool) {
	all := those(g.model.listed(), func(r gate.Request) bool { return r.Run == run })
	if all == nil {
		return gate.Request{}, false
	}
	return all[g.n(len(all))], true
}

// duplicate sends a recent acquire again, as another process would.
func (g *generator) duplicate() *gate.Command {
	acquires := those(g.sent, func(cmd *gate.Command) bool {
		_, ok := cmd.Op.(*gate.Acquire)
		return ok
	})
	if acquires == nil {
		return g.acquire()
	}
	a := *acquires[len(acquires)-1-g.n(min(len(acquires), 6))].Op.(*gate.Acquire)
	a.Resume, a.Open, a.TTL, a.WaitTTL, a.Nonce, a.Wait = 0, nil, 0, 0, 0, 20*time.Second
	if g.chance(15) {
		a.TTL, a.Nonce, a.Latest = 10*time.Second, g.fresh(), false
		return &gate.Command{Op: &a}
	}
	cmd := g.in(&a, 0)
	a.Latest = a.Latest && cmd.Seq != 0
	return cmd
}

func isStopping(h gate.Hold) bool { return h.Stopping != nil }

// letGo releases a broken hold, mostly as its holder would.
func (g *generator) letGo() *gate.Command {
	broken := those(g.model.holds, isStopping)
	h := broken[g.n(len(broken))]
	session := []gate.SessionID{h.Stopping.Session, h.Stopping.Session, g.session(), {}}[g.n(4)]
	if g.chance(20) {
		return &gate.Command{Session: session, Op: &gate.ReleaseRun{Run: h.Stopping.Run}}
	}
	give := g.give(&gate.Hold{Name: h.Name, Token: h.Stopping.Token})
	return &gate.Command{Session: session, Op: &gate.Release{Run: h.Stopping.Run, Gives: []gate.Give{give}}}
}

// nested lets the first two runs hold names, and the others ask for names on their behalf.
func (g *generator) nested() *gate.Command {
	a := &gate.Acquire{Run: g.run(), Wants: []gate.Want{{Name: g.ref()}}}
	if g.chance(25) {
		a.Wants = nil
		g.references(a)
	}
	if i := slices.Index(universeRuns, a.Run); i >= 2 {
		a.Outer = universeRuns[i-2]
	}
	if a.Outer != "" || g.chance(20) {
		a.Wait = 20 * time.Second
	}
	return g.in(a, 0)
}

// readOrWrite takes the last reference, or ends or downgrades a hold on it.
func (g *generator) readOrWrite() *gate.Command {
	name := reference(universeRefs[len(universeRefs)-1])
	holds := g.model.holdsOn(name)
	if holds == nil || g.chance(20) {
		return g.in(&gate.Acquire{Run: g.run(), Wants: []gate.Want{{Name: name, Mode: g.mode()}}}, 10)
	}
	h := holds[g.n(len(holds))]
	release := &gate.Release{Run: h.Run, Gives: []gate.Give{{Name: name, Token: h.Token}}}
	switch c := g.n(100); {
	case h.Run == "":
		return &gate.Command{Op: &gate.Expire{Term: g.model.counters.Term, Delays: []uint64{h.Token}}}
	case c < 15:
		return &gate.Command{Op: &gate.Break{Name: name, Token: h.Token, Reason: "stuck"}}
	case c < 35:
		return &gate.Command{Op: &gate.Downgrade{Run: h.Run, Name: name, Mode: gate.Shared}}
	case c < 50:
		release.Failure = g.word("exit")
	case c < 65:
		release.Unfinished = true
	case c < 80:
		release.Claim = gate.NoClaim
	}
	return &gate.Command{Session: h.Session, Op: release}
}

// in puts an operation into a session, most of the time with a number; in
// loose percent of the cases into none.
func (g *generator) in(op gate.Op, loose int) *gate.Command {
	cmd := &gate.Command{Op: op}
	if g.chance(loose) {
		return cmd
	}
	cmd.Session = g.sessionFor(op)
	acquire, isAcquire := op.(*gate.Acquire)
	if release, ok := op.(*gate.Release); ok {
		release.Close = g.chance(15)
	}
	if isAcquire && g.chance(8) {
		if g.chance(70) { // near the counter, so that some are taken or too late
			cmd.Session = gate.SessionID{Number: max(g.model.counters.Number, 3) - 2 + uint64(g.n(5)), Nonce: g.fresh()}
		}
		acquire.Open = &gate.OpenSession{TTL: 10 * time.Second, Client: g.client()}
	}
	if g.chance(70) || isAcquire && acquire.Open != nil {
		number := cmd.Session.Number
		g.seqs[number]++
		cmd.Seq = g.seqs[number]
		if g.chance(10) {
			cmd.Seq = uint64(1 + g.n(int(cmd.Seq)))
		}
		g.seen(cmd)
	}
	return cmd
}

// seen makes the command say that some answers were seen.
func (g *generator) seen(cmd *gate.Command) {
	highest := int(g.seqs[cmd.Session.Number])
	switch g.n(8) {
	case 0:
		cmd.Acked = uint64(g.n(highest + 1))
	case 1:
		for range 1 + g.n(3) {
			cmd.Done = append(cmd.Done, uint64(1+g.n(highest+1)))
		}
	}
}

func (g *generator) client() gate.Client {
	return gate.Client{Name: g.word("c"), Address: []string{"", "10.0.0.1", "10.0.0.2"}[g.n(3)]}
}

func (g *generator) acquire() *gate.Command {
	a := &gate.Acquire{Run: g.run(), Reason: g.word("why"), Client: g.client()}
	if g.chance(40) {
		a.Client = gate.Client{Address: a.Client.Address}
	}
	if g.chance(30) {
		a.Wants = []gate.Want{{Name: g.key()}}
		if g.chance(85) {
			a.Limit = uint32(1 + g.n(5))
		}
	} else {
		g.references(a)
	}
	a.Persistent = g.chance(15)
	if g.chance(15) {
		a.MinHold = time.Duration(1+g.n(200)) * time.Millisecond
		a.UntilSuccess = g.chance(40)
	}
	g.stopping(a)
	if g.hasLab && a.Wants[0].Name.Kind == gate.Reference && !a.Extend && g.chance(50) {
		g.selecting(a)
	}
	if g.hasFreezes && g.chance(30) {
		a.Outer = g.run()
	}
	g.passing(a)
	if g.chance(20) {
		// As a waiting request, to join or supersede it.
		if r, waits := g.request([]string{a.Run, g.run()}[g.n(2)]); waits {
			a.Wants, a.Limit, a.MinHold, a.Attributes = r.Wants, r.Limit, r.MinHold, r.Attributes
			a.Extend, a.BuildNumber = r.Extend, 0
		}
	}
	if a.Persistent && a.MinHold == 0 && a.Wants[0].Name.Kind == gate.Reference && g.chance(40) {
		a.HoldFor = time.Hour
	}
	a.Persistent = a.Persistent || a.HoldFor > 0 || a.Extend
	a.UntilSuccess = a.UntilSuccess && a.MinHold > 0 && !a.Persistent
	if g.chance(20) {
		a.TTL, a.Nonce = 10*time.Second, g.fresh()
		a.WaitTTL = time.Duration(a.Nonce%2) * 3 * time.Second
		if g.chance(70) {
			a.Wait = 20 * time.Second
		}
		return &gate.Command{Op: a}
	}
	cmd := g.in(a, 15)
	a.UntilSuccess = a.UntilSuccess && !cmd.Session.IsZero()
	if !cmd.Session.IsZero() && g.chance(75) {
		a.Wait = time.Duration(20+g.n(2)) * time.Second
		a.Latest = cmd.Seq != 0 && g.chance(50)
	}
	return cmd
}

// deploy asks for one of two references with a build number, or resets that.
func (g *generator) deploy() *gate.Command {
	name := reference(universeRefs[1+g.n(2)])
	if g.chance(10) {
		return &gate.Command{Op: &gate.ResetBuildNumber{Name: name}}
	}
	a := &gate.Acquire{Run: g.run(), Reason: "deploy", Wants: []gate.Want{{Name: name}}}
	a.BuildNumber = g.model.builds[name] + uint64(g.n(5))
	a.BuildNumber -= min(a.BuildNumber, 1)
	g.passing(a)
	cmd := g.in(a, 0)
	if g.chance(85) {
		a.Wait, a.Latest = 20*time.Second, cmd.Seq != 0 && g.chance(60)
	}
	return cmd
}

// stopping sometimes lets an acquire go first, keep after a failure, lock a tree, or extend or retry a hold.
func (g *generator) stopping(a *gate.Acquire) {
	a.First = g.chance(10)
	if g.chance(25) {
		a.KeepOnFailure = time.Duration(1+g.n(2)*10) * time.Second
	}
	if a.Wants[0].Name.Kind == gate.Key {
		return
	}
	h, _ := g.hold()
	switch c := g.n(100); {
	case c < 8:
		a.Wants = []gate.Want{{Name: gate.Name{Kind: gate.Reference, Text: "a"}, Mode: a.Wants[0].Mode, Scope: gate.Tree}}
		a.Any, a.Persistent = 0, true
	case c < 18 && h.Run != "" && h.Name.Kind == gate.Reference:
		a.Run, a.Wants[0].Name, a.Extend, a.MinHold = h.Run, h.Name, true, 0
		a.Wants = gate.MergeWants(a.Wants[:1+g.n(len(a.Wants))])
		a.Any, a.HoldFor = min(a.Any, 1), time.Duration(g.n(2))*time.Minute
	case c < 50 && isPersistent(h) && h.Name.Kind == gate.Reference: // a retry, or a repair beside the hold
		a.Wants, a.Limit, a.Any = []gate.Want{strength(h)}, 0, min(a.Any, 1)
		if g.chance(50) {
			a.Run = h.Run
		} else {
			a.Through = h.Name.Text
		}
	}
}

// passing sometimes makes an acquire a hotfix.
func (g *generator) passing(a *gate.Acquire) {
	refs := []string{a.Through}
	a.Through = ""
	for range g.n(2) * g.n(4) {
		refs = append(refs, []string{"a", g.ref().Text}[g.n(2)])
	}
	for _, ref := range refs {
		if a.ThroughMatters(ref, a.Wants) {
			a.AddThrough(ref)
		}
	}
}

// freezing sets or ends a freeze.
func (g *generator) freezing() *gate.Command {
	if len(g.model.freezes) <= g.n(3) {
		return &gate.Command{Op: &gate.SetFreeze{
			Name: g.ref(), ID: g.word("id"), Reason: g.word("why"), For: time.Duration(g.n(2)) * time.Hour, Client: g.client(),
		}}
	}
	f := g.model.freezes[g.n(len(g.model.freezes))]
	return &gate.Command{Op: []gate.Op{
		&gate.Unfreeze{Name: f.Name}, &gate.Unfreeze{Name: f.Name, All: true}, &gate.Unfreeze{Name: f.Name, ID: g.word("id")},
		&gate.SetFreeze{Name: f.Name, ID: g.word("id"), Reason: "longer"},
		&gate.Expire{Term: g.model.counters.Term, Windows: []uint64{f.Window.Token}},
	}[g.n(5)]}
}

// pairs returns up to two labels or conditions.
func (g *generator) pairs(signs ...string) (pairs []string) {
	for _, key := range []string{"os", "os2"} {
		if g.chance(45) {
			sign, values := signs[g.n(len(signs))], []string{"x", "xy", "x", "xy", "xy x", "w,xy"}
			if sign == "~=" {
				values = values[:2]
			}
			pairs = append(pairs, key+sign+values[g.n(len(values))])
		}
	}
	return pairs
}

func (g *generator) selecting(a *gate.Acquire) {
	base := gate.Name{Kind: gate.Reference, Text: []string{"a", "a", "a", "a/b"}[g.n(4)]}
	a.Wants, a.Any = []gate.Want{{Name: base, Mode: a.Wants[0].Mode}}, uint32(1+g.n(3)/2)
	a.Select = selectorOf(g.pairs("=", "!=", "~=")...)
}

func (g *generator) promote() *gate.Command {
	r, waits := g.request(g.run())
	op := &gate.Promote{Name: g.ref(), Request: r.Number, Reason: "urgent", Client: gate.Client{Name: g.word("c")}}
	if waits && g.chance(90) {
		op.Name = r.Wants[0].Name
	}
	return g.in(op, 70)
}

// references makes an acquire one of references, sometimes with a limit, or as a pool.
func (g *generator) references(a *gate.Acquire) {
	isPool, count := g.chance(30), 1+g.n(3)
	if isPool {
		count += 2
	}
	if g.chance(25) {
		a.Limit = uint32(2 + g.n(2))
	}
	for range count {
		w := gate.Want{Name: g.ref(), Mode: g.mode(), Scope: g.scope()}
		if a.Limit > 0 {
			w.Mode = gate.Shared
		}
		a.Wants = append(a.Wants, w)
	}
	if a.Wants = gate.MergeWants(a.Wants); isPool {
		a.Any = uint32(1 + g.n(min(3, len(a.Wants))))
	}
}

func (g *generator) release() *gate.Command {
	op := &gate.Release{Run: g.run(), Withdraw: g.chance(10), Unfinished: g.chance(15)}
	if g.chance(35) {
		op.Failure, op.NoKeep = g.word("exit"), g.chance(20)
	}
	if op.Failure == "" && !op.Unfinished {
		op.Claim = gate.SuccessClaim(g.n(3))
	}
	if held, _ := g.model.run(op.Run); len(held) > 0 && g.chance(70) {
		for range 1 + g.n(2) {
			op.Gives = append(op.Gives, g.give(held[g.n(len(held))]))
		}
	} else if r, waits := g.request(op.Run); waits && g.chance(50) {
		op.Gives = []gate.Give{{Name: r.Wants[g.n(len(r.Wants))].Name}}
	} else {
		op.Gives = []gate.Give{{Name: g.ref()}}
	}
	return g.in(op, 40)
}

func (g *generator) give(h *gate.Hold) gate.Give {
	give := gate.Give{Name: h.Name}
	switch g.n(5) {
	case 0, 1:
		give.Token = h.Token
	case 2:
		give.Token = h.Token + 1
	}
	return give
}

// hold is any hold, delays included.
func (g *generator) hold() (gate.Hold, bool) {
	if len(g.model.holds) == 0 {
		return gate.Hold{}, false
	}
	return g.model.holds[g.n(len(g.model.holds))], true
}

func (g *generator) downgrade() *gate.Command {
	h, ok := g.hold()
	if !ok || h.Name.Kind == gate.Key {
		h.Name = g.ref()
	}
	if h.Run == "" {
		h.Run = g.run()
	}
	op := &gate.Downgrade{Run: h.Run, Name: h.Name, Mode: gate.Shared, Scope: h.Scope}
	if g.chance(30) {
		op.Token = h.Token
	}
	if g.chance(30) {
		op.Mode, op.Scope = h.Mode, gate.Node
	}
	return g.in(op, 40)
}

func (g *generator) breakHold() *gate.Command {
	if r, waits := g.request(g.run()); waits && g.chance(40) {
		name := []gate.Name{r.Wants[0].Name, g.ref()}[g.n(2)]
		return g.in(&gate.Break{Name: name, Request: r.Number, Reason: "in the way"}, 70)
	}
	h, ok := g.hold()
	if !ok {
		h.Name, h.Token = g.key(), 1
	}
	if g.chance(20) {
		h.Token++
	}
	return g.in(&gate.Break{
		Name: h.Name, Token: h.Token, Lift: g.chance(30), Reason: "stuck", Client: gate.Client{Name: g.word("c")},
	}, 70)
}

// expire ends one or two things, mostly things that exist, mostly in the
// present term.
func (g *generator) expire() *gate.Command {
	op := &gate.Expire{Term: g.model.counters.Term, Seen: g.model.counters.Restart}
	if op.Seen > 0 && g.chance(10) {
		op.Seen--
	}
	if g.chance(10) {
		op.Term--
	}
	for range 1 + g.n(2) {
		switch g.n(6) {
		case 4, 5:
			if h, _ := g.hold(); h.Window != nil {
				op.Windows = append(op.Windows, h.Window.Token)
			}
		case 0:
			op.Sessions = append(op.Sessions, g.session().Number)
		case 1, 2:
			if all := slices.Concat(g.model.listed(), g.model.removed); len(all) > 0 {
				op.Requests = append(op.Requests, all[g.n(len(all))].Number)
			}
		case 3:
			if h, ok := g.hold(); ok {
				op.Delays = append(op.Delays, h.Token)
			}
		}
	}
	return &gate.Command{Op: op}
}

// again sends an earlier command once more: late, or saying more about seen
// answers, or as a node does that lost its leader.
func (g *generator) again() *gate.Command {
	recent := g.n(min(len(g.sent), 40))
	again := *g.sent[len(g.sent)-1-recent]
	if a, ok := again.Op.(*gate.Acquire); ok {
		if request := g.queuedAs[a]; request != 0 && g.chance(60) {
			resumed := *a
			resumed.Resume = request
			again.Op = &resumed
			g.queuedAs[&resumed] = request
		}
	}
	if again.Seq != 0 && g.chance(20) {
		again.Acked, again.Done = 0, nil
		g.seen(&again)
	}
	return &again
}
