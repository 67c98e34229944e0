package e2e

import (
	"context"
	"encoding/json"
	"net/http"
	"testing"
	"time"

	"lockd/api"
	"lockd/test/httpcall"
	"lockd/test/real"
)

// callTimeout is enough for each call that does not wait for a lock.
const callTimeout = 20 * time.Second

// caller sends each call to the next node of a cluster, so that no test depends on talking to
// the same node twice.
type caller struct {
	tb    testing.TB
	c     *real.Cluster
	nodes []*real.Node
	turn  int
	// clientID is sent with each call, unless it is empty.
	clientID string
}

func newCaller(tb testing.TB, c *real.Cluster) *caller { return &caller{tb: tb, c: c, nodes: c.Nodes} }

// only returns a caller that calls only node n.
func (k *caller) only(n *real.Node) *caller {
	return &caller{tb: k.tb, c: k.c, nodes: []*real.Node{n}}
}

// reply is an answer that agrees with openapi.yaml.
type reply struct {
	httpcall.Response
	tb testing.TB
}

// attempt makes one call. It returns an error if the connection fails.
func (k *caller) attempt(method, path string, body any) (*reply, error) {
	k.tb.Helper()
	node := k.nodes[k.turn%len(k.nodes)]
	k.turn++
	check := func(request *http.Request, sent []byte, answer *http.Response) {
		if err := checker.Check(request, sent, answer); err != nil {
			k.tb.Errorf("%s: %v", node.Name, err)
		}
		for _, name := range []string{api.HeaderNode, api.HeaderIndex, api.HeaderRequestID} {
			if answer.Header.Get(name) == "" {
				k.tb.Errorf("%s %s %s: no %s", node.Name, method, path, name)
			}
		}
	}
	client := httpcall.Client{HTTP: k.c.HTTP, Timeout: callTimeout, Inspect: check, ClientID: k.clientID}
	r := client.Do(context.Background(), method, node.URL+path, body)
	return &reply{r, k.tb}, r.Err
}

// call makes one call and expects an answer with the given status.
func (k *caller) call(status int, method, path string, body any) *reply {
	k.tb.Helper()
	r, err := k.attempt(method, path, body)
	if err != nil {
		k.tb.Fatal(err)
	}
	if r.Status != status {
		k.tb.Fatalf("%s %s: %d, want %d: %s", method, path, r.Status, status, r.Body)
	}
	return r
}

func (k *caller) post(status int, path string, body any) *reply {
	k.tb.Helper()
	return k.call(status, http.MethodPost, path, body)
}

func (k *caller) get(path string) *reply {
	k.tb.Helper()
	return k.call(http.StatusOK, http.MethodGet, path, nil)
}

// read decodes the body of an answer.
func read[T any](r *reply) T {
	r.tb.Helper()
	var value T
	if err := json.Unmarshal(r.Body, &value); err != nil {
		r.tb.Fatalf("%v: %s", err, r.Body)
	}
	return value
}

func (k *caller) acquireKey(key, run string) api.KeyAcquired {
	k.tb.Helper()
	return read[api.KeyAcquired](k.post(http.StatusOK, "/v1/keys/acquire", api.KeyAcquire{Key: key, Persistent: true, RunID: run}))
}

func (k *caller) acquireLock(ask api.LockAcquire) api.LockAcquired {
	k.tb.Helper()
	return read[api.LockAcquired](k.post(http.StatusOK, "/v1/locks/acquire", ask))
}

func (k *caller) releaseLock(ref, run string) {
	k.tb.Helper()
	k.post(http.StatusOK, "/v1/locks/release", api.LockRelease{Ref: ref, RunID: run})
}

func (k *caller) key(key string) api.KeyState {
	k.tb.Helper()
	return read[api.KeyState](k.get("/v1/keys/" + key))
}

func (k *caller) lock(ref string) api.LockState {
	k.tb.Helper()
	return read[api.LockState](k.get("/v1/locks/" + ref))
}

// refused makes a call and expects a refusal with the given code.
func (k *caller) refused(code api.Code, path string, body any) api.Problem {
	k.tb.Helper()
	p := read[api.Problem](k.post(code.Status(), path, body))
	if p.Code != code {
		k.tb.Fatalf("%s: %s, want %s: %s", path, p.Code, code, p.Detail)
	}
	return p
}

func (k *caller) openSession(ttl time.Duration) string {
	k.tb.Helper()
	return read[api.SessionOpened](k.post(http.StatusCreated, "/v1/sessions", api.SessionOpen{TTL: api.Duration(ttl)})).ID
}

func runs(holders []api.Hold) []string {
	var all []string
	for _, h := range holders {
		all = append(all, h.RunID)
	}
	return all
}
