package advice

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"lockd/api"
	"lockd/client"
)

func TestAFreezeIsExplainedAlikeWithAndWithoutAFalseHold(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		t.Errorf("lockctl has asked for %s, although the refusal says what is in the way", r.URL)
	}))
	defer node.Close()
	cluster, err := client.New(client.Config{Addrs: []string{node.URL}, PlainHTTP: true})
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close(t.Context())
	explain := func(holders ...api.Hold) string {
		p := api.NewProblem(api.CodeOccupied, "")
		freezes := []api.Freeze{{Ref: "prod", ID: "a", Reason: "disks"}}
		p.Conflicts = []api.Conflict{{Ref: "prod/db", Holders: holders, Freezes: freezes}}
		return Occupied(t.Context(), cluster, &client.Error{Problem: *p}).Error()
	}

	text := explain()
	for _, want := range []string{"occupied: prod is frozen: disks", "--through prod", "lockctl unfreeze prod --id a"} {
		if !strings.Contains(text, want) {
			t.Errorf("%q lacks %q", text, want)
		}
	}
}
