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

// version returns the version of the voters as far as the node knows them, or "" if it knows too little. It renews old
// knowledge in the background, but only once a client has wanted it.
func (h *voterHandler) version() string {
	ids := h.voterIDs()
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.lacksAny(ids) {
		return ""
	}
	if h.beginAsking(ids) {
		go h.ask(context.Background())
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

// lacksAny reports whether the node has never asked one of ids. The caller must hold h.mu.
func (h *voterHandler) lacksAny(ids []string) bool {
	return h.urls == nil || slices.ContainsFunc(ids, func(id string) bool {
		_, wasAsked := h.urls[id]
		return !wasAsked
	})
}

// beginAsking reports whether the knowledge is old or lacks one of ids, and nobody is renewing it. The caller must
// hold h.mu, and must then call ask.
func (h *voterHandler) beginAsking(ids []string) bool {
	if h.isAsking || time.Since(h.askedAt) < voterURLsLast && !h.lacksAny(ids) {
		return false
	}
	h.askedAt, h.isAsking = time.Now(), true
	return true
}

// clientURLs returns the URLs of the members by id. It asks the members if that is due. Other calls do not wait for
// that.
func (h *voterHandler) clientURLs(ctx context.Context, ids []string) map[string]string {
	h.mu.Lock()
	former, isDue := h.urls, h.beginAsking(ids)
	h.mu.Unlock()
	if !isDue {
		return former
	}
	return h.ask(context.WithoutCancel(ctx)) // the result is for other clients, too, even if this one leaves
}

func (h *voterHandler) ask(ctx context.Context) map[string]string {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	members := h.node.Status(ctx).Members
	h.mu.Lock()
	defer h.mu.Unlock()
	urls := make(map[string]string)
	for _, m := range members {
		urls[m.ID] = cmp.Or(m.ClientURL, h.urls[m.ID])
	}
	h.urls, h.isAsking = urls, false
	return urls
}
