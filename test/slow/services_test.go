package slow

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"lockd/api"
	"lockd/test/httpcall"
	"lockd/test/real"
)

// A service is lockd or etcd. Each call is one attempt.
type service interface {
	name() string
	// prepare sets the command lines of the nodes.
	prepare(r *trial)
	ready(n *real.Node) bool
	leads(n *real.Node) bool
	// term returns 0 if the node does not answer.
	term(n *real.Node) uint64
	// acquire takes a key that was never used before, for a run of the same name.
	acquire(c caller, key string) (token uint64, err error)
	release(c caller, key string, token uint64) error
	openSession(c caller) (id string, err error)
	keepAlive(c caller, id string) error
}

var (
	errUntrue      = errors.New("the answer is not true")
	errSessionLost = errors.New("the session is lost")
)

// A refusal is a response with a status of 300 or more.
type refusal struct {
	status  int
	code    api.Code
	applied api.Applied
}

func (r refusal) Error() string { return fmt.Sprintf("%d %s", r.status, r.code) }

// refusalIn returns the refusal that err is, or the zero value.
func refusalIn(err error) refusal {
	r, _ := errors.AsType[refusal](err)
	return r
}

// A caller sends requests to one node.
type caller struct {
	http    *http.Client
	node    *real.Node
	timeout time.Duration
}

func (c caller) post(path string, body, response any) error {
	client := httpcall.Client{HTTP: c.http, Timeout: c.timeout}
	got := client.Do(context.Background(), http.MethodPost, c.node.URL+path, body)
	if got.Err != nil {
		return cmp.Or(errors.Unwrap(got.Err), got.Err) // without the URL, so that failures of one kind are equal
	}
	if got.Status >= 300 {
		var problem api.Problem
		_ = json.Unmarshal(got.Body, &problem) // the errors of etcd have another form
		return refusal{got.Status, problem.Code, problem.Applied}
	}
	return json.Unmarshal(got.Body, response)
}

type lockd struct{}

func (lockd) name() string            { return "lockd" }
func (lockd) prepare(*trial)          {}
func (lockd) leads(n *real.Node) bool { return n.Leads() }

func (lockd) ready(n *real.Node) bool { return n.Ready() && n.Voters() == 3 }

var termMetric = regexp.MustCompile(`\nlockd_term (\d+)\n`)

// term does not use /v1/status, which waits for the other members.
func (lockd) term(n *real.Node) (term uint64) {
	_, metrics := n.Get("/metrics")
	if match := termMetric.FindSubmatch(metrics); match != nil {
		term, _ = strconv.ParseUint(string(match[1]), 10, 64)
	}
	return term
}

func (lockd) acquire(c caller, key string) (uint64, error) {
	var got api.KeyAcquired
	err := c.post("/v1/keys/acquire", api.KeyAcquire{Key: key, Persistent: true, RunID: key}, &got)
	if refusalIn(err).status == http.StatusConflict {
		return 0, fmt.Errorf("%w: %w for a new key", errUntrue, err)
	}
	if err == nil && (got.Result != api.Acquired || got.Reentrant || got.Token == 0) {
		return 0, fmt.Errorf("%w: %+v for a new key", errUntrue, got)
	}
	return got.Token, err
}

func (lockd) release(c caller, key string, token uint64) error {
	var got api.KeyReleased
	err := c.post("/v1/keys/release", api.KeyRelease{Key: key, RunID: key}, &got)
	if refusalIn(err).status == http.StatusConflict {
		return fmt.Errorf("%w: %w for a key that was granted", errUntrue, err)
	}
	if err == nil && (got.Result != api.Released || got.Token != token) {
		return fmt.Errorf("%w: %+v for a key that was granted with token %d", errUntrue, got, token)
	}
	return err
}

func (lockd) openSession(c caller) (string, error) {
	var got api.SessionOpened
	err := c.post("/v1/sessions", api.SessionOpen{TTL: api.Duration(sessionTTL)}, &got)
	return got.ID, err
}

func (lockd) keepAlive(c caller, id string) error {
	err := c.post("/v1/sessions/"+id+"/keepalive", struct{}{}, new(api.SessionKept))
	if refusalIn(err).code == api.CodeSessionNotFound {
		return errSessionLost
	}
	return err
}

// etcd is called through its JSON gateway. A lock is a key that a transaction creates.
type etcd struct{}

type object = map[string]any

func (etcd) name() string { return "etcd" }

func (etcd) prepare(r *trial) {
	program, err := exec.LookPath(filepath.Join(real.Root(), "bin", "peers", "etcd"))
	if err != nil {
		program, err = exec.LookPath("etcd")
	}
	if err != nil {
		r.skip("not installed: `make slow` builds it")
	}
	var members []string
	for _, n := range r.cluster.Nodes {
		members = append(members, n.Name+"=http://"+n.PeerAddr)
	}
	for _, n := range r.cluster.Nodes {
		listen := cmp.Or(n.PeerListen, n.PeerAddr)
		n.Program = []string{
			program, "--name=" + n.Name, "--data-dir=" + n.Dir, "--initial-cluster=" + strings.Join(members, ","),
			"--listen-client-urls=" + n.URL, "--advertise-client-urls=" + n.URL,
			"--listen-peer-urls=http://" + listen, "--initial-advertise-peer-urls=http://" + n.PeerAddr,
		}
	}
}

func (etcd) ready(n *real.Node) bool { return n.Ready() }

type etcdStatus struct {
	Header struct {
		Member string `json:"member_id"`
	}
	Leader string
	Term   uint64 `json:"raftTerm,string"`
}

func (etcd) status(n *real.Node) (status etcdStatus) {
	c := caller{http.DefaultClient, n, statusTimeout}
	_ = c.post("/v3/maintenance/status", object{}, &status) // the zero value stands for no answer
	return status
}

func (e etcd) leads(n *real.Node) bool {
	status := e.status(n)
	return status.Leader != "" && status.Leader == status.Header.Member
}

func (e etcd) term(n *real.Node) uint64 { return e.status(n).Term }

func (etcd) acquire(c caller, key string) (uint64, error) {
	var got struct{ Succeeded bool }
	err := c.post("/v3/kv/txn", object{
		"compare": []object{{"key": []byte(key), "target": "CREATE", "create_revision": 0}},
		"success": []object{{"request_put": object{"key": []byte(key), "value": []byte(key)}}},
	}, &got)
	if err == nil && !got.Succeeded {
		err = errUntrue
	}
	return 0, err
}

func (etcd) release(c caller, key string, _ uint64) error {
	var got struct{ Deleted string }
	err := c.post("/v3/kv/deleterange", object{"key": []byte(key)}, &got)
	if err == nil && got.Deleted != "1" {
		err = errUntrue
	}
	return err
}

func (etcd) openSession(c caller) (string, error) {
	var got struct{ ID string }
	err := c.post("/v3/lease/grant", object{"TTL": sessionTTL.Seconds()}, &got)
	return got.ID, err
}

func (etcd) keepAlive(c caller, id string) error {
	var got struct{ Result *struct{ TTL string } }
	switch err := c.post("/v3/lease/keepalive", object{"ID": id}, &got); {
	case err != nil:
		return err
	case got.Result == nil:
		return errors.New("an error in the stream")
	case got.Result.TTL == "":
		return errSessionLost
	}
	return nil
}
