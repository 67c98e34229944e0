package fault

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"time"

	"lockd/api"
	"lockd/client"
	"lockd/test/history"
	"lockd/test/real"
)

// An sdkClient uses the Go SDK, over a stream or over plain HTTP.
type sdkClient struct {
	name       string
	client     *client.Client
	recorder   *history.Recorder
	httpClient *httpClient // picks names
	runs       int
}

func newSDKClient(name string, nodes []string, home int, plain bool, recorder *history.Recorder) (*sdkClient, error) {
	turned := append(append([]string(nil), nodes[home%len(nodes):]...), nodes[:home%len(nodes)]...)
	c, err := client.New(client.Config{
		Credentials: real.Credentials(),
		Addrs:       turned, Name: name, TTL: sessionTTL, PlainHTTP: plain, Logger: slog.New(slog.NewTextHandler(io.Discard, nil)),
	})
	if err != nil {
		return nil, err
	}
	return &sdkClient{name: name, client: c, recorder: recorder, httpClient: newHTTPClient(name, nodes, home, recorder)}, nil
}

// run issues operations until ctx is done.
func (g *sdkClient) run(ctx context.Context) {
	defer func() {
		within, cancel := context.WithTimeout(context.Background(), patience)
		defer cancel()
		_ = g.client.Close(within) // holds that it could not release expire
	}()
	for ctx.Err() == nil {
		switch chance := rand.IntN(100); {
		case chance < 80:
			g.cycle(ctx)
		case chance < 92:
			g.acquireWithTTL(ctx)
		default:
			g.breakAnyHold()
		}
		real.Pause(ctx, time.Duration(rand.Int64N(int64(maxThink))))
	}
}

// acquire begins the record of an acquire by a new run.
func (g *sdkClient) acquire() history.Op {
	wants := g.httpClient.pick()
	g.runs++
	return history.Op{
		Client: g.name, Kind: history.Acquire, Start: history.Now(), Wants: wants,
		Run: fmt.Sprintf("%s-%d", g.name, g.runs), Limit: limitOf(wants[0].Name),
	}
}

func (g *sdkClient) cycle(ctx context.Context) {
	op := g.acquire()
	op.Again, op.Leased = true, true
	within, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	guard, err := g.lock(within, &op)
	op.End = history.Now()
	if err != nil {
		// Even a refusal may hide a grant: if the call loses its session, it begins again
		// in another one.
		g.unknown(op, op.Start)
		return
	}
	op.Outcome = history.OK
	tokens := guard.Tokens()
	for i := range op.Wants {
		op.Wants[i].Token = tokens[op.Wants[i].Name.Text()]
	}
	g.recorder.Add(op)
	g.holdAndRelease(ctx, guard, op)
}

// unknown records an acquire that may be applied at any time, and that the SDK releases
// in the background.
func (g *sdkClient) unknown(op history.Op, from int64) {
	op.Outcome, op.End = history.Unknown, history.Never
	g.recorder.Add(op)
	op.Kind, op.Start = history.Release, from
	g.recorder.Add(op)
}

func (g *sdkClient) holdAndRelease(ctx context.Context, guard *client.Guard, op history.Op) {
	sure := op.End
	real.Pause(ctx, time.Duration(rand.Int64N(int64(maxHold))))
	// Read the clock first: if Err is nil after that, the lock was held at that time.
	if now := history.Now(); guard.Err() == nil {
		sure = now
	}
	if rand.IntN(3) == 0 {
		g.downgrade(ctx, guard, op)
	}
	release := history.Op{Client: g.name, Kind: history.Release, Start: history.Now(), Wants: op.Wants, Run: op.Run}
	within, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	err := guard.Release(within)
	release.End, release.Outcome = history.Now(), history.OK
	if err != nil {
		release.Start, release.End, release.Outcome = sure, history.Never, history.Unknown
	}
	g.recorder.Add(release)
}

func (g *sdkClient) lock(ctx context.Context, op *history.Op) (*client.Guard, error) {
	options := []client.Option{client.WithRun(op.Run), client.Wait(waitTime)}
	if first := op.Wants[0].Name; first.IsKey() {
		if op.Limit > 0 {
			options = append(options, client.Limit(uint32(op.Limit)))
		}
		return g.client.AcquireKey(ctx, first.Text(), options...)
	}
	var refs []client.Ref
	for _, want := range op.Wants {
		mode, scope := modeAndScope(want)
		refs = append(refs, client.Ref{Ref: want.Name.Text(), Mode: mode, Scope: scope})
	}
	return g.client.LockAll(ctx, refs, options...)
}

// downgrade downgrades the hold of a guard with one name, and keeps it for a moment.
func (g *sdkClient) downgrade(ctx context.Context, guard *client.Guard, acquired history.Op) {
	kept, less := weakerWant(acquired.Wants[0], rand.IntN(2) == 0)
	if !less || len(acquired.Wants) > 1 {
		return
	}
	op := history.Op{
		Client: g.name, Kind: history.Downgrade, Start: history.Now(), Wants: []history.Want{kept}, Run: acquired.Run,
	}
	within, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	mode, scope := modeAndScope(kept)
	g.record(op, guard.Downgrade(within, mode, scope))
	real.Pause(ctx, time.Duration(rand.Int64N(int64(maxHold))))
}

// record records a single call with its outcome.
func (g *sdkClient) record(op history.Op, err error) {
	op.End, op.Outcome = history.Now(), history.OK
	switch {
	case err == nil:
	case errors.Is(err, client.ErrNotHeld):
		op.Outcome = history.NotHeld
	default:
		op.Outcome, op.End = history.Unknown, history.Never
	}
	g.recorder.Add(op)
}

// breakAnyHold reads some names until it finds a hold, and breaks that.
func (g *sdkClient) breakAnyHold() {
	within, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	for range breakLooks {
		name := g.httpClient.pick()[0].Name
		h, found := firstHold(g.readHolders(within, name))
		if !found {
			continue
		}
		op := history.Op{
			Client: g.name, Kind: history.Break, Start: history.Now(), Wants: []history.Want{{Name: name, Token: h.Token}}, Run: h.Run,
		}
		var err error
		switch _, body := breakBody(&op, api.Once{}); body := body.(type) {
		case api.KeyBreak:
			_, err = g.client.KeyBreak(within, body)
		case api.LockBreak:
			_, err = g.client.LockBreak(within, body)
		}
		g.record(op, err)
		return
	}
}

// readHolders returns the holders of the name, or nothing if there was no answer.
func (g *sdkClient) readHolders(ctx context.Context, name history.Name) []history.Holder {
	readHolders := history.Op{Client: g.name, Kind: history.Read, Outcome: history.OK, Start: history.Now(), Wants: []history.Want{{Name: name}}}
	held, err := g.holders(ctx, name)
	if err != nil {
		return nil
	}
	readHolders.End, readHolders.Holders = history.Now(), holders(name, held)
	g.recorder.Add(readHolders)
	return readHolders.Holders
}

func (g *sdkClient) holders(ctx context.Context, name history.Name) ([]api.Hold, error) {
	if name.IsKey() {
		state, err := g.client.KeyGet(ctx, name.Text())
		if err != nil {
			return nil, err
		}
		return state.Holders, nil
	}
	state, err := g.client.LockGet(ctx, name.Text())
	if err != nil {
		return nil, err
	}
	return state.Holders, nil
}

// acquireWithTTL acquires with a TTL instead of a session. It releases the hold or lets it
// expire.
func (g *sdkClient) acquireWithTTL(ctx context.Context) {
	op := g.acquire()
	op.TTL, op.Session = sessionTTL, privateSessionName(op.Run)
	op.Again = true // the hold may be broken before the client hears of the grant
	wait := time.Duration(rand.IntN(2)) * sessionTTL / 3
	// Repeat the request within the TTL only: after that it could be granted again.
	within, cancel := context.WithTimeout(context.Background(), sessionTTL*5/6)
	defer cancel()
	err := g.acquireOnce(within, &op, wait)
	op.Outcome, op.End = history.OK, history.Now()
	// The client sends another copy when its poll is over, or when the node is silent for even longer.
	op.Resent = err == nil && time.Duration(op.End-op.Start) >= sessionTTL/3
	if err != nil {
		// Even after a refusal, an earlier attempt may still be applied.
		op.Outcome, op.End = history.Unknown, history.Never
	}
	g.recorder.Add(op)
	g.recorder.Add(privateSession(op))
	if err != nil || rand.IntN(8) == 0 {
		return
	}
	real.Pause(ctx, time.Duration(rand.Int64N(int64(maxHold))))
	give := history.Op{Client: g.name, Kind: history.Release, Start: history.Now(), Wants: op.Wants, Run: op.Run}
	within, cancel = context.WithTimeout(context.Background(), patience)
	defer cancel()
	switch _, body := releaseBody(&give, api.Once{}); body := body.(type) {
	case api.KeyRelease:
		_, err = g.client.KeyRelease(within, body)
	case api.LockRelease:
		_, err = g.client.LockRelease(within, body)
	}
	g.record(give, err)
}

// acquireOnce acquires outside the client's own session, and adds the tokens to the record.
func (g *sdkClient) acquireOnce(ctx context.Context, op *history.Op, wait time.Duration) error {
	switch _, body := acquireBody(op, wait, api.Once{}); body := body.(type) {
	case api.KeyAcquire:
		got, err := g.client.KeyAcquire(ctx, body)
		if err != nil {
			return err
		}
		op.Wants[0].Token = got.Token
	case api.LockAcquire:
		got, err := g.client.LockAcquire(ctx, body)
		if err != nil {
			return err
		}
		setTokens(op, got.Locks)
	}
	return nil
}
