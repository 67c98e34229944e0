package virtual

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/url"
	"time"

	"lockd/api"
	"lockd/client"
)

// readNames reads keys and references through random nodes.
func (c *worker) readNames() {
	w := c.world
	for w.sleep(time.Duration(c.rng.IntN(2*thinkMS)) * time.Millisecond) {
		if c.rng.IntN(2) == 0 {
			n := keys[c.rng.IntN(len(keys))]
			a := w.send(c.node(), http.MethodGet, "/v1/keys?key="+url.QueryEscape(n.text), nil, requestLimit)
			if a.ok() {
				var s api.KeyState
				a.into(w, &s)
				w.checker.read(n, a.sent, tokensOf(s.Holders))
				w.checker.answered(a.from, a.Index(), "GET "+n.text)
			}
			continue
		}
		n := name{text: refs[c.rng.IntN(len(refs))]}
		a := w.send(c.node(), http.MethodGet, "/v1/locks?ref="+url.QueryEscape(n.text), nil, requestLimit)
		if a.ok() {
			var s api.LockState
			a.into(w, &s)
			w.checker.read(n, a.sent, tokensOf(s.Holders))
			w.checker.answered(a.from, a.Index(), "GET "+n.text)
		}
	}
}

// tokensOf leaves out the holds that have ended, and whose window keeps the name closed.
func tokensOf(holds []api.Hold) []uint64 {
	var tokens []uint64
	for _, h := range holds {
		if h.RunID != "" || h.MinHoldUntil.IsZero() {
			tokens = append(tokens, h.Token)
		}
	}
	return tokens
}

// takeKeys acquires keys without a session, which only a release ends, or with a
// private session.
func (c *worker) takeKeys() {
	w := c.world
	for w.sleep(time.Duration(c.rng.IntN(2*thinkMS)) * time.Millisecond) {
		n := keys[c.rng.IntN(len(keys))]
		r := api.KeyAcquire{Key: n.text, Persistent: true, RunID: w.run(c.name), Limit: uint32(n.limit), Poll: c.poll()}
		if c.rng.IntN(2) == 0 {
			r.TTL, r.Wait = api.Duration(sessionTTLs[c.rng.IntN(len(sessionTTLs))]), api.Duration(time.Second)
			r.Persistent = false
		}
		asked := time.Now()
		a, again, from := c.acquire("/v1/keys/acquire", r.RunID, time.Duration(r.Wait), r)
		if a.isUndecided() {
			// The acquire may have been applied.
			c.releaseRun(r.RunID)
			continue
		}
		if !a.ok() {
			continue
		}
		var g api.KeyAcquired
		a.into(w, &g)
		h := &hold{name: n, run: r.RunID, token: g.Token}
		if g.Session != "" {
			// The TTL began at the grant, which came after the request.
			h.lease = &lease{id: g.Session, ttl: time.Duration(r.TTL), renewed: asked, tried: time.Now()}
		}
		c.granted(from, a, again || r.Wait > 0, h)
		c.useHolds()
		c.releaseKey(h)
	}
}

func (c *worker) releaseKey(h *hold) {
	b := c.world.checker
	b.releasing(h)
	a, again, _ := c.sendUntilDecided(http.MethodPost, "/v1/keys/release", api.KeyRelease{Key: h.name.text, RunID: h.run, Token: h.token}, requestLimit)
	switch {
	case a.ok():
		b.released(h)
	case a.code == api.CodeNotHeld && !again:
		b.lost(b.isCertain(h), []*hold{h})
	case a.isUndecided():
		b.forget(h)
		c.releaseRun(h.run)
	default:
		b.forget(h)
	}
}

// releaseRun releases everything that the run may hold.
func (c *worker) releaseRun(run string) {
	for range 100 {
		if a, _, _ := c.sendUntilDecided(http.MethodDelete, "/v1/runs/"+run, nil, requestLimit); !a.isUndecided() {
			return
		}
	}
	c.world.violated("%s cannot be cleared", run)
}

// useClient uses package client, which repeats requests by itself.
func (w *world) useClient(n int) {
	rng := rand.New(rand.NewPCG(w.seed, uint64(100+n)))
	var addrs []string
	for _, m := range w.members {
		addrs = append(addrs, "http://"+m+":80")
	}
	c, err := client.New(client.Config{
		Addrs: addrs, Name: "sdk", DialContext: w.network.dial, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		w.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	w.work.Go(func() {
		<-w.over
		time.Sleep(patience)
		cancel()
	})
	for w.sleep(time.Duration(rng.IntN(2*thinkMS)) * time.Millisecond) {
		w.useClientOnce(ctx, c, rng)
	}
	if err := c.Close(ctx); err != nil {
		w.violated("client: %v", err)
	}
}

// useClientOnce acquires a reference and releases it.
func (w *world) useClientOnce(ctx context.Context, c *client.Client, rng *rand.Rand) {
	asked := time.Now()
	opened, err := c.SessionOpen(ctx, api.SessionOpen{TTL: api.Duration(time.Minute)})
	if err != nil {
		w.failed("open", err)
		return
	}
	// The answer may be that of a repeated request; an earlier start of the lease is
	// safe.
	l := w.checker.opened(opened.ID, time.Minute, asked)
	defer func() {
		w.checker.closing(l)
		_, err := c.SessionClose(ctx, l.id)
		w.failed("close", err)
		w.checker.gone(l, "its owner")
	}()
	from, run := w.checker.begin(), w.run("sdk")
	n := name{text: refs[rng.IntN(len(refs))]}
	asking, stop := context.WithTimeout(ctx, patience)
	defer stop()
	g, err := c.LockAcquire(asking, api.LockAcquire{
		Ref: n.text, RunID: run, Session: l.id, Wait: api.Duration(2 * time.Second), Once: api.Once{Seq: 1},
	})
	if err != nil {
		w.failed("acquire", err)
		return
	}
	h := &hold{name: n, run: run, token: g.Locks[0].Token, lease: l}
	w.checker.granted(from, 0, h)
	w.sleep(time.Duration(rng.IntN(holdMS)) * time.Millisecond)
	w.checker.releasing(h)
	_, err = c.LockRelease(asking, api.LockRelease{Ref: n.text, RunID: run, Token: h.token, Session: l.id, Once: api.Once{Seq: 2, Acked: 1}})
	if err == nil {
		w.checker.released(h)
		return
	}
	w.failed("release", err)
	if errors.Is(err, client.ErrNotHeld) && w.checker.isCertain(h) {
		w.checker.lost(true, []*hold{h})
	}
	w.checker.forget(h)
}

// failed traces an error of the client. The client's own tests check which errors are
// allowed.
func (w *world) failed(what string, err error) {
	if err != nil {
		w.trace("client: %s: %v", what, fmt.Sprint(err))
	}
}
