package httpapi

import (
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"hash/fnv"
	"net/http"
	"slices"
	"sync"
	"time"

	"lockd/api"
	"lockd/fsm/membership"
	"lockd/transport/httpapi/internal/operation"
)

// voterHandler tells clients where the voters are. Clients in use ask every few seconds, so it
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
	ids := h.voterIDs()
	voters := listVoters(ids, h.clientURLs(ctx, ids))
	voters.Self = h.self
	return operation.Response{Status: http.StatusOK, Body: voters}
}

// version returns the version that voters would report, or "" if that would ask the members. The next client then
// asks for the voters, which renews the knowledge for all others.
func (h *voterHandler) version() string {
	ids := h.voterIDs()
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.isDue(ids) {
		return ""
	}
	return listVoters(ids, h.urls).Version
}

func (h *voterHandler) voterIDs() (ids []string) {
	for _, m := range h.node.ListMembers() {
		if m.State == membership.Voter {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

func listVoters(ids []string, urls map[string]string) api.Voters {
	voters, digest := api.Voters{ClientURLs: []string{}}, fnv.New64a()
	for _, id := range ids {
		if urls[id] != "" {
			voters.ClientURLs = append(voters.ClientURLs, urls[id])
			fmt.Fprintln(digest, urls[id])
		}
	}
	voters.Version = hex.EncodeToString(digest.Sum(nil))
	return voters
}

// isDue reports whether the knowledge is old, or lacks one of ids. The caller must hold h.mu.
func (h *voterHandler) isDue(ids []string) bool {
	return time.Since(h.askedAt) >= voterURLsLast || slices.ContainsFunc(ids, func(id string) bool {
		_, wasAsked := h.urls[id]
		return !wasAsked
	})
}

// clientURLs returns the URLs of the members by id. It asks the members if that isDue. Other calls do not wait for
// that.
func (h *voterHandler) clientURLs(ctx context.Context, ids []string) map[string]string {
	h.mu.Lock()
	former := h.urls
	if h.isAsking || !h.isDue(ids) {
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
