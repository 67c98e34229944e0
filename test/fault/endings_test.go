package fault

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"lockd/api"
	"lockd/gate"
	"lockd/test/history"
	"lockd/test/real"
)

const (
	probeTTL   = time.Second
	probeDelay = time.Second
	// A large session has largeAcquires times 64 holds.
	largeAcquires = 24
	largeTTL      = 2 * time.Second
)

// An ending is one way in which a hold on a key ends. The function end acquires the key
// and starts the ending, at some time between from and to.
type ending struct {
	name string
	end  func(p *prober, key string) (from, to time.Time, err error)
	// after is the time from then on until the next waiter gets the key.
	after time.Duration
}

func endings() []ending {
	return []ending{
		{"a session expires", func(p *prober, key string) (time.Time, time.Time, error) { return p.silent(key, 0) }, probeTTL},
		{"a session with a lock delay expires", func(p *prober, key string) (time.Time, time.Time, error) {
			return p.silent(key, probeDelay)
		}, probeTTL + probeDelay},
		{"a broken hold with a lock delay is let go", (*prober).broken, probeDelay},
		{"a session with a lock delay is closed", (*prober).closed, 0},
		{"an acquire has a ttl", (*prober).private, probeTTL},
		{"an acquire with a ttl has waited for longer", (*prober).waited, probeTTL},
		{"a hold with min_hold is released", (*prober).windowed, probeDelay},
		{"a hold is broken while its large session is being ended", (*prober).brokenLate, probeDelay},
		{"a request has waited through two rotations of its API token", (*prober).rotated, 0},
	}
}

// checkEndings ends holds in all ways at once, and checks when the next waiter gets each
// key: not before the promised time, and at most a second after it. A new leader starts
// all timers again, so after an election checkEndings repeats the measurement.
func (r *trial) checkEndings() {
	r.Helper()
	for try := 1; ; try++ {
		term := r.term()
		wrong := r.measure(try)
		if wrong == nil {
			return
		}
		if r.term() == term || try == endingTries {
			r.Error(wrong)
			return
		}
		r.Logf("there was an election: %v", wrong)
	}
}

func (r *trial) term() uint64 {
	var leader api.Leader
	if err := r.get("/v1/leader", &leader); err != nil {
		r.Fatal(err)
	}
	return leader.Term
}

func (r *trial) measure(try int) error {
	all := endings()
	wrong := make([]error, len(all))
	var done sync.WaitGroup
	for i, e := range all {
		done.Go(func() {
			p := &prober{caller: newCaller(), nodes: r.urls()}
			defer p.caller.http.CloseIdleConnections()
			if err := p.measure(e, fmt.Sprintf("probe-%d-%d", try, i)); err != nil {
				wrong[i] = fmt.Errorf("%s: %w", e.name, err)
			}
		})
	}
	done.Wait()
	return errors.Join(wrong...)
}

// A prober sends requests to healthy nodes.
type prober struct {
	caller *caller
	nodes  []string
}

func (p *prober) measure(e ending, key string) error {
	session, err := p.open(drainTime, 0)
	if err != nil {
		return err
	}
	from, to, err := e.end(p, key)
	if err != nil {
		return err
	}
	next := api.KeyAcquire{Key: key, RunID: key + "-next", Session: session, Wait: api.Duration(drainTime)}
	if err := p.ask(1, "/v1/keys/acquire", next, nil); err != nil {
		return err
	}
	if early := time.Since(from); early < e.after {
		return fmt.Errorf("the next got the key after %v, earlier than after %v", early, e.after)
	}
	if late := time.Since(to); late > e.after+graceTime {
		return fmt.Errorf("the next got the key only after %v, later than %v and a second", late, e.after)
	}
	return nil
}

func (p *prober) ask(node int, path string, body, into any) error {
	a := p.caller.send(context.Background(), 2*drainTime, http.MethodPost, p.nodes[node], path, body)
	if a.outcome() != history.OK {
		return fmt.Errorf("POST %s: %d %v %s", path, a.Status, a.Err, a.Body)
	}
	if into == nil {
		return nil
	}
	return json.Unmarshal(a.Body, into)
}

func (p *prober) open(ttl, delay time.Duration) (string, error) {
	var opened api.SessionOpened
	err := p.ask(0, "/v1/sessions", api.SessionOpen{TTL: api.Duration(ttl), LockDelay: api.Duration(delay)}, &opened)
	return opened.ID, err
}

// silent holds the key with a session that is never kept alive.
func (p *prober) silent(key string, delay time.Duration) (from, to time.Time, err error) {
	from = time.Now()
	session, err := p.open(probeTTL, delay)
	to = time.Now()
	if err == nil {
		err = p.ask(0, "/v1/keys/acquire", api.KeyAcquire{Key: key, RunID: key, Session: session}, nil)
	}
	return from, to, err
}

// holdWithDelay holds the key with a long session that has a lock delay.
func (p *prober) holdWithDelay(key string) (session string, held api.KeyAcquired, err error) {
	if session, err = p.open(drainTime, probeDelay); err == nil {
		err = p.ask(0, "/v1/keys/acquire", api.KeyAcquire{Key: key, RunID: key, Session: session}, &held)
	}
	return session, held, err
}

func (p *prober) broken(key string) (from, to time.Time, err error) {
	_, held, err := p.holdWithDelay(key)
	if err != nil {
		return from, to, err
	}
	err = p.ask(2, "/v1/keys/break", api.KeyBreak{Key: key, Token: held.Token, Reason: "to see when it opens"}, nil)
	if err != nil {
		return from, to, err
	}
	real.Pause(context.Background(), probeDelay) // the job stops, and its lock delay must not begin meanwhile
	from = time.Now()
	letGo := api.KeyRelease{Key: key, RunID: key, Token: held.Token}
	a := p.caller.send(context.Background(), drainTime, http.MethodPost, p.nodes[0], "/v1/keys/release", letGo)
	if a.outcome() != history.NotHeld {
		err = fmt.Errorf("the release of the broken hold: %d %w %s", a.Status, a.Err, a.Body)
	}
	return from, time.Now(), err
}

func (p *prober) closed(key string) (from, to time.Time, err error) {
	session, _, err := p.holdWithDelay(key)
	if err != nil {
		return from, to, err
	}
	from = time.Now()
	a := p.caller.send(context.Background(), drainTime, http.MethodDelete, p.nodes[2], "/v1/sessions/"+session, nil)
	if a.outcome() != history.OK {
		err = fmt.Errorf("DELETE %s: %d %w %s", session, a.Status, a.Err, a.Body)
	}
	return from, time.Now(), err
}

func (p *prober) private(key string) (from, to time.Time, err error) {
	from = time.Now()
	err = p.ask(0, "/v1/keys/acquire", api.KeyAcquire{Key: key, RunID: key, TTL: api.Duration(probeTTL)}, nil)
	return from, time.Now(), err
}

// waited lets an acquire with a TTL wait for longer than that TTL.
func (p *prober) waited(key string) (from, to time.Time, err error) {
	first := api.KeyAcquire{Key: key, Persistent: true, RunID: key + "-first"}
	if err := p.ask(0, "/v1/keys/acquire", first, nil); err != nil {
		return from, to, err
	}
	given := make(chan error, 1)
	go func() {
		real.Pause(context.Background(), probeTTL*5/2)
		from = time.Now()
		given <- p.ask(2, "/v1/keys/release", api.KeyRelease{Key: key, RunID: first.RunID}, nil)
	}()
	wanted := api.KeyAcquire{Key: key, RunID: key, TTL: api.Duration(probeTTL), Wait: api.Duration(drainTime)}
	err = p.ask(0, "/v1/keys/acquire", wanted, nil)
	to = time.Now()
	if released := <-given; err == nil {
		err = released
	}
	return from, to, err
}

func (p *prober) windowed(key string) (from, to time.Time, err error) {
	from = time.Now()
	err = p.ask(0, "/v1/keys/acquire", api.KeyAcquire{Key: key, Persistent: true, RunID: key, MinHold: api.Duration(probeDelay)}, nil)
	if to = time.Now(); err == nil {
		err = p.ask(2, "/v1/keys/release", api.KeyRelease{Key: key, RunID: key}, nil)
	}
	return from, to, err
}

// brokenLate breaks the newest hold of a large session as soon as that has expired. If the break comes
// too late, the lock delay of the expiry remains.
func (p *prober) brokenLate(key string) (from, to time.Time, err error) {
	session, err := p.open(largeTTL, probeDelay)
	if err != nil {
		return from, to, err
	}
	// Each acquire is followed by a keepalive, so that a slow machine may take longer than largeTTL for all.
	acquire := func(path string, body, into any) {
		if err == nil {
			err = p.ask(0, path, body, into)
		}
		if from = time.Now().Add(largeTTL); err == nil {
			err = p.ask(0, "/v1/sessions/"+session+"/keepalive", struct{}{}, nil)
		}
	}
	for i := range largeAcquires {
		ballast := api.LockAcquire{RunID: key, Session: session}
		for j := range gate.MaxWants {
			ballast.Refs = append(ballast.Refs, api.LockWant{Ref: fmt.Sprintf("%s/%d/%d", key, i, j), Mode: api.Shared})
		}
		acquire("/v1/locks/acquire", ballast, nil)
	}
	var held api.KeyAcquired
	if acquire("/v1/keys/acquire", api.KeyAcquire{Key: key, RunID: key, Session: session}, &held); err != nil {
		return from, to, err
	}
	ctx := context.Background()
	for real.Pause(ctx, time.Until(from)); time.Since(from) < drainTime; real.Pause(ctx, time.Millisecond) {
		if a := p.caller.send(ctx, drainTime, http.MethodGet, p.nodes[0], "/v1/sessions/"+session, nil); a.outcome() == history.Gone {
			break
		}
	}
	late := api.KeyBreak{Key: key, Token: held.Token, Reason: "to see when it opens"}
	a := p.caller.send(ctx, drainTime, http.MethodPost, p.nodes[0], "/v1/keys/break", late)
	if a.outcome() != history.OK && a.outcome() != history.NotHeld {
		err = fmt.Errorf("break: %d %v %s", a.Status, a.Err, a.Body)
	}
	return from, time.Now(), err
}

// rotated lets a new user wait for the key, and repeat the request through another node with each new
// API token. The request must be granted. Its hold is then released.
func (p *prober) rotated(key string) (from, to time.Time, err error) {
	var credentials api.Credentials
	var opened api.SessionOpened
	ask := func(node int, path string, body, into any) {
		if err == nil {
			err = p.ask(node, path, body, into)
		}
	}
	askAsUser := func(node int, path string, body, into any) {
		user := &prober{caller: p.caller.withToken(credentials.Token), nodes: p.nodes}
		if err == nil {
			err = user.ask(node, path, body, into)
		}
	}
	ask(0, "/v1/keys/acquire", api.KeyAcquire{Key: key, Persistent: true, RunID: key}, nil)
	ask(0, "/v1/users", api.UserAdd{Name: key, Allow: []string{"lock *"}}, &credentials)
	askAsUser(0, "/v1/sessions", api.SessionOpen{TTL: api.Duration(drainTime)}, &opened)
	wanted := api.KeyAcquire{
		Key: key, RunID: key, Session: opened.ID, Wait: api.Duration(drainTime), Poll: new(api.Duration), Once: api.Once{Seq: 1},
	}
	for node := range p.nodes {
		askAsUser(node, "/v1/keys/acquire", wanted, nil)
		ask(node, "/v1/users/"+key+"/rotate", api.UserRotate{}, &credentials)
	}
	ask(0, "/v1/keys/release", api.KeyRelease{Key: key, RunID: key}, nil)
	var held api.KeyAcquired
	askAsUser(0, "/v1/keys/acquire", wanted, &held)
	from = time.Now()
	askAsUser(0, "/v1/keys/release", api.KeyRelease{Key: key, RunID: key, Token: held.Token}, nil)
	return from, time.Now(), err
}
