package fsm

import (
	"crypto/sha256"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"lockd/gate"
)

const recipe = `follow "A change of behaviour" in CONTRIBUTING.md`

// releasedLevel is the highest level of the last release.
const releasedLevel = 6

// Each level must do for ever what it did when it was released, whichever build applies it.
func TestEachLevelBehavesAsItsGoldenFileSays(t *testing.T) {
	for level := uint32(1); level <= gate.MaxLevel; level++ {
		if !equalsLevelFile(t, level, "behaviour", behaviourAt(t, level)) {
			t.Errorf("at level %d the same log now gives other results, events or snapshots: %s", level, recipe)
		}
	}
}

// A new field, operation or limit may not show in the random log.
func TestFieldsAndLimitsAreThoseOfTheHighestLevelsGoldenFile(t *testing.T) {
	var lines []string
	for _, name := range []string{
		"messages.go", "members.go", "access.go", "access/limits.go",
		"../gate/limits.go", "../gate/budget.go", "../gate/budget_search.go", "../gate/behaviour.go",
	} {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		function := ""
		for node := range ast.Preorder(file) {
			switch x := node.(type) {
			case *ast.FuncDecl:
				function = x.Name.Name
			case *ast.ValueSpec:
				lines = append(lines, valuesOf(x)...)
			case *ast.CallExpr:
				if len(x.Args) > 2 && types.ExprString(x.Args[0]) == "c" {
					lines = append(lines, function+": "+types.ExprString(x))
				}
			}
		}
	}
	if !equalsLevelFile(t, gate.MaxLevel, "formats", strings.Join(lines, "\n")+"\n") {
		t.Errorf("a field, an operation, a limit or a price has changed: %s. If only a name has changed, edit testdata by hand", recipe)
	}
}

// valuesOf returns a line for each name of a declaration, and for each field of a table of prices.
func valuesOf(x *ast.ValueSpec) (lines []string) {
	for i, value := range x.Values {
		lines = append(lines, x.Names[i].Name+" = "+types.ExprString(value))
		for node := range ast.Preorder(value) {
			if field, ok := node.(*ast.KeyValueExpr); ok {
				lines = append(lines, x.Names[i].Name+"."+types.ExprString(field.Key)+" = "+types.ExprString(field.Value))
			}
		}
	}
	return lines
}

// equalsLevelFile lets -update write the files of the highest level only, and only before its release.
func equalsLevelFile(t *testing.T, level uint32, what, got string) bool {
	path := fmt.Sprintf("testdata/level%d_%s.txt", level, what)
	if *update && level == gate.MaxLevel && level > releasedLevel {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, _ := os.ReadFile(path)
	return got == string(want)
}

// behaviourAt returns a digest of all that a random log does, which is always the same log.
func behaviourAt(t *testing.T, level uint32) string {
	l, random, sum := busyLog(t), rand.New(rand.NewPCG(1, 2)), sha256.New()
	l.do(&gate.RaiseLevel{Level: level})
	codes := make(map[gate.Code]int)
	for i := range uint64(10_000) {
		view, _ := l.fsm.View()
		out := l.apply(randomCommand(random, view, i)).Outcomes[0]
		codes[out.Result.Code]++
		sum.Write(l.entries[len(l.entries)-1].Data)
		sum.Write(AppendResult(nil, &out.Result))
		for _, ended := range out.EndedRequests {
			sum.Write(AppendResult(nil, &ended.Result))
		}
		for _, e := range out.Events {
			fmt.Fprintln(sum, e.Kind, e.Name.Text, e.Run, e.Token)
		}
		for _, n := range out.Notes {
			fmt.Fprintln(sum, n.Kind, n.Level, n.Member, n.Reason)
		}
		if fmt.Fprintln(sum, l.hash()); i%100 == 0 {
			sum.Write(l.snapshot(t))
		}
	}
	return fmt.Sprintf("results by code: %v\ndigest: %x\n", codes, sum.Sum(nil))
}

func pick[T any](random *rand.Rand, items ...T) (item T) {
	if len(items) > 0 {
		item = items[random.IntN(len(items))]
	}
	return item
}

// randomCommand returns the i-th command of the log. To use a new field, it must look at the view's level.
func randomCommand(random *rand.Rand, view *gate.View, i uint64) *gate.Command {
	session, hold := pick(random, slices.Collect(view.AllSessions())...), pick(random, slices.Collect(view.AllHolds())...)
	run, what := fmt.Sprint("r", random.IntN(8)), random.IntN(20)
	if session == nil || what < 2 {
		open := &gate.Command{Op: &gate.OpenSession{TTL: time.Minute, LockDelay: pick(random, 0, time.Second), Nonce: i + 1}}
		if view.Counters().Level() >= 6 {
			open.ClientID = gate.ClientID(random.IntN(3))
		}
		return open
	}
	cmd := &gate.Command{Session: session.ID, Seq: pick(random, 0, i+2, i+3), Acked: i}
	switch {
	case what == 2 && hold != nil && hold.Run != "" && view.Counters().Level() >= 6:
		claim := pick(random, gate.ExplicitClaim, gate.NoClaim)
		cmd.Op = &gate.Release{Run: hold.Run, Gives: []gate.Give{{Name: hold.Name, Token: hold.Token}}, Claim: claim}
	case view.Counters().Level() >= 6 && hold != nil && random.IntN(6) == 0:
		cmd.Op = randomOpOfLevel6(random, run, hold)
	case view.Counters().Level() >= 5 && random.IntN(100) == 0:
		by := pick[gate.Wall](random, 3000, -7_920_000)
		return &gate.Command{Op: &gate.StepClock{By: by, Inherited: pick(random, 0, view.Counters().Token-3)}}
	case view.Counters().Level() >= 5 && random.IntN(6) == 0:
		cmd.Op = randomOpOfLevel5(random, run, cmd.Seq != 0)
	case view.Counters().Level() >= 4 && hold != nil && hold.Run != "" && random.IntN(5) == 0:
		cmd.Op = randomOpOfLevel4(random, run, hold)
	case view.Counters().Level() >= 3 && hold != nil && hold.Run != "" && random.IntN(4) == 0:
		cmd.Op = randomOpOfLevel3(random, view, run, hold)
	case view.Counters().Level() >= 2 && random.IntN(3) == 0:
		cmd.Op = randomOpOfLevel2(random, view, run)
	case what < 11 || hold == nil:
		op := randomAcquire(random, run)
		if cmd.Op = op; what == 2 {
			cmd, op.TTL, op.Nonce = &gate.Command{Op: op}, time.Minute, i+1
			if view.Counters().Level() >= gate.WaitTTLLevel && i%2 == 0 {
				op.WaitTTL = time.Second
			}
		}
		op.Latest = cmd.Seq != 0 && op.Wait != 0 && what%2 == 0
	case hold.Window != nil && what%3 == 0:
		return &gate.Command{Op: &gate.Expire{Term: 1, Windows: []uint64{hold.Window.Token}}}
	case hold.Run == "":
		return &gate.Command{Op: &gate.Expire{Term: 1, Delays: []uint64{hold.Token}}}
	case what < 14:
		cmd.Op = &gate.Release{Run: pick(random, hold.Run, run), Gives: []gate.Give{{Name: hold.Name}}}
	case what < 18:
		cmd.Op = pick[gate.Op](random, &gate.Break{Name: hold.Name, Token: hold.Token}, &gate.CloseSession{}, &gate.ReleaseRun{Run: run},
			&gate.Downgrade{Run: hold.Run, Name: hold.Name, Mode: gate.Shared})
	default:
		c := view.Counters()
		return &gate.Command{Op: &gate.Expire{Term: 1, Seen: c.Restart, Sessions: []uint64{session.ID.Number}, Requests: []uint64{c.Number}}}
	}
	return cmd
}

func randomAcquire(random *rand.Rand, run string) *gate.Acquire {
	op := &gate.Acquire{Run: run, Wait: pick(random, 0, time.Minute), Persistent: random.IntN(9) == 0, MinHold: pick(random, 0, 0, 0, time.Hour)}
	if random.IntN(3) == 0 {
		op.Wants, op.Limit = []gate.Want{{Name: key(pick(random, "k", "l"))}}, random.Uint32N(4)
		return op
	}
	for range 1 + random.IntN(2) {
		op.Wants = append(op.Wants, gate.Want{Name: ref(pick(random, "a", "a/b", "a/c", "d")), Mode: gate.Mode(random.IntN(2)), Scope: gate.Scope(random.IntN(2))})
	}
	op.Wants = gate.MergeWants(op.Wants)
	return op
}

// randomOpOfLevel2 returns an operation that uses what level 2 adds.
func randomOpOfLevel2(random *rand.Rand, view *gate.View, run string) gate.Op {
	request, what := pick(random, slices.Collect(view.AllRequests())...), random.IntN(12)
	switch {
	case what == 0:
		return &gate.NoteTransfer{To: "n2"}
	case what == 1 && request != nil:
		return &gate.Break{Name: request.Wants[0].Name, Request: request.Number, Reason: "obsolete"}
	case what == 2 && request != nil:
		return &gate.Release{Run: request.Run, Gives: []gate.Give{{Name: request.Wants[0].Name}}, Withdraw: true}
	}
	op := &gate.Acquire{Run: run, Wait: pick(random, 0, time.Minute), Limit: pick[uint32](random, 0, 2, 3)}
	mode := gate.Exclusive
	if op.Limit > 0 {
		mode = gate.Shared
	}
	for range 1 + random.IntN(3) {
		op.Wants = append(op.Wants, gate.Want{Name: ref(pick(random, "a/b", "a/c", "d", "e", "f")), Mode: mode})
	}
	op.Wants = gate.MergeWants(op.Wants)
	op.Any = uint32(random.IntN(len(op.Wants) + 1))
	if what == 3 {
		op.Persistent, op.HoldFor = true, time.Hour
	}
	return op
}

// randomOpOfLevel3 returns an operation that uses what level 3 adds. hold is that of any run.
func randomOpOfLevel3(random *rand.Rand, view *gate.View, run string, hold *gate.Hold) gate.Op {
	request, what := pick(random, slices.Collect(view.AllRequests())...), random.IntN(12)
	op := randomAcquire(random, run)
	switch op.Reason = "INC-7"; {
	case what == 0 && request != nil:
		return &gate.Promote{Name: request.Wants[0].Name, Request: request.Number, Reason: "urgent"}
	case what < 3:
		return &gate.Release{Run: hold.Run, Gives: []gate.Give{{Name: hold.Name}}, Failure: "exit 1", NoKeep: what == 1}
	case what == 3 && hold.Name.Kind == gate.Reference:
		op = &gate.Acquire{Run: hold.Run, Wants: []gate.Want{{Name: hold.Name}}, Persistent: true, Extend: true}
		op.HoldFor = pick(random, 0, time.Hour)
	case what == 4:
		op.Wants, op.Limit, op.Through = []gate.Want{{Name: ref("a/b")}}, 0, "a"
	case what > 9:
		x := gate.Resource{Name: ref(pick(random, "a/b", "a/c", "a/d")), Labels: pick[gate.Labels](random, "", "\nos=a\n")}
		if random.IntN(4) == 0 {
			return &gate.SetResource{Resource: gate.Resource{Name: x.Name}, Remove: true}
		}
		return &gate.SetResource{Resource: x}
	case what > 7:
		op.Wants, op.Limit, op.Any = []gate.Want{{Name: ref("a")}}, 0, 1
		op.Select = pick[gate.Selector](random, "\n!\n", "\nos=a\n!\n")
	default:
		op.First, op.KeepOnFailure = what == 5, time.Hour
	}
	return op
}

// randomOpOfLevel4 returns an operation that uses what level 4 adds. hold is that of any run.
func randomOpOfLevel4(random *rand.Rand, run string, hold *gate.Hold) gate.Op {
	name, id := ref(pick(random, "a", "a/b", "d")), pick(random, "x", "y")
	op := randomAcquire(random, run)
	switch what := random.IntN(14); {
	case what == 10:
		return &gate.Release{Run: hold.Run, Gives: []gate.Give{{Name: hold.Name}}, Unfinished: true}
	case what == 11:
		return &gate.SetResource{
			Resource: gate.Resource{Name: name, Labels: "\nrack=1\n"},
			Merge:    true, Unset: pick[gate.List](random, "", "os\n"),
			SetsExpect: true, Expect: pick(random, 0, time.Hour),
		}
	case what > 11:
		op.MinHold, op.UntilSuccess = time.Minute, !op.Persistent
	case what == 0:
		return &gate.SetFreeze{Name: name, ID: id, Reason: "stop", For: pick(random, 0, time.Hour)}
	case what < 4:
		return pick(random, &gate.Unfreeze{Name: name}, &gate.Unfreeze{Name: name, ID: id},
			&gate.Unfreeze{Name: name, All: true})
	case what == 4:
		return &gate.Break{Name: hold.Name, Token: hold.Token, Lift: true}
	case what < 7:
		op.Wants, op.Limit, op.Reason = []gate.Want{{Name: ref("a/b")}}, 0, "INC-7"
		op.Through, op.AlsoThrough = "a", "a/b\n"
	case what == 7:
		op.Wants, op.Limit, op.Any = []gate.Want{{Name: ref("a")}}, 0, 1
		op.Select = "\nos~=a\n!\n"
	default:
		op.Outer = hold.Run
	}
	return op
}

// randomOpOfLevel5 returns an operation that uses what level 5 adds.
func randomOpOfLevel5(random *rand.Rand, run string, hasSeq bool) gate.Op {
	name := ref(pick(random, "a/b", "g"))
	if random.IntN(10) == 0 {
		return &gate.ResetBuildNumber{Name: name}
	}
	op := &gate.Acquire{Run: run, Wants: []gate.Want{{Name: name}}, Wait: gate.MaxLongWait, Reason: "deploy"}
	op.BuildNumber, op.Through = random.Uint64N(9), pick(random, "", "", name.Text)
	op.Latest = pick(random, false, hasSeq)
	return op
}

// randomOpOfLevel6 returns an operation that meets what level 6 adds. hold is that of any run, or a closed one.
func randomOpOfLevel6(random *rand.Rand, run string, hold *gate.Hold) gate.Op {
	if job := hold.Stopping; job != nil {
		return &gate.Release{Run: job.Run, Gives: []gate.Give{{Name: hold.Name, Token: pick(random, 0, job.Token)}}}
	}
	if hold.Run == "" {
		return randomAcquire(random, run)
	}
	return &gate.Acquire{Run: hold.Run, Wants: []gate.Want{{Name: hold.Name}}, Wait: pick(random, 0, time.Minute)}
}
