package levels

import (
	"fmt"
	"slices"
	"time"

	"lockd/gate"
)

// A knot is runs that each hold a device and wait for those of the others. That gives the costliest searches,
// which a crowd seldom meets.
type knot struct{ crowd }

func playKnot(l *log) {
	k := knot{crowd{log: l, runs: 14, devices: 70}}
	k.setUp()
	session := l.openSession()
	l.holdAll("keeper", below("wide", gate.MaxWants))
	for i := range k.runs {
		run := fmt.Sprint("r", i)
		l.holdAll(run, below("own/"+run, pick(l, 3, 20, 105)))
		l.entry(&gate.Command{Session: session, Op: &gate.Acquire{Run: run, Wants: []gate.Want{{Name: device(i)}}}})
	}
	for seq := range uint64(600) {
		i := l.random.IntN(k.runs)
		view, _ := l.FSM.View()
		if r := view.RequestOf(gate.Owner{Run: fmt.Sprint("r", i)}); r != nil {
			l.do(&gate.Expire{Term: 1, Requests: []uint64{r.Number}})
		}
		acquire := &gate.Command{Session: session, Seq: seq + 1, Acked: seq, Op: k.acquire(i, seq/200)}
		work := []*gate.Command{acquire, acquire, {Op: k.setResource(l.random.IntN(k.runs))}, k.selectFree(), k.selectFree()}
		l.entry(slices.Concat(k.spendSearch(), work, measureSearch())...)
	}
}

// acquire returns the request of the i-th run, which is never granted. Each phase has another kind.
func (k *knot) acquire(i int, phase uint64) *gate.Acquire {
	op := &gate.Acquire{Run: fmt.Sprint("r", i), Wait: time.Minute}
	op.Wants = append(tree(ref("own/%s", op.Run)), gate.Want{Name: device((i + 1) % k.runs)})
	switch {
	case phase == 0:
		op.Wants = append(op.Wants, below("wide", 30+k.random.IntN(30))...)
	case i == 0 && k.level >= 3:
		op.Wants, op.Any = []gate.Want{{Name: ref("lab")}}, 2
		op.Select, _ = gate.ParseSelector([]string{"model=1"})
	case k.level >= 2:
		for range 4 * phase {
			op.Wants = append(op.Wants, gate.Want{Name: device((i + 1 + k.random.IntN(k.runs-1)) % k.runs)})
		}
		op.Any = 2
	}
	op.Wants = gate.MergeWants(op.Wants)
	return op
}

// selectFree returns the acquire of a run that needs no device of the knot. All but the first are repeats.
func (k *knot) selectFree() *gate.Command {
	op := &gate.Acquire{Run: "outsider", Wants: []gate.Want{{Name: ref("lab")}}, Attributes: gate.Attributes{Any: 1}}
	op.Select, _ = gate.ParseSelector([]string{"model=20"})
	return &gate.Command{Op: op}
}

// measureSearch returns commands whose results tell how much is left of the search. Each costs a little more than
// a command's reserve.
func measureSearch() []*gate.Command {
	wants := gate.MergeWants(slices.Concat(tree(ref("ballast/100")), tree(ref("ballast/1"))))
	return slices.Repeat([]*gate.Command{{Op: &gate.Acquire{Run: "ballast", Wants: wants}}}, 10)
}
