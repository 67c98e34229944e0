package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	etcd "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"lockd/client"
)

// maxIdleConns lets each caller keep its connection. The default of net/http is two for each host.
const maxIdleConns = 10_000

// lockdLibrary shares one client among all callers.
type lockdLibrary struct {
	client  *client.Client
	witness *client.Guard
}

func openLockd(ctx context.Context, addrs []string) library {
	c := must(client.New(client.Config{Addrs: addrs, TTL: ttl}))
	return &lockdLibrary{c, must(c.Lock(ctx, "witness"))}
}

func (l *lockdLibrary) caller(context.Context, int, bool) cycle {
	return func(ctx context.Context, name string) error {
		err := must(l.client.Lock(ctx, name)).Release(ctx)
		if errors.Is(err, client.ErrLost) {
			return errLost
		}
		return err
	}
}

func (l *lockdLibrary) witnessLost() bool { return l.witness.Err() != nil }

// etcdLibrary shares one client and one session among all callers.
type etcdLibrary struct{ session *concurrency.Session }

func openEtcd(ctx context.Context, addrs []string) library {
	c := must(etcd.New(etcd.Config{Endpoints: addrs}))
	session := must(concurrency.NewSession(c, concurrency.WithTTL(int(ttl.Seconds()))))
	must(0, concurrency.NewMutex(session, "witness").Lock(ctx))
	return &etcdLibrary{session}
}

func (l *etcdLibrary) caller(_ context.Context, _ int, contended bool) cycle {
	session := l.session
	if contended { // mutexes of one session do not exclude each other
		session = must(concurrency.NewSession(session.Client()))
	}
	return func(ctx context.Context, name string) error {
		mutex := concurrency.NewMutex(session, name)
		if err := mutex.Lock(ctx); err != nil {
			return err
		}
		return mutex.Unlock(ctx)
	}
}

func (l *etcdLibrary) witnessLost() bool { return l.session.Ctx().Err() != nil }

// httpLibrary spreads its callers over the nodes. Each lock has a TTL, and no session to renew.
type httpLibrary struct {
	client *http.Client
	addrs  []string
}

func openHTTP(_ context.Context, addrs []string) library {
	return &httpLibrary{&http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: maxIdleConns}}, addrs}
}

// lockRequest is the body of an acquire or of a release.
type lockRequest struct {
	Ref   string `json:"ref"`
	RunID string `json:"run_id"`
	TTL   string `json:"ttl,omitzero"`
	Token uint64 `json:"token,omitzero"`
}

func (l *httpLibrary) caller(_ context.Context, i int, _ bool) cycle {
	url := l.addrs[i%len(l.addrs)] + "/v1/locks/"
	run := fmt.Sprint("caller-", i)
	return func(_ context.Context, name string) error {
		token, err := l.post(url+"acquire", lockRequest{Ref: name, RunID: run, TTL: "15s"})
		if err != nil {
			return err
		}
		_, err = l.post(url+"release", lockRequest{Ref: name, RunID: run, Token: token})
		return err
	}
}

// post returns the fencing token in the response.
func (l *httpLibrary) post(url string, request lockRequest) (uint64, error) {
	response, err := l.client.Post(url, "application/json", bytes.NewReader(must(json.Marshal(request))))
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	var result struct {
		Code  string
		Locks []struct{ Token uint64 }
	}
	body := must(io.ReadAll(response.Body))
	err = json.Unmarshal(body, &result)
	switch {
	case result.Code == "not_held":
		return 0, errLost
	case response.StatusCode != http.StatusOK:
		return 0, fmt.Errorf("%s: %s", url, body)
	case len(result.Locks) == 0:
		return 0, err
	}
	return result.Locks[0].Token, err
}

// witnessLost is false: net/http renews nothing, so this library holds no such lock.
func (l *httpLibrary) witnessLost() bool { return false }
