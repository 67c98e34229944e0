package sim

import (
	"cmp"
	"slices"
	"strings"

	"lockd/gate"
)

// This file draws and checks freezes (rule 27), nested runs (rule 28) and takeovers (rule 3).

// editFreeze sets or removes a freeze. Each has an end, so that work goes on.
func (x *worker) editFreeze() {
	r, refs := &x.rng, x.client.w.params.refs
	name, id := refs[r.n(len(refs))], []string{"f", "g"}[r.n(2)]
	ops := []gate.Op{
		&gate.SetFreeze{Name: name, ID: id, Reason: "test", For: x.randomEnd()},
		&gate.Unfreeze{Name: name, ID: id},
		&gate.Unfreeze{Name: name, All: true},
	}
	x.call(&gate.Command{Op: ops[r.weighted(2, 1, 1)]}, func(*gate.Result, *attempt) { x.proceed() })
}

// addPassing sometimes nests an acquire in another run of its client, or lets it go through further references.
func (x *worker) addPassing(op *gate.Acquire) {
	c, p, r := x.client, &x.client.w.params, &x.rng
	if p.passing == 0 {
		return
	}
	if r.chance(p.passing) {
		op.Outer = c.workers[r.n(len(c.workers))].run
	}
	for _, ref := range p.refs {
		if r.chance(p.passing) && op.ThroughMatters(ref.Text, op.Wants) {
			op.AddThrough(ref.Text)
		}
	}
}

// freeze is a freeze as the commands ask for it. timer is the token of its window.
type freeze struct {
	name  gate.Name
	id    string
	timer uint64
}

func (f freeze) meets(w gate.Want) bool {
	return conflict(gate.Want{Name: f.name, Scope: gate.Tree}, w)
}

// freezesEdited notes what a command does to the freezes.
func (k *checker) freezesEdited(p *proposal, o *gate.Outcome) {
	switch op := p.cmd.Op.(type) {
	case *gate.SetFreeze:
		if o.Result.Code != gate.FreezeSet {
			k.w.fail("freeze", "%s is refused: %s", commandText(p.cmd), resultText(&o.Result))
			return
		}
		end := o.Result.Freezes[0].Window
		k.token = max(k.token, end.Token)
		k.windows[end.Token] = window{end.Start, op.For}
		k.freezes = slices.DeleteFunc(k.freezes, func(f freeze) bool { return f.name == op.Name && f.id == op.ID })
		k.freezes = append(k.freezes, freeze{op.Name, op.ID, end.Token})
	case *gate.Unfreeze:
		isMeant := func(f freeze) bool { return f.name == op.Name && (op.All || f.id == op.ID) }
		k.freezes = slices.DeleteFunc(k.freezes, isMeant)
	case *gate.Expire:
		isOver := func(f freeze) bool { return op.Term == k.term && slices.Contains(op.Windows, f.timer) }
		for _, f := range k.freezes {
			if isOver(f) {
				k.checkTimer(p, gate.MinHold, f.timer)
			}
		}
		k.freezes = slices.DeleteFunc(k.freezes, isOver)
	}
}

func (k *checker) isAtWork(h *hold) bool { return h.session != 0 && !k.hasExpired(h.session) }

// nest gives a new request the runs around it, and what it inherits from them.
func (k *checker) nest(x *request) {
	for outer := x.attributes.Outer; outer != "" && !x.isPartOf(outer); {
		x.outerRuns = append(x.outerRuns, outer)
		var holds []*hold
		for i := range k.holds {
			if h := &k.holds[i]; h.run == outer && k.isAtWork(h) {
				holds = append(holds, h)
			}
		}
		slices.SortFunc(holds, func(a, b *hold) int {
			return cmp.Or(cmp.Compare(a.want.Name.Kind, b.want.Name.Kind), strings.Compare(a.want.Name.Text, b.want.Name.Text))
		})
		outer = ""
		for _, h := range holds {
			outer = cmp.Or(outer, h.Outer)
			x.inheritThrough(h)
		}
	}
}

func (x *request) inheritThrough(h *hold) {
	for ref := range h.AllThrough {
		for _, w := range x.wants {
			if x.attributes.Select != "" {
				w.Scope = gate.Tree
			}
			if freezeOn(ref).meets(w) {
				x.attributes.AddThrough(ref)
			}
		}
	}
}

func freezeOn(ref string) freeze { return freeze{name: gate.Name{Kind: gate.Reference, Text: ref}} }

// isPartOf reports whether run is that of the request, or one around it.
func (x *request) isPartOf(run string) bool { return run == x.run || slices.Contains(x.outerRuns, run) }

func goesThrough(a *gate.Attributes, n gate.Name) bool {
	return a.Through == n.Text || a.AlsoThrough.Has(n.Text)
}

// isFrozen reports whether a freeze keeps the request from beginning work on w.
func (k *checker) isFrozen(x *request, w gate.Want) bool {
	return slices.ContainsFunc(k.freezes, func(f freeze) bool {
		worksThere := func(h hold) bool {
			if x.any > 0 {
				h.want.Scope = gate.Node
			}
			return x.isPartOf(h.run) && k.isAtWork(&h) && f.meets(h.want)
		}
		return f.meets(w) && !goesThrough(&x.attributes, f.name) && !slices.ContainsFunc(k.holds, worksThere)
	})
}

// checkNewWork checks a hold that is new, stronger or taken over.
func (k *checker) checkNewWork(x *request, w gate.Want) {
	if k.isShut(x, w) {
		k.w.fail("freeze", "%s is granted %s despite its own failure or the freezes %v", x.run, wantText(w), k.freezes)
	}
	if slices.ContainsFunc(k.freezes, func(f freeze) bool { return f.meets(w) }) {
		k.w.stats.FreezesPassed++
	}
	if len(x.outerRuns) > 0 {
		k.w.stats.Nested++
	}
}

// takenOver returns the run's hold on n if the request would take it over, or else nil.
func (k *checker) takenOver(x *request, n gate.Name) *hold {
	for i := range k.holds {
		h := &k.holds[i]
		if h.run == x.run && h.want.Name == n && h.session == 0 && (x.isJob || h.hasFailed && h.kept) {
			return h
		}
	}
	return nil
}

// isShut reports whether w is frozen for the request, or is a name of its pool that its run has kept.
func (k *checker) isShut(x *request, w gate.Want) bool {
	if x.any > 0 {
		if own := k.takenOver(x, w.Name); own != nil && own.kept {
			return true
		}
	}
	return k.isFrozen(x, w)
}

// reenters reports whether the request gets w without waiting, because its run holds it.
func (k *checker) reenters(x *request, w gate.Want) bool {
	if !k.has(x.run, w) {
		return false
	}
	isInTheWay := func(h hold) bool {
		wasPassed := h.session == 0 && h.Through == "" && x.attributes.Through == ""
		return conflict(h.want, w) && !k.isOwn(&h, x.run) && !wasPassed && !x.passes(&h, w)
	}
	if k.takenOver(x, w.Name) == nil {
		return true
	}
	return !k.isShut(x, w) && !slices.ContainsFunc(k.holds, isInTheWay)
}

// unfrozenPlaces returns those places of a waiting request at which it is in the way of others.
func (k *checker) unfrozenPlaces(x *request) []gate.Want {
	open := slices.DeleteFunc(k.places(x), func(w gate.Want) bool {
		if !k.isFrozen(x, w) {
			return false
		}
		return x.attributes.Select != "" || !k.reenters(x, w)
	})
	if x.any == 0 && len(open) < len(x.wants) {
		return nil
	}
	return open
}
