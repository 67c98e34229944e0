package httpapi

import (
	"cmp"
	"context"
	"net/http"
	"sync"
	"time"

	"lockd/api"
	"lockd/fsm/membership"
	"lockd/transport/httpapi/internal/operation"
)

// voterHandler tells clients where the voters are. Every client asks every few seconds, so it
// remembers what the other members have reported.
type voterHandler struct {
	node Node
	self string

	mu sync.Mutex
	// urls has an entry for each member id of the last status. A member that did not answer keeps its
	// former URL, or has "". The map is replaced, and never changed.
	urls map[string]string
	// askedAt is when the last status was begun.
	askedAt  time.Time
	isAsking bool
}

func (h *voterHandler) getVoters(r *request) operation.Operation {
	return operation.Operation{Client: r.who, Local: h.voters}
}

func (h *voterHandler) voters(ctx context.Context) operation.Response {
	if leaderOf(h.node) == nil {
		return operation.Refusal(api.NewProblem(api.CodeNoLeader,
			"this node knows no leader, so its list of voters may be old; ask another node"))
	}
	var ids []string
	for _, m := range h.node.ListMembers() {
		if m.State == membership.Voter {
			ids = append(ids, m.ID)
		}
	}
	urls, voters := h.clientURLs(ctx, ids), api.Voters{Self: h.self, ClientURLs: []string{}}
	for _, id := range ids {
		if urls[id] != "" {
			voters.ClientURLs = append(voters.ClientURLs, urls[id])
		}
	}
	return operation.Response{Status: http.StatusOK, Body: voters}
}

// clientURLs returns the URLs of the members by id. It asks the members if its knowledge is old or
// lacks one of ids. Other calls do not wait for that.
func (h *voterHandler) clientURLs(ctx context.Context, ids []string) map[string]string {
	h.mu.Lock()
	former, isDue := h.urls, time.Since(h.askedAt) >= voterURLsLast
	for _, id := range ids {
		_, wasAsked := former[id]
		isDue = isDue || !wasAsked
	}
	if !isDue || h.isAsking {
		h.mu.Unlock()
		return former
	}
	h.askedAt, h.isAsking = time.Now(), true
	h.mu.Unlock()

	// The result is for other clients, too, even if this one leaves.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), statusTimeout)
	defer cancel()
	urls := make(map[string]string)
	for _, m := range h.node.Status(ctx).Members {
		urls[m.ID] = cmp.Or(m.ClientURL, former[m.ID])
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.urls, h.isAsking = urls, false
	return urls
}
