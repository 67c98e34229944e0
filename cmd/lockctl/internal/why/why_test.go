package why

import (
	"cmp"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"testing"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

func TestRunsThatWaitForEachOtherAreACircle(t *testing.T) {
	waits := func(run string, behind ...string) *api.RunState {
		return &api.RunState{RunID: run, Request: &api.RunRequest{Blockers: api.Blockers{BlockedBy: behind}}}
	}
	runs := []*api.RunState{{RunID: "x"}, waits("a", "x", "b"), waits("b", "c"), waits("c", "a")}
	if got := findCircle(runs); !slices.Equal(got, []string{"a", "b", "c", "a"}) {
		t.Errorf("%q", got)
	}
	if got := findCircle(append(runs[:3:3], waits("c", "x"))); got != nil {
		t.Errorf("%q where there is none", got)
	}
}

func TestAnExplanationFollowsTheHolderToWhatItWaitsFor(t *testing.T) {
	waits := &api.RunRequest{Refs: []api.LockWant{{Ref: "jobs"}}, Blockers: api.Blockers{BlockedBy: []string{"b"}}}
	held := api.HoldersAndWaiters{HolderCount: 1, Holders: []api.Hold{{RunID: "a", Token: 7}}}
	answers := map[string]any{
		"db": api.LockState{Ref: "db", HoldersAndWaiters: held},
		"a":  api.RunState{RunID: "a", Request: waits},
		"b":  api.RunState{RunID: "b", Holds: []api.NamedHold{{Ref: "jobs"}}},
	}
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(api.HeaderNode, "n1")
		name := cmp.Or(r.URL.Query().Get("ref"), r.URL.Query().Get("run_id"), path.Base(r.URL.Path))
		_ = json.NewEncoder(w).Encode(answers[name]) // Explain reports a failure
	}))
	defer node.Close()
	cluster, err := client.New(client.Config{Addrs: []string{node.URL}, PlainHTTP: true})
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close(t.Context())
	e, err := Explain(t.Context(), cluster, locks.Reference, "db")
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"db is held by a", "itself for jobs, behind b", "run b holds jobs", "db --token 7"} {
		if text := e.Text(render.Screen{}); !strings.Contains(text, want) {
			t.Errorf("%q is missing:\n%s", want, text)
		}
	}
}
