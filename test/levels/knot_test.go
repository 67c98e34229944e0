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

func (k knot) play(l *log) {
	k.log, k.devices = l, 70
	k.setUp()
	session := l.openSession()
	l.holdAll("keeper", below("wide", gate.MaxWants))
	l.holdAll("r0", []gate.Want{{Name: ref("wide/last")}})
	for i := range k.runs {
		run := fmt.Sprint("r", i)
		l.holdAll(run, below("own/"+run, pick(l, 3, 20, 20, 105)))
		l.entry(&gate.Command{Session: session, Op: &gate.Acquire{Run: run, Wants: []gate.Want{{Name: device(i)}}}})
	}
	l.holdAll("keeper", []gate.Want{{Name: device(40)}})
	selector := k.selecting("selector", "model=40") // while it waits, a change of a resource moves requests
	selector.Wait = time.Minute
	l.entry(&gate.Command{Session: session, Op: selector})
	outsider := &gate.Command{Op: k.selecting("outsider", "model=20")}
	for seq := range uint64(600) {
		i := pick(l, int(seq)%k.runs, k.runs-1) // the last one closes the ring
		view, _ := l.FSM.View()
		if r := view.RequestOf(gate.Owner{Run: fmt.Sprint("r", i)}); r != nil {
			l.do(&gate.Expire{Term: 1, Requests: []uint64{r.Number}})
		}
		acquire := &gate.Command{Session: session, Seq: seq + 1, Acked: seq, Op: k.acquire(i, seq/200)}
		work := []*gate.Command{acquire, acquire, outsider, outsider}
		for range 4 {
			work = append(work, &gate.Command{Op: k.setResource(l.random.IntN(k.runs))})
		}
		spent := pick(l, 0, gate.MaxSearch-l.random.IntN(2500), gate.MaxSearch-l.random.IntN(2500))
		l.entry(slices.Concat(spendSearch(spent), work, measureSearch())...)
	}
}

// acquire returns the request of the i-th run, which is never granted. Each phase has another kind.
func (k *knot) acquire(i int, phase uint64) *gate.Acquire {
	op := &gate.Acquire{Run: fmt.Sprint("r", i), Wait: time.Minute}
	op.Wants = append(tree(ref("own/%s", op.Run)), gate.Want{Name: device((i + 1) % k.runs)})
	switch {
	case phase == 0:
		op.Wants = append(op.Wants, below("wide", 25+k.random.IntN(25))...)
	case k.level >= 2:
		for range 4 * (phase - 1) {
			op.Wants = append(op.Wants, gate.Want{Name: device((i + 1 + k.random.IntN(k.runs-1)) % k.runs)})
		}
		op.Wants = append(op.Wants, gate.Want{Name: device((i + 2) % k.runs)})
		op.Any = 2
		if k.oneIn(4) { // it can go when the keeper does, and then so can those that wait for it
			op.Wants = append(op.Wants, below("wide", 40)...)
		} else if i != 0 && k.oneIn(2) { // each look at this tree passes the keeper's holds, and ends at that of r0
			op.Wants = append(op.Wants, tree(ref("wide"))...)
		}
	}
	op.Wants = gate.MergeWants(op.Wants)
	return op
}

func (k *knot) selecting(run, condition string) *gate.Acquire {
	op := &gate.Acquire{Run: run, Wants: []gate.Want{{Name: ref("lab")}}, Attributes: gate.Attributes{Any: 1}}
	op.Select, _ = gate.ParseSelector([]string{condition})
	return op
}

// measureSearch returns commands whose results tell how much is left of the search. Each costs a little more than
// a command's reserve.
func measureSearch() []*gate.Command {
	wants := gate.MergeWants(slices.Concat(tree(ref("ballast/100")), tree(ref("ballast/1"))))
	return slices.Repeat([]*gate.Command{{Op: &gate.Acquire{Run: "ballast", Wants: wants}}}, 25)
}
