package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"lockd/api"
	"lockd/test/real"
)

func TestARestartedNodeServesNoLockDataUntilItHasCaughtUp(t *testing.T) {
	t.Parallel()
	c := real.Start(t, binaries, 3, "--snapshot-interval=1h")
	k, n := newCaller(t, c), c.Nodes[0]
	addUser := func(name string) string {
		return read[api.Credentials](k.post(200, "/v1/users", api.UserAdd{Name: name, Allow: []string{"read *"}})).Token
	}
	monitor, removed := addUser("monitor"), addUser("removed")
	for i := range 40 {
		k.acquireKey(fmt.Sprint("k", i), "r")
	}
	k.only(n).call(200, http.MethodDelete, "/v1/users/removed", nil)
	c.AwaitEqualTables(time.Minute, c.Nodes...)
	for _, n := range c.Nodes {
		n.Kill()
	}
	n.Start()
	get := func(token, path string) (int, string) {
		as := *k.only(n)
		as.nodes = []*real.Node{{Name: n.Name, URL: strings.Replace(n.URL, "://", "://x:"+token+"@", 1)}}
		r, err := as.attempt(http.MethodGet, path, nil)
		if err != nil {
			t.Error(err)
			return 0, ""
		}
		return r.Status, string(r.Body)
	}
	var asking sync.WaitGroup // each refusal first waits for a leader
	want := func(token, path string, status int, words string) {
		asking.Go(func() {
			if got, text := get(token, path); got != status || !strings.Contains(text, words) {
				t.Errorf("%s: %d %s, want %d and %q", path, got, text, status, words)
			}
		})
	}
	for _, path := range []string{"/v1/overview", "/v1/activity", "/v1/events", "/v1/keys?consistency=stale"} {
		want(monitor, path, 503, "has not caught up since it started")
	}
	want(monitor, "/v1/status", 200, `"catching_up":true`)
	want(monitor, "/metrics", 200, "lockd_caught_up 0")
	want(removed, "/v1/status", 503, "no_leader") // a node refuses a token only after it has asked the leader
	asking.Wait()
	if _, text := get(monitor, "/metrics"); strings.Contains(text, "lockd_table_holds") {
		t.Error("the metrics count the holds of an old table")
	}

	c.Nodes[1].Launch()
	c.Await(time.Minute, "an overview", func() bool {
		status, text := get(monitor, "/v1/overview")
		if status == 200 && !strings.Contains(text, `"total":40`) {
			t.Fatalf("the first overview lacks holds: %s", text)
		}
		return status == 200
	})
	want(removed, "/v1/overview", 401, "")
	want(monitor, "/metrics", 200, "lockd_table_holds 40")
	asking.Wait()
}

func TestASignOutWithoutAQuorumReachesTheOtherNodesLater(t *testing.T) {
	t.Parallel()
	c := real.Start(t, binaries, 3)
	k, n := newCaller(t, c), c.Nodes[0]
	token := read[api.Credentials](k.post(200, "/v1/users", api.UserAdd{Name: "ann", Allow: []string{"read *"}})).Token
	signedIn := k.only(n).post(200, "/v1/login", api.Login{Token: token})
	cookie, _, _ := strings.Cut(signedIn.Header.Get("Set-Cookie"), ";")
	asPage := func(method, url string) int {
		request, _ := http.NewRequestWithContext(t.Context(), method, url, nil) // both are valid
		request.Header.Set("Cookie", cookie)
		request.Header.Set(api.HeaderPageKey, read[api.SignedIn](signedIn).PageKey)
		response, err := c.HTTP.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		return response.StatusCode
	}
	if status := asPage(http.MethodGet, c.Nodes[1].URL+"/v1/locks"); status != 200 {
		t.Fatalf("before the sign-out: %d", status)
	}
	c.Nodes[1].Kill()
	c.Nodes[2].Kill()
	if status := asPage(http.MethodDelete, n.URL+"/v1/login"); status != 503 {
		t.Fatalf("the sign-out without a quorum: %d", status)
	}
	c.Nodes[1].Start()
	c.Await(30*time.Second, "another node refuses the cookie", func() bool {
		return asPage(http.MethodGet, c.Nodes[1].URL+"/v1/locks") == 401
	})
}
