package gate

import (
	"cmp"
	"slices"

	"lockd/gate/internal/cowtree"
)

// byUserAndNames puts requests next to each other if one could supersede the other.
var byUserAndNames = &cowtree.Order[*Request, *Request]{
	Rank:    func(r *Request) uint64 { return hashName(r.Wants[0].Name) },
	Compare: func(a, b *Request) int { return cmp.Or(compareUserAndNames(a, b), cmp.Compare(a.Number, b.Number)) },
}

func compareUserAndNames(a, b *Request) int {
	names := slices.CompareFunc(a.Wants, b.Wants, func(a, b Want) int { return compareNames(a.Name, b.Name) })
	return cmp.Or(cmp.Compare(a.Caller.User, b.Caller.User), names, cmp.Compare(a.Select, b.Select))
}

// latestRivals returns the waiting requests of other runs with which r competes under rule 19. There are at most two:
// a hotfix and an ordinary request.
func (s *state) latestRivals(r *Request) (rivals []*Request) {
	if !r.Latest {
		return nil
	}
	front := *r
	front.Number = 0
	for other := range s.latestRequests.From(&front) {
		if compareUserAndNames(other, r) != 0 {
			break
		}
		if other.Run != r.Run {
			rivals = append(rivals, other)
		}
	}
	return rivals
}

// maySupersede reports whether r may supersede its rival, leaving aside which of them came first.
func (s *state) maySupersede(r, rival *Request) bool {
	if rival.hasThrough() && !r.hasThrough() && s.has(latestProtectsHotfixes) {
		return false
	}
	return !r.isEarlierBuildThan(rival)
}

func (r *Request) isEarlierBuildThan(other *Request) bool {
	return r.BuildNumber != 0 && r.BuildNumber < other.BuildNumber
}

// laterBuild returns the waiting request that supersedes the new request r, or nil.
func (s *state) laterBuild(r *Request) *Request {
	for _, rival := range s.latestRivals(r) {
		if r.isEarlierBuildThan(rival) && s.maySupersede(rival, r) {
			return rival
		}
	}
	return nil
}

// laterThanDuplicate is laterBuild for a duplicate. Its run came before all that wait, so they count as later.
func (s *state) laterThanDuplicate(r *Request) *Request {
	for _, rival := range s.latestRivals(r) {
		if s.maySupersede(rival, r) {
			return rival
		}
	}
	return nil
}

// supersede ends the requests whose place newest takes (rule 19).
func (t *Table) supersede(newest *Request) {
	for _, old := range t.latestRivals(newest) {
		if !t.maySupersede(newest, old) {
			continue
		}
		t.budget.chargeRequest(old)
		t.dequeue(old, nil)
		result := supersededBy(old, newest)
		t.settle(old, result, result)
		if old.Session != newest.Session {
			t.endIfIdle(old.Session)
		}
	}
}

func supersededBy(loser, winner *Request) Result {
	return Result{Code: Superseded, Run: loser.Run, SupersededBy: winner.Run, BuildNumber: winner.BuildNumber}
}
