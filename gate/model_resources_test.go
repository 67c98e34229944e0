package gate_test

import (
	"maps"
	"slices"
	"strings"

	"lockd/gate"
)

// The model has no use for Place.Ahead, and marks with it a request whose selector has become a list of names.
func selects(r gate.Request) bool { return r.Select != "" && r.Place.Ahead == 0 }

func (m *model) below(base gate.Name) (names []gate.Name) {
	for _, text := range slices.Sorted(maps.Keys(m.resources)) {
		if strings.HasPrefix(text, base.Text+"/") {
			names = append(names, gate.Name{Kind: gate.Reference, Text: text})
		}
	}
	return names
}

// matching is rule 26: the names at which a request stands in the way of others.
func (m *model) matching(r gate.Request) []gate.Want {
	if !selects(r) {
		return r.Wants
	}
	var wants []gate.Want
	for _, name := range m.below(r.Wants[0].Name) {
		labels := maps.Collect(m.resources[name.Text].All)
		if !slices.ContainsFunc(r.Select.Conditions(), func(condition string) bool {
			key, value, _ := strings.Cut(condition, "=")
			if key, isWord := strings.CutSuffix(key, "~"); isWord {
				return !strings.Contains(" "+strings.ReplaceAll(labels[key], ",", " ")+" ", " "+value+" ")
			}
			key, isNegated := strings.CutSuffix(key, "!")
			return (labels[key] == value) == isNegated
		}) {
			wants = append(wants, gate.Want{Name: name, Mode: r.Wants[0].Mode})
		}
	}
	return wants
}

// pooled returns the request for what matches, and for what the same selector has granted to its run.
func (m *model) pooled(r gate.Request) gate.Request {
	if !selects(r) {
		return r
	}
	base, wants := r.Wants[0], m.matching(r)
	for _, h := range m.holds {
		if h.Run == r.Run && h.Select == r.Select && h.Mode <= base.Mode && strings.HasPrefix(h.Name.Text, base.Name.Text+"/") {
			wants = append(wants, gate.Want{Name: h.Name, Mode: base.Mode})
		}
	}
	r.Wants, r.Place.Ahead = gate.MergeWants(wants), 1
	return r
}

// standing is what others meet of one want of a waiting request.
func (m *model) standing(r gate.Request, w gate.Want) gate.Want {
	if selects(r) {
		return w
	}
	return m.full(r.Run, w, r.Limit)
}

func (m *model) noMatch(r gate.Request) gate.Result {
	pairs := map[bool][]string{}
	for _, name := range m.below(r.Wants[0].Name) {
		for key, value := range m.resources[name.Text].All {
			isNamed := slices.ContainsFunc(r.Select.Conditions(), func(c string) bool {
				return strings.HasPrefix(c, key+"=") || strings.HasPrefix(c, key+"!=") || strings.HasPrefix(c, key+"~=")
			})
			pairs[isNamed] = append(pairs[isNamed], key+"="+value)
		}
	}
	result := gate.Result{
		Code: gate.NoMatch, Run: r.Run, Missing: []gate.Name{r.Wants[0].Name}, Count: uint32(len(m.pooled(r).Wants)),
	}
	if list := pairs[len(pairs[true]) > 0]; len(list) > 0 {
		slices.Sort(list)
		result.Values = gate.Labels("\n" + strings.Join(slices.Compact(list), "\n") + "\n")
	}
	return result
}

func (m *model) setResource(op *gate.SetResource) gate.Result {
	before := maps.Clone(m.resources)
	if m.resources[op.Name.Text] = m.labelsAfter(op); op.Remove {
		delete(m.resources, op.Name.Text)
	}
	changed := m.expect(op)
	if maps.Equal(before, m.resources) {
		return gate.Result{Code: gate.Done, Count: changed}
	}
	for _, h := range m.holds {
		r, waits := m.waiting(h.Run)
		if waits && covers(h.Name, h.Scope, op.Name, gate.Node) && slices.ContainsFunc(m.requests, selects) {
			m.lineUpOrRefuse(r)
		}
	}
	return gate.Result{Code: gate.Done, Count: 1}
}
