package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
)

// maxIdleConns lets each caller keep its connection. The default of net/http is two for each host.
const maxIdleConns = 10_000

var httpClient = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: maxIdleConns}}

// httpLibrary spreads its callers over the nodes. Each lock has a TTL of its own, and nothing is renewed. Each service
// gets the fewest requests with which it can do that.
type httpLibrary struct {
	addrs []string
	cycle func(url, caller, name string) error
}

func openHTTP(cycle func(url, caller, name string) error) func(context.Context, []string) library {
	return func(_ context.Context, addrs []string) library { return &httpLibrary{addrs, cycle} }
}

func (l *httpLibrary) caller(_ context.Context, i int, _ bool) cycle {
	url, caller := l.addrs[i%len(l.addrs)], fmt.Sprint("caller-", i)
	return func(_ context.Context, name string) error { return l.cycle(url, caller, name) }
}

// witnessLost is false: net/http renews nothing, so this library holds no such lock.
func (l *httpLibrary) witnessLost() bool { return false }

// send decodes the response into result, even if its status is an error.
func send(method, url string, request, result any) error {
	r := must(http.NewRequest(method, url, bytes.NewReader(must(json.Marshal(request)))))
	r.Header.Set("Content-Type", "application/json")
	response, err := httpClient.Do(r)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body := must(io.ReadAll(response.Body))
	err = json.Unmarshal(body, result)
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", url, body)
	}
	return err
}

func lockdCycle(url, caller, name string) error {
	type request struct {
		Ref   string `json:"ref"`
		RunID string `json:"run_id"`
		TTL   string `json:"ttl,omitzero"`
		Token uint64 `json:"token,omitzero"`
	}
	var granted struct{ Locks []struct{ Token uint64 } }
	err := send(http.MethodPost, url+"/v1/locks/acquire", request{Ref: name, RunID: caller, TTL: "15s"}, &granted)
	if err != nil {
		return err
	}
	var released struct{ Code string }
	release := request{Ref: name, RunID: caller, Token: granted.Locks[0].Token}
	if err = send(http.MethodPost, url+"/v1/locks/release", release, &released); released.Code == "not_held" {
		return errLost
	}
	return err
}

// gatewayCycle uses etcd's gateway. Revoking the lease releases the lock.
func gatewayCycle(url, _, name string) error {
	var lease struct{ ID string }
	if err := send(http.MethodPost, url+"/v3/lease/grant", struct{ TTL int }{15}, &lease); err != nil {
		return err
	}
	lock := struct {
		Name  []byte `json:"name"`
		Lease string `json:"lease"`
	}{[]byte(name), lease.ID}
	if err := send(http.MethodPost, url+"/v3/lock/lock", lock, new(struct{ Key []byte })); err != nil {
		return err
	}
	return send(http.MethodPost, url+"/v3/lease/revoke", lease, new(struct{}))
}

// consulCycle releases the lock by destroying its session.
func consulCycle(url, caller, name string) error {
	var session struct{ ID string }
	settings := struct{ TTL, LockDelay, Behavior string }{"15s", "0s", "delete"}
	if err := send(http.MethodPut, url+"/v1/session/create", settings, &session); err != nil {
		return err
	}
	var isGranted bool
	if err := send(http.MethodPut, url+"/v1/kv/"+name+"?acquire="+session.ID, caller, &isGranted); err != nil {
		return err
	}
	if !isGranted {
		return errors.New("a free lock was refused: " + name)
	}
	return send(http.MethodPut, url+"/v1/session/destroy/"+session.ID, nil, new(bool))
}
