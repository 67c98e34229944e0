package gate_test

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"lockd/gate"
)

// roundsVar names the environment variable that multiplies the rounds of the
// random tests.
const roundsVar = "LOCKD_GATE_ROUNDS"

func rounds(t *testing.T, normal int) int {
	text := os.Getenv(roundsVar)
	if text == "" {
		return normal
	}
	factor, err := strconv.Atoi(text)
	if err != nil {
		t.Fatalf("%s: %v", roundsVar, err)
	}
	return normal * factor
}

// history is one random history of a table beside its model.
type history struct {
	*pair
	*generator
	now  gate.Wall
	told []string
	// old versions must stay as they were when they were taken.
	old []version
}

// version is an old version of the table, with what it said when it was new.
type version struct {
	view  *gate.View
	hash  uint64
	state string
}

func newHistory(s source) *history {
	p := newPair(universeNames(), universeRuns)
	p.thorough = 5
	return &history{pair: p, generator: newGenerator(s, p.model), now: 1000}
}

// step applies one random command, and now and then takes a version or reloads
// the table.
func (h *history) step() error {
	h.now += gate.Wall(h.n(3))
	cmd := h.next()
	h.told = append(h.told, commandText(cmd))
	out, err := h.apply(cmd, h.now)
	if err != nil {
		return err
	}
	if out.Result.Code == gate.Queued {
		h.queuedAs[cmd.Op] = out.Result.Request
	}
	switch h.n(40) {
	case 0:
		v := h.table.Snapshot()
		h.old = append(h.old, version{view: v, hash: v.Hash(), state: stateOf(v)})
	case 1:
		h.told = append(h.told, "reload")
		return h.reload()
	}
	return nil
}

// checkOld looks at the old versions once more.
func (h *history) checkOld() error {
	for _, o := range h.old {
		if o.view.Hash() != o.hash {
			return fmt.Errorf("%w: the hash of an old version changed", errDiffer)
		}
		if state := stateOf(o.view); state != o.state {
			return differ("an old version", state, o.state)
		}
	}
	return nil
}

// story tells how the history went, for a failure.
func (h *history) story() string { return strings.Join(h.told, "\n") }

type seeded struct{ *rand.Rand }

func (s seeded) n(k int) int { return s.IntN(k) }

// The same histories every time: what passed here once does not fail by chance.
func TestTableAgreesWithModelOnSeededHistories(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds: run 'make test LENGTH=long'")
	}
	const steps = 300
	applied := 0
	codes := map[gate.Code]int{}
	var sent []*gate.Command
	for seed := range rounds(t, 80) {
		h := newHistory(seeded{rand.New(rand.NewPCG(uint64(seed), 1))})
		for range steps {
			if err := h.step(); err != nil {
				t.Fatalf("seed %d after %d commands: %v\n%s", seed, h.applied, err, shortened(h.sent))
			}
			codes[h.last.Result.Code]++
			for _, ended := range h.last.EndedRequests {
				codes[ended.Result.Code]++
			}
		}
		if err := h.checkOld(); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		applied += h.applied
		sent = append(sent, h.sent...)
	}
	t.Logf("%d commands compared; results by code: %v", applied, codes)
	if unset := unsetFields(sent); len(unset) > 0 {
		t.Errorf("no history tries %v: give them values in commands_test.go", unset)
	}
	for code := range gate.Code(len(codeWords)) {
		if codeWords[code] != "" && codes[code] == 0 && code != gate.Overloaded {
			t.Errorf("no history led to a result with code %d", code)
		}
	}
}

// unsetFields names the fields of operations that are zero in all commands.
func unsetFields(cmds []*gate.Command) []string {
	isSet := map[string]bool{}
	for _, cmd := range cmds {
		op := reflect.ValueOf(cmd.Op).Elem()
		for field, value := range op.Fields() {
			name := op.Type().Name() + "." + field.Name
			isSet[name] = isSet[name] || !value.IsZero()
		}
	}
	maps.DeleteFunc(isSet, func(_ string, set bool) bool { return set })
	return slices.Sorted(maps.Keys(isSet))
}

// shortened leaves out of a history that failed what it fails without, and
// tells the rest. Reloads and old versions are not tried again.
func shortened(cmds []*gate.Command) string {
	for part := max(len(cmds)/2, 1); ; part /= 2 {
		for from := 0; from+part <= len(cmds); {
			fewer := slices.Delete(slices.Clone(cmds), from, from+part)
			if replay(fewer) != nil {
				cmds = fewer
			} else {
				from += part
			}
		}
		if part == 1 {
			break
		}
	}
	var w lines
	for _, cmd := range cmds {
		w.add("%s", commandText(cmd))
	}
	return fmt.Sprintf("%s\n%v", strings.Join(w, "\n"), replay(cmds))
}

// replay compares only what each command answers, and the state at the end.
func replay(cmds []*gate.Command) error {
	p := newPair(universeNames(), universeRuns)
	for i, cmd := range cmds {
		got, want := p.table.Apply(cmd, gate.Wall(1000+i)), p.model.Apply(cmd, gate.Wall(1000+i))
		p.adopt(cmd, &want, got)
		p.run(got.Timers)
		if err := compareOutcomes(got, want); err != nil {
			return err
		}
	}
	return p.compareStates()
}

type drawn struct{ *rapid.T }

func (d drawn) n(k int) int { return rapid.IntRange(0, k-1).Draw(d.T, "n") }

// Other histories every time; a failure comes with the shortest one found.
func TestTableAgreesWithModel(t *testing.T) {
	applied := 0
	rapid.Check(t, func(rt *rapid.T) {
		h := newHistory(drawn{rt})
		defer func() { applied += h.applied }()
		for range rapid.IntRange(20, 200).Draw(rt, "steps") {
			if err := h.step(); err != nil {
				rt.Fatalf("%v\n%s", err, h.story())
			}
		}
		if err := h.checkOld(); err != nil {
			rt.Fatalf("%v\n%s", err, h.story())
		}
	})
	t.Logf("%d commands compared", applied)
}

// bytesSource takes its choices from the bytes of a fuzz input, and then
// always the first.
type bytesSource struct{ left []byte }

func (b *bytesSource) n(k int) int {
	if len(b.left) == 0 {
		return 0
	}
	choice := int(b.left[0]) % k
	b.left = b.left[1:]
	return choice
}

func FuzzTable(f *testing.F) {
	for seed := range uint64(8) {
		r := rand.New(rand.NewPCG(seed, 2))
		input := make([]byte, 240)
		for i := range input {
			input[i] = byte(r.Uint32())
		}
		f.Add(input)
	}
	f.Fuzz(func(t *testing.T, input []byte) {
		choices := &bytesSource{left: input}
		h := newHistory(choices)
		for len(choices.left) > 0 {
			if err := h.step(); err != nil {
				t.Fatalf("%v\n%s", err, h.story())
			}
		}
		if err := h.checkOld(); err != nil {
			t.Fatalf("%v\n%s", err, h.story())
		}
	})
}

// Whatever happened, the queue empties once every run that does not wait gives back what it
// holds. Only runs that wait for each other's holds may stay: some took a hold while they
// waited, and no request may be refused for that.
func TestTheQueueNeverDeadlocks(t *testing.T) {
	waited := 0
	for seed := range rounds(t, 300) {
		h := newHistory(seeded{rand.New(rand.NewPCG(uint64(seed), 3))})
		for range 60 {
			cmd := h.next()
			h.told = append(h.told, commandText(cmd))
			if out := h.table.Apply(cmd, 1); out.Result.Code == gate.Queued {
				h.queuedAs[cmd.Op] = out.Result.Request
			}
			h.pair.model.Apply(cmd, 1)
		}
		waited += h.table.Snapshot().Size().Requests
		for _, f := range slices.Clone(h.pair.model.freezes) {
			cmd := &gate.Command{Op: &gate.Unfreeze{Name: f.Name, All: true}}
			h.table.Apply(cmd, 1)
			h.pair.model.Apply(cmd, 1)
		}
		for released := true; released; {
			released = false
			for _, run := range append(universeRuns, "") {
				holds, request := h.pair.model.run(run)
				for _, hold := range holds {
					if request == nil || avoids(*request, *hold) {
						give := gate.Give{Name: hold.Name, Token: hold.Token}
						cmd := &gate.Command{Op: &gate.Release{Run: run, Gives: []gate.Give{give}}}
						if request != nil { // its pool waits for the repair
							cmd.Op = &gate.Break{Name: hold.Name, Token: hold.Token, Lift: true}
						}
						if run == "" {
							cmd.Op = &gate.Expire{Term: h.pair.model.counters.Term, Delays: []uint64{hold.Token}, Windows: []uint64{cmp.Or(hold.Window, new(gate.Window)).Token}}
						}
						h.table.Apply(cmd, 1)
						h.pair.model.Apply(cmd, 1)
						released = true
					}
				}
			}
		}
		if size := h.table.Snapshot().Size().Requests; size > 0 && !h.pair.model.deadlocked() {
			t.Fatalf("seed %d: %d requests wait for nobody\n%s", seed, size, h.story())
		}
	}
	if waited == 0 {
		t.Error("nothing waited")
	}
}
