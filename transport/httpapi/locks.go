package httpapi

import (
	"fmt"
	"net/url"
	"slices"

	"lockd/api"
	"lockd/gate"
	"lockd/transport/httpapi/internal/operation"
)

func acquireLocks(r *request) operation.Operation {
	var b api.LockAcquire
	r.read(&b)
	r.adviseOnUnknown(`"shared"`, `For a shared lock, send "mode": "shared"`)
	r.adviseOnUnknown(`"tree"`, `To lock everything below the reference, send "scope": "tree"`)
	checkRange(r, "limit", b.Limit, 1, gate.MaxLimit)
	op := &gate.Acquire{Wants: r.wants(&b)}
	if b.Limit > 1 { // limit 1 is the exclusive mode
		op.Limit = b.Limit
	}
	r.setAttributes(op, &b)
	return r.acquire(gate.Reference, op, acquireFields{
		b.RunID, b.OuterRunID, b.Session, b.Reason, b.TTL, b.Wait, b.MinHold, b.Poll, b.Persistent, b.Latest, &b.Once, b.Open,
	})
}

// wants returns the references that an acquire names, equal ones merged.
func (r *request) wants(b *api.LockAcquire) []gate.Want {
	if b.Refs == nil {
		r.checkNamed(b.Ref)
		return []gate.Want{r.limitedWant("", api.LockWant{Ref: b.Ref, Mode: b.Mode, Scope: b.Scope}, b.Limit)}
	}
	switch {
	case b.Ref != "":
		r.refuseField("ref", "cannot be combined with refs; send one of the two")
	case b.Mode != "":
		r.refuseField("mode", "cannot be combined with refs; give each entry of refs its mode")
	case b.Scope != "":
		r.refuseField("scope", "cannot be combined with refs; give each entry of refs its scope")
	}
	if !r.checkRefs(len(b.Refs)) {
		return nil
	}
	wants := make([]gate.Want, 0, len(b.Refs))
	for i, ref := range b.Refs {
		wants = append(wants, r.limitedWant(fmt.Sprintf("refs[%d].", i), ref, b.Limit))
	}
	if r.problem != nil {
		return nil
	}
	return gate.MergeWants(wants)
}

// limitedWant is want for an acquire with a limit, which decides the mode. limit is zero for none.
func (r *request) limitedWant(path string, w api.LockWant, limit uint32) gate.Want {
	if limit == 1 && w.Mode == api.Shared || limit > 1 && w.Mode == api.Exclusive {
		r.refuseField(path+"mode", fmt.Sprintf("is %s, which contradicts a limit of %d; leave mode out", w.Mode, limit))
	}
	want := r.want(path, w)
	if limit > 1 {
		want.Mode = gate.Shared
	}
	return want
}

// want reads one reference of an acquire. Its fields begin with path.
func (r *request) want(path string, w api.LockWant) gate.Want {
	checkWord(r, path+"mode", w.Mode, api.Exclusive, api.Shared)
	checkWord(r, path+"scope", w.Scope, api.Node, api.Tree)
	return gate.Want{Name: r.ref(path+"ref", w.Ref), Mode: gateMode(w.Mode), Scope: gateScope(w.Scope)}
}

// checkNamed refuses a request that has neither ref nor refs.
func (r *request) checkNamed(ref string) {
	if ref == "" {
		r.refuseField("ref", "is missing; send ref or refs")
	}
}

// checkRefs refuses an empty list of references and one that is too long.
func (r *request) checkRefs(count int) bool {
	switch {
	case count == 0:
		r.refuseField("refs", "is empty; name at least one reference")
	case count > api.MaxRefs:
		r.refuseField("refs", fmt.Sprintf("has more than %d entries; split the request", api.MaxRefs))
	}
	return count > 0 && count <= api.MaxRefs
}

func gateMode(m api.Mode) gate.Mode {
	if m == api.Shared {
		return gate.Shared
	}
	return gate.Exclusive
}

func gateScope(s api.Scope) gate.Scope {
	if s == api.Tree {
		return gate.Tree
	}
	return gate.Node
}

func releaseLocks(r *request) operation.Operation {
	var b api.LockRelease
	r.readRelease(&b)
	r.checkReleasingRun(b.RunID)
	op := &gate.Release{Run: b.RunID, Gives: r.gives(&b), Withdraw: b.Withdraw}
	return r.release(gate.Reference, op, releaseFields{b.Failed, b.Success, b.Close, b.Session, &b.Once})
}

// gives returns the references that a release names, each once.
func (r *request) gives(b *api.LockRelease) []gate.Give {
	if b.Refs == nil {
		r.checkNamed(b.Ref)
		return []gate.Give{r.give("", api.LockGive{Ref: b.Ref, Token: b.Token})}
	}
	switch {
	case b.Ref != "":
		r.refuseField("ref", "cannot be combined with refs; send one of the two")
	case b.Token != 0:
		r.refuseField("token", "cannot be combined with refs; give each entry of refs its token")
	}
	if !r.checkRefs(len(b.Refs)) {
		return nil
	}
	var gives []gate.Give
	for i, ref := range b.Refs {
		path := fmt.Sprintf("refs[%d].", i)
		give := r.give(path, ref)
		same := slices.IndexFunc(gives, func(g gate.Give) bool { return g.Name == give.Name })
		switch {
		case same < 0:
			gives = append(gives, give)
		case gives[same].Token == 0:
			gives[same].Token = give.Token
		case give.Token != 0 && give.Token != gives[same].Token:
			r.refuseField(path+"token", "differs from another token for the same reference; send the token of the hold")
		}
	}
	return gives
}

// give reads one reference of a release. Its fields begin with path.
func (r *request) give(path string, g api.LockGive) gate.Give {
	checkRange(r, path+"token", g.Token, 1, gate.MaxToken-1)
	return gate.Give{Name: r.ref(path+"ref", g.Ref), Token: g.Token}
}

func downgradeLock(r *request) operation.Operation {
	var b api.LockDowngrade
	r.read(&b)
	want := r.want("", api.LockWant{Ref: b.Ref, Mode: b.Mode, Scope: b.Scope})
	r.checkRun(b.RunID)
	checkRange(r, "token", b.Token, 1, gate.MaxToken-1)
	op := &gate.Downgrade{
		Run: b.RunID, Name: want.Name, Token: b.Token, Mode: want.Mode, Scope: want.Scope,
		KeepMode: b.Mode == "" && b.Scope != "", KeepScope: b.Scope == "",
	}
	if b.Mode == "" && b.Scope == "" {
		op.Mode = gate.Shared
	}
	return r.command(gate.Reference, op, b.Session, &b.Once)
}

func breakLock(r *request) operation.Operation {
	var b api.LockBreak
	r.read(&b)
	op := &gate.Break{Name: r.ref("ref", b.Ref), Token: b.Token, Request: b.Request, Reason: b.Reason, Lift: b.Lift}
	return r.breakHold(op, b.Client, b.Session, &b.Once)
}

// getLock takes any path that canonicalises: unlike keys, all spellings of a reference
// name the same lock.
func getLock(r *request) operation.Operation {
	text, err := url.PathUnescape(r.arg)
	if err != nil {
		r.refuseField("ref", "is not percent-encoded correctly; use GET /v1/locks?ref=")
	}
	return r.askName(r.ref("ref", text))
}

func listLocks(r *request) operation.Operation {
	if !r.params.Has("ref") {
		return r.listNames(gate.Reference)
	}
	r.refusePrefix("ref")
	return r.askName(r.ref("ref", r.params.Get("ref")))
}
