package scenario

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"lockd/api"
	"lockd/client"
)

// host names the node. The clients dial pipes, so nothing looks it up.
const host = "one.test"

// do runs one step, and waits until all that it has caused is done or blocked.
func (w *world) do(words []string) {
	if len(words) < 2 {
		w.t.Fatalf("%q is no step", words)
	}
	switch first, second, rest := words[0], words[1], words[2:]; {
	case first == "sleep":
		time.Sleep(w.duration(second))
	case first == "show":
		w.show(second)
	case first == "sent":
		_, l := w.client(second)
		w.note("%s", cmp.Or(l.takeSent(), "nothing"))
	case first == "delay" || first == "drop" || first == "refuse":
		_, l := w.client(second)
		l.addFault(rest[0], first, slices.Contains(rest, "response"))
	case first == "deliver":
		if _, l := w.client(second); !l.deliver(rest[0]) {
			w.t.Fatalf("%q: no fault has hit such a message", words)
		}
	case first == "cancel":
		w.cancels[second]()
	case first == "other":
		w.callFromOtherProcess(second, w.parse(rest))
	case second == "Lock":
		w.lock(first, rest[0], w.parse(rest[1:]))
	case w.cancels[first] != nil:
		w.callGuard(first, second)
	default:
		w.callClient(first, second, w.parse(rest))
	}
	settle()
}

// arguments are the words behind the verb of a step.
type arguments struct {
	refs     []client.Ref
	key, run string
	options  []client.Option
	deadline time.Duration
	token    uint64
	// outer is the guard under which a Lock is called, or nil.
	outer *client.Guard
}

func (w *world) parse(words []string) (a arguments) {
	for _, word := range words {
		switch name, value, _ := strings.Cut(word, "="); name {
		case "key":
			a.key = value
		case "run":
			a.run, a.options = value, append(a.options, client.WithRun(value))
		case "in":
			w.mu.Lock()
			a.outer = w.guards[value]
			w.mu.Unlock()
			a.options = append(a.options, client.WithRun(a.outer.Run()))
		case "token":
			_, err := fmt.Sscan(value, &a.token)
			check(w.t, err)
		case "wait":
			a.options = append(a.options, client.Wait(w.duration(value)))
		case "deadline":
			a.deadline = w.duration(value)
		case "own":
			a.options = append(a.options, client.OwnSession())
		case "ttl":
			a.options = append(a.options, client.TTL(w.duration(value)))
		default:
			ref, mode, _ := strings.Cut(word, ":")
			a.refs = append(a.refs, client.Ref{Ref: ref, Mode: api.Mode(mode)})
		}
	}
	return a
}

func (w *world) duration(text string) time.Duration {
	d, err := time.ParseDuration(text)
	check(w.t, err)
	return d
}

// start makes a call in the background. Its result is an event of the step in which it returns.
func (w *world) start(label string, call func() (success string, err error)) {
	var returned atomic.Bool
	go func() {
		defer returned.Store(true)
		if success, err := call(); err != nil {
			w.note("%s fails: %s", label, errorWord(err))
		} else {
			w.note("%s %s", label, success)
		}
	}()
	if settle(); !returned.Load() {
		w.note("%s waits", label)
	}
}

func (w *world) lock(clientName, label string, a arguments) {
	c, _ := w.client(clientName)
	parent := w.t.Context()
	if a.outer != nil {
		parent = context.WithoutCancel(a.outer.Context())
	}
	ctx, cancel := context.WithCancel(parent)
	if a.deadline > 0 {
		cancel()
		ctx, cancel = context.WithTimeout(parent, a.deadline)
	}
	w.cancels[label] = cancel
	w.start(label, func() (_ string, err error) {
		var guard *client.Guard
		if a.key != "" {
			guard, err = c.AcquireKey(ctx, a.key, a.options...)
		} else {
			guard, err = c.LockAll(ctx, a.refs, a.options...)
		}
		if err != nil {
			return "", err
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		w.guards[label], w.live[label] = guard, guard
		text, tokens := "holds", guard.Tokens()
		for _, name := range slices.Sorted(maps.Keys(tokens)) {
			text += fmt.Sprintf(" %s@%d", name, tokens[name])
		}
		return text, nil
	})
}

func (w *world) callGuard(label, method string) {
	w.mu.Lock()
	guard := w.guards[label]
	if method == "Release" {
		delete(w.live, label)
	}
	w.mu.Unlock()
	switch method {
	case "Release":
		w.start(method, func() (string, error) { return "ok", guard.Release(w.t.Context()) })
	case "Downgrade":
		w.start(method, func() (string, error) { return "ok", guard.Downgrade(w.t.Context(), api.Shared, "") })
	default:
		w.t.Fatalf("a guard has no step %q", method)
	}
}

func (w *world) callClient(name, method string, a arguments) {
	c, _ := w.client(name)
	ctx := w.t.Context()
	w.start(method, func() (_ string, err error) {
		switch method {
		case "Close":
			err = c.Close(ctx)
		case "LockAcquire":
			_, err = c.LockAcquire(ctx, api.LockAcquire{Refs: a.refs, RunID: a.run, TTL: api.Duration(time.Hour)})
		case "LockRelease":
			_, err = c.LockRelease(ctx, api.LockRelease{Ref: a.refs[0].Ref, RunID: a.run, Token: a.token, Success: true})
		case "RunRelease":
			_, err = c.RunRelease(ctx, a.run)
		case "SessionOpen":
			_, err = c.SessionOpen(ctx, api.SessionOpen{TTL: api.Duration(time.Hour)})
		case "LockDowngrade":
			_, err = c.LockDowngrade(ctx, api.LockDowngrade{Ref: a.refs[0].Ref, RunID: a.run})
		default:
			err = errors.New("a client has no such step")
		}
		return "ok", err
	})
}

// callFromOtherProcess sends a command straight to the node, so that no client knows of it.
func (w *world) callFromOtherProcess(verb string, a arguments) {
	var body any
	switch verb {
	case "acquire":
		body = api.LockAcquire{Refs: a.refs, Persistent: true, RunID: a.run}
	case "release":
		body = api.LockRelease{Ref: a.refs[0].Ref, RunID: a.run}
	case "break":
		if a.key != "" {
			broken := api.KeyBreak{Key: a.key, Token: w.read("key=" + a.key).Holders[0].Token, Reason: "a scenario"}
			w.request(http.MethodPost, "/v1/keys/break", broken, new(struct{}))
			return
		}
		body = w.breakRequest(a.refs[0].Ref)
	}
	w.request(http.MethodPost, "/v1/locks/"+verb, body, new(struct{}))
}

func (w *world) breakRequest(ref string) api.LockBreak {
	return api.LockBreak{Ref: ref, Token: w.read(ref).Holders[0].Token, Reason: "a scenario"}
}

func (w *world) read(name string) (state api.HoldersAndWaiters) {
	path := "/v1/locks?ref=" + name
	if strings.HasPrefix(name, "key=") {
		path = "/v1/keys?" + name
	}
	w.request(http.MethodGet, path, nil, &state)
	return state
}

func (w *world) show(name string) {
	state := w.read(name)
	var parts []string
	for _, hold := range state.Holders {
		part := fmt.Sprintf("held by %s@%d", hold.RunID, hold.Token)
		if hold.Mode == api.Shared {
			part += " shared"
		}
		parts = append(parts, part)
	}
	for _, waiter := range state.Waiters {
		parts = append(parts, waiter.RunID+" queued")
	}
	w.note("%s", cmp.Or(strings.Join(parts, ", "), "free"))
}

// request fails the story unless the node responds with success.
func (w *world) request(method, path string, body, result any) {
	var raw []byte
	if body != nil {
		var err error
		raw, err = api.Marshal(body)
		check(w.t, err)
	}
	r := httptest.NewRequest(method, "http://"+host+path, bytes.NewReader(raw))
	r.Header.Set("Content-Type", "application/json")
	response := httptest.NewRecorder()
	if w.node.ServeHTTP(response, r); response.Code != http.StatusOK {
		w.t.Fatalf("%s %s: %d %s", method, path, response.Code, response.Body)
	}
	check(w.t, json.Unmarshal(response.Body.Bytes(), result))
}

// errorWord returns the word by which a scenario names err.
func errorWord(err error) string {
	for _, known := range []struct {
		err  error
		word string
	}{
		{client.ErrTaken, "taken"}, {client.ErrOccupied, "occupied"}, {client.ErrUnavailable, "unavailable"},
		{client.ErrClosed, "closed"}, {client.ErrNotHeld, "not held"}, {context.Canceled, "cancelled"},
	} {
		if !errors.Is(err, known.err) {
			continue
		}
		if strings.Contains(err.Error(), "the same run is at work elsewhere") {
			return known.word + ", same run"
		}
		return known.word
	}
	return err.Error()
}
