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
	add := func(ref string) {
		if strings.HasPrefix(ref, x.wants[0].Name.Text+"/") {
			wants = append(wants, gate.Want{Name: gate.Name{Kind: gate.Reference, Text: ref}, Mode: x.wants[0].Mode})
		}
	}
	condition := strings.Join(x.attributes.Select.Conditions(), "")
	for ref, system := range k.resources {
		if condition == "" || (condition == "os=a") == (system == "a") {
			add(ref)
		}
	}
	for i := range k.holds {
		if h := &k.holds[i]; h.run == x.run && h.Select == x.attributes.Select && h.want.Mode <= x.wants[0].Mode {
			add(h.want.Name.Text)
		}
	}
	if wants == nil {
		return nil
	}
	return gate.MergeWants(wants)
}

// answerOf resolves a selector as the table was before the answer.
func (k *checker) answerOf(x request, result *gate.Result) poolAnswer {
	if x.wants = k.poolOf(&x); x.attributes.Select != "" {
		k.w.stats.Selected++
	}
	return poolAnswer{x, result}
}
