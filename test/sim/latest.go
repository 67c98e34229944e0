package sim

import (
	"slices"

	"lockd/gate"
)

// checkLatest checks that a command supersedes exactly the requests that rule 19 names, and that it replaces only
// what rule 6 allows. isRepeat says that the result is that of an earlier copy.
func (k *checker) checkLatest(cmd *gate.Command, o *gate.Outcome, isRepeat bool) {
	var want, got []uint64
	if op, _ := cmd.Op.(*gate.Acquire); op != nil && op.Latest && op.Resume == 0 && !isRepeat && k.isNewRequest(o) {
		x := k.requestOf(cmd)
		want = k.rivalsOf(x)
		if o.Result.SameRun && want != nil && x.attributes.Through == "" {
			k.w.fail("latest", "the duplicate %s takes the place of a later run", commandText(cmd))
		}
	}
	for i := range o.EndedRequests {
		switch e := &o.EndedRequests[i]; {
		case e.Result.Code != gate.Superseded:
		case e.Result.SupersededBy != o.Result.Run:
			k.w.fail("latest", "request %d is told that %q has superseded it", e.Request, e.Result.SupersededBy)
		case e.Result.Run == o.Result.Run:
			k.checkReplaced(k.request(e.Request), k.requestOf(cmd), o.Result.Code)
		default:
			got = append(got, e.Request)
		}
	}
	k.w.stats.Superseded += len(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		k.w.fail("latest", "%s supersedes the requests %v instead of %v", commandText(cmd), got, want)
	}
}

// isNewRequest reports whether an acquire was queued or granted, and has neither joined nor re-entered.
func (k *checker) isNewRequest(o *gate.Outcome) bool {
	if o.Result.Code == gate.Queued {
		return k.request(o.Result.Request) == nil
	}
	isSameGrant := func(e gate.EndedRequest) bool {
		return e.Result.Code == gate.Acquired && !e.Result.Reentrant && slices.Equal(e.Result.Grants, o.Result.Grants)
	}
	return o.Result.Code == gate.Acquired && !o.Result.Reentrant && !slices.ContainsFunc(o.EndedRequests, isSameGrant)
}

// rivalsOf returns the requests that a new one with latest must supersede.
func (k *checker) rivalsOf(newest request) (numbers []uint64) {
	for _, x := range k.requests {
		sameNames := slices.EqualFunc(x.wants, newest.wants, func(a, b gate.Want) bool { return a.Name == b.Name })
		isProtected := x.attributes.Through != "" && newest.attributes.Through == ""
		if x.latest && x.user == newest.user && x.run != newest.run && sameNames && !isProtected {
			numbers = append(numbers, x.number)
		}
	}
	return numbers
}

// checkReplaced checks that an acquire with that result has overtaken the request of its run.
func (k *checker) checkReplaced(old *request, acquire request, result gate.Code) {
	reach := func(x *request, w gate.Want) gate.Want {
		if x.attributes.Select != "" {
			w.Scope = gate.Tree
		}
		return gate.Want{Name: w.Name, Scope: w.Scope}
	}
	overlaps := false
	for _, a := range old.wants {
		for _, b := range acquire.wants {
			overlaps = overlaps || conflict(reach(old, a), reach(&acquire, b))
		}
	}
	isQueuedHotfix := result == gate.Queued && acquire.attributes.Through != ""
	overtakes := result == gate.Acquired || isQueuedHotfix
	if !overlaps || !overtakes {
		k.w.fail("latest", "%s replaces its request %d without overtaking it", old.run, old.number)
	}
}
