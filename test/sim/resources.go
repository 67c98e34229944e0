package sim

import (
	"maps"
	"slices"
	"strings"

	"lockd/gate"
)

// This file has resources and selectors (rule 26). The checker resolves a selector by itself, and then checks the
// request as any pool.

// addSelector sometimes turns an acquire into one that selects below the first segment of its first name.
func (x *worker) addSelector(op *gate.Acquire) {
	if p := &x.client.w.params; p.selectors == 0 || op.Wants[0].Name.Kind != gate.Reference || !x.rng.chance(p.selectors) {
		return
	}
	root, _, _ := strings.Cut(op.Wants[0].Name.Text, "/")
	op.Wants = []gate.Want{{Name: gate.Name{Kind: gate.Reference, Text: root}, Mode: op.Wants[0].Mode}}
	op.Any, op.Latest, op.Through = uint32(1+x.rng.weighted(3, 1)), false, ""
	op.Select, _ = gate.ParseSelector([][]string{nil, {"os=a"}, {"os!=a"}}[x.rng.n(3)])
}

// editResource adds, relabels or removes a resource.
func (x *worker) editResource() {
	refs := x.client.w.params.refs
	op := &gate.SetResource{Resource: gate.Resource{Name: refs[x.rng.n(len(refs))]}, Remove: x.rng.chance(200)}
	if !op.Remove {
		op.Labels, _ = gate.ParseLabels([]map[string]string{nil, {"os": "a"}, {"os": "b"}}[x.rng.n(3)])
	}
	x.call(&gate.Command{Op: op}, func(*gate.Result, *attempt) { x.proceed() })
}

func (k *checker) resourceEdited(op *gate.SetResource) {
	if delete(k.resources, op.Name.Text); !op.Remove {
		k.resources[op.Name.Text] = maps.Collect(op.Labels.All)["os"]
	}
}

// poolOf returns the wants of a request. Those of a selector are the resources that match now, and what it has
// granted to the run before.
func (k *checker) poolOf(x *request) (wants []gate.Want) {
	if x.attributes.Select == "" {
		return slices.Clone(x.wants)
	}
	wants = append(k.matching(x), k.selectedBefore(x, func(h *hold) bool { return h.want.Mode <= x.wants[0].Mode })...)
	if wants == nil {
		return nil
	}
	return gate.MergeWants(wants)
}

// matching returns the resources that meet the conditions of a selector.
func (k *checker) matching(x *request) (wants []gate.Want) {
	condition := strings.Join(x.attributes.Select.Conditions(), "")
	for ref, system := range k.resources {
		name := gate.Name{Kind: gate.Reference, Text: ref}
		if isAbove(x.wants[0].Name, name) && (condition == "" || (condition == "os=a") == (system == "a")) {
			wants = append(wants, gate.Want{Name: name, Mode: x.wants[0].Mode})
		}
	}
	return wants
}

// selectedBefore returns the names that a selector has granted to the run, if their holds count.
func (k *checker) selectedBefore(x *request, counts func(*hold) bool) (wants []gate.Want) {
	for i := range k.holds {
		h := &k.holds[i]
		if h.run == x.run && h.Select == x.attributes.Select && isAbove(x.wants[0].Name, h.want.Name) && counts(h) {
			wants = append(wants, gate.Want{Name: h.want.Name, Mode: x.wants[0].Mode})
		}
	}
	return wants
}

// places returns what a waiting request keeps later ones from.
func (k *checker) places(x *request) []gate.Want {
	if x.attributes.Select == "" {
		return k.strengthened(x)
	}
	return k.matching(x)
}

// answerOf resolves a selector as the table was before the answer. earlier is what the same command has granted to
// the run before that.
func (k *checker) answerOf(x request, result *gate.Result, earlier []gate.Grant) poolAnswer {
	pool := k.poolOf(&x)
	if x.attributes.Select != "" {
		k.w.stats.Selected++
		pool = append(pool, k.selectedBefore(&x, func(h *hold) bool {
			isUpgrade := func(g gate.Grant) bool { return g.Name == h.want.Name && g.Mode < h.want.Mode }
			return slices.ContainsFunc(earlier, isUpgrade)
		})...)
		pool = gate.MergeWants(pool)
	}
	x.wants = pool
	return poolAnswer{x, result}
}
