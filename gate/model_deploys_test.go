package gate_test

import (
	"slices"

	"lockd/gate"
)

// outdated is rule 31.
func (m *model) outdated(r gate.Request) (gate.Result, bool) {
	if r.BuildNumber == 0 {
		return gate.Result{}, false
	}
	highest := m.builds[r.Wants[0].Name]
	return gate.Result{Code: gate.Superseded, Run: r.Run, BuildNumber: highest}, r.BuildNumber < highest
}

// beats is rule 19 for two requests of which a came later, or not.
func beats(a, b gate.Request, cameLater bool) (gate.Result, bool) {
	sameNames := slices.EqualFunc(a.Wants, b.Wants, func(x, y gate.Want) bool { return x.Name == y.Name })
	compete := a.Latest && b.Latest && a.Run != b.Run && sameNames && a.Select == b.Select
	isNewer := cameLater
	if min(a.BuildNumber, b.BuildNumber) > 0 && a.BuildNumber != b.BuildNumber {
		isNewer = a.BuildNumber > b.BuildNumber
	}
	isSafe := through(b) != nil && through(a) == nil
	result := gate.Result{Code: gate.Superseded, Run: b.Run, SupersededBy: a.Run, BuildNumber: a.BuildNumber}
	return result, compete && isNewer && !isSafe
}

func (m *model) byArrival() []gate.Request {
	return slices.SortedFunc(slices.Values(m.listed()), func(a, b gate.Request) int { return int(a.Number - b.Number) })
}

func (m *model) beaten(newest gate.Request) (gate.Result, bool) {
	for _, r := range m.byArrival() {
		if result, wins := beats(r, newest, newest.Deferred); wins {
			return result, true
		}
	}
	return gate.Result{}, false
}

func (m *model) supersede(newest gate.Request) {
	for _, r := range m.byArrival() {
		if result, wins := beats(newest, r, true); wins {
			m.leave(r)
			m.answer(r, result, nil)
		}
	}
}

// asksDifferently is rule 6 for an acquire that overtakes its run's request.
func asksDifferently(r, waiting gate.Request) bool {
	meet := false
	for _, a := range r.Wants {
		for _, b := range waiting.Wants {
			meet = meet || covers(a.Name, reachOf(r, a), b.Name, reachOf(waiting, b))
		}
	}
	r.Wants = waiting.Wants
	return meet && (r.Session != waiting.Session || !isCopy(r, waiting))
}

func reachOf(r gate.Request, w gate.Want) gate.Scope {
	if selects(r) {
		return gate.Tree
	}
	return w.Scope
}

func (m *model) replace(waiting gate.Request) {
	waiting.Replaced = true
	m.remove(waiting, new(gate.Break))
}
