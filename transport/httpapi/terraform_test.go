package httpapi_test

import (
	"context"
	"fmt"
	"net/http"
	"testing"

	"lockd/api"
	"lockd/cluster"
	"lockd/gate"
	"lockd/transport/httpapi"
)

// These are the bodies that OpenTofu 1.11 sends, without their ID.
const (
	applyInfo = `"Operation":"OperationTypeApply","Info":"","Who":"ci@runner","Version":"1.11.5",` +
		`"Created":"2026-02-03T04:05:06.462152952Z","Path":""`
	forceInfo = `"Operation":"","Info":"","Who":"","Version":"","Created":"0001-01-01T00:00:00Z","Path":""`
)

func (h *harness) terraform(method, action, id, info string) *answer {
	h.t.Helper()
	return h.call(h.t.Context(), method, "/v1/terraform/"+action+"?ref=infra/net", `{"ID":"`+id+`",`+info+`}`)
}

func (h *harness) lockState(id string) *answer { return h.terraform("LOCK", "lock", id, applyInfo) }
func (h *harness) unlockState(id string) *answer {
	return h.terraform("UNLOCK", "unlock", id, applyInfo)
}
func (h *harness) forceUnlock(id string) *answer {
	return h.terraform("UNLOCK", "unlock", id, forceInfo)
}

func TestTerraformLocksWithItsDefaultMethodsAndWithPost(t *testing.T) {
	for lock, unlock := range map[string]string{"LOCK": "UNLOCK", "POST": "POST"} {
		withNode(t, func(_ *testing.T, h *harness) {
			h.terraform(lock, "lock", "a", applyInfo).is(200)
			h.terraform(lock, "lock", "a", applyInfo).is(200) // a retry
			h.terraform(lock, "lock", "b", applyInfo).is(423).shows(`"ID":"a"`, "ci@runner")
			h.terraform(unlock, "unlock", "a", applyInfo).is(200).shows(`"refs":["infra/net"]`)
			h.terraform(unlock, "unlock", "a", applyInfo).is(200).shows(`"refs":[]`)
			h.terraform(lock, "lock", "b", applyInfo).is(200)
		})
	}
}

func TestTerraformPrintsNoCommandOfAnotherUserForACIRunner(t *testing.T) {
	withNode(t, func(_ *testing.T, h *harness) {
		h.terraform("LOCK", "lock", "##[a]", `"Operation":"##vso[b]","Who":"##[c]"`).is(200)
		h.lockState("next").is(423).shows(`"ID":"#\\x23[a]"`, `"Operation":"#\\x23vso[b]"`, `"Who":"#\\x23[c]"`)
	})
}

func TestTerraformsMethodsWorkOnTheirOwnPathsAlone(t *testing.T) {
	withNode(t, func(t *testing.T, h *harness) {
		for _, c := range []struct{ method, path, allow string }{
			{"UNLOCK", "/v1/terraform/lock", "LOCK, POST"},
			{"LOCK", "/v1/terraform/unlock", "POST, UNLOCK"},
			{"LOCK", "/v1/sessions", "GET, HEAD, POST"},
		} {
			if got := h.call(t.Context(), c.method, c.path, "").is(405).header.Get("Allow"); got != c.allow {
				t.Errorf("%s %s allows %q, want %q", c.method, c.path, got, c.allow)
			}
		}
	})
}

func TestTerraformsMethodsAreGuardedLikePost(t *testing.T) {
	withClosed(t, func(t *testing.T, h *harness) {
		ci := h.user("ci", "lock infra")
		h.lockState("a").is(401)
		h.unlockState("a").is(401)
		h.user("reader", "read *").lockState("a").is(403)
		ci.call(t.Context(), "LOCK", "/v1/terraform/lock?ref=infra", `{"ID":"a"}`, "Origin", "http://elsewhere").is(403)
		// Without the right to read, the response does not tell a free name from a locked one.
		h.user("other", "lock test").unlockState("a").problem(api.CodeNotHeld)
	})
}

func TestARepeatedUnlockSucceedsAndLeavesTheNextHolderAlone(t *testing.T) {
	withNode(t, func(_ *testing.T, h *harness) {
		h.lockState("a").is(200)
		h.unlockState("a").is(200)
		for i := range gate.MaxHistory + 2 { // until the history has forgotten a
			next := fmt.Sprint("next-", i)
			h.lockState(next).is(200)
			h.unlockState("a").is(200)
			h.lockState("late").is(423).shows(next)
			h.unlockState(next).is(200)
		}
		h.lockState("last").is(200)
		h.forceUnlock("typo").problem(api.CodeNotHeld)
	})
}

func TestAnUnlockWithAWrongIDFailsWhileTheStateIsLocked(t *testing.T) {
	withNode(t, func(_ *testing.T, h *harness) {
		h.forceUnlock("typo").is(200)
		h.lockState("a").is(200)
		h.forceUnlock("typo").problem(api.CodeNotHeld)
		h.unlockState("typo").problem(api.CodeNotHeld)
		// Terraform, unlike OpenTofu, does not send the ID.
		h.call(h.t.Context(), "UNLOCK", "/v1/terraform/unlock?ref=infra/net", "").is(400).shows("lockctl break")
		h.lockState("b").is(423)
		h.forceUnlock("a").is(200)

		h.acquire(`"ref":"infra","scope":"tree","run_id":"freeze"`).is(200)
		h.forceUnlock("freeze").problem(api.CodeNotHeld)
		h.lockState("b").is(423).shows("freeze")

		h.post("/v1/locks/release", `{"ref":"infra","run_id":"freeze"}`).is(200)
		h.freeze("infra", "f")
		h.forceUnlock("(infra is frozen)").problem(api.CodeNotHeld)
	})
}

func TestForceUnlockOfAnotherUsersLockIsABreak(t *testing.T) {
	withClosed(t, func(_ *testing.T, h *harness) {
		ci, bob, ann := h.user("ci", "lock infra"), h.user("bob", "lock infra"), h.user("ann", "break infra")
		ci.lockState("a").is(200)
		bob.forceUnlock("a").is(403).shows("break infra/net")
		ann.unlockState("a").problem(api.CodeNotHeld)
		bob.lockState("b").is(423)

		ann.forceUnlock("a").is(200).shows(`"refs":["infra/net"]`)
		ann.get("/v1/breaks").shows(`"run_id":"a"`, `"user":"ann"`, `"reason":"force-unlock"`)
		ci.unlockState("a").problem(api.CodeNotHeld) // it has lost its lock
		bob.lockState("b").is(200)
		ann.forceUnlock("a").is(200) // a retry
		ci.lockState("c").is(423).shows(`"ID":"b"`)
	})
}

// unreadableNode applies commands and then loses its leader.
type unreadableNode struct{ *cluster.Node }

func (n unreadableNode) SubmitQueries(ctx context.Context, queries []cluster.Query, done answerFunc) {
	if view, _, _, _ := n.Stale(); len(view.History(gate.Name{Kind: gate.Reference, Text: "infra/net"})) > 0 {
		failAll(queries, done, cluster.ErrNoLeader)
		return
	}
	n.Node.SubmitQueries(ctx, queries, done)
}

func TestARepeatedUnlockThatCannotBeCheckedIsToBeRetried(t *testing.T) {
	wrap := func(n *cluster.Node) httpapi.Node { return unreadableNode{n} }
	withWrappedNode(t, wrap, func(_ *testing.T, h *harness) {
		h.lockState("a").is(200)
		h.unlockState("a").is(200)
		h.unlockState("a").is(http.StatusServiceUnavailable)
	})
}
