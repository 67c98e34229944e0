package lockd

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"lockd/bench/system"
)

var errNoSession = fmt.Errorf("wait without a session: %w", errors.ErrUnsupported)

// nameKind has the paths for keys or references, and the member of a body that names one.
type nameKind struct{ member, acquire, release string }

var (
	keys       = nameKind{"key", "/v1/keys/acquire", "/v1/keys/release"}
	references = nameKind{"ref", "/v1/locks/acquire", "/v1/locks/release"}
)

// client implements system.Client. Each of its locks is held by a run of its own.
type client struct {
	*retrier
	kind    nameKind
	name    string
	session string
	seq     uint64
	renewal *renewal // nil without a session
	// run is the run of the last acquire. names is the beginning of the last request body, for
	// the lock and owner in hold; most requests name the same lock as the one before.
	run   string
	names []byte
	hold  struct{ lock, owner string }
	body  []byte
}

// Dial implements system.Service.
func (c *cluster) Dial(ctx context.Context, options system.ClientOptions) (system.Client, error) {
	u := &client{retrier: c.newRetrier(options.Node, options.Shared), kind: keys, name: options.Name}
	if options.References {
		u.kind = references
	}
	if options.TTL == 0 {
		return u, nil
	}
	opened := time.Now()
	id, err := u.openSession(ctx, options.TTL)
	if err != nil {
		u.close()
		return nil, fmt.Errorf("open a session: %w", err)
	}
	u.session = id
	u.renewal = renew(c.newRetrier(options.Node, options.Shared), id, options.TTL, opened)
	return u, nil
}

// newRetrier returns a retrier that prefers a node.
func (c *cluster) newRetrier(node int, shared bool) *retrier {
	if shared || c.stream {
		return &retrier{transport: c.sharedStream(node % nodes)}
	}
	return &retrier{transport: c.connect(node)}
}

func (u *client) TryLock(ctx context.Context, lock string) (system.Hold, error) {
	return u.acquire(ctx, lock, 0)
}

func (u *client) Lock(ctx context.Context, lock string) (system.Hold, error) {
	if u.session == "" {
		return system.Hold{}, errNoSession
	}
	return u.acquire(ctx, lock, lockWait)
}

func (u *client) acquire(ctx context.Context, lock string, wait time.Duration) (system.Hold, error) {
	run := u.runFor(lock)
	u.body = appendAcquire(u.body[:0], u.namesOf(lock, run), wait, u.nextSeq())
	r, _, err := u.expect(ctx, http.StatusOK, http.MethodPost, u.kind.acquire, u.body)
	for r.status == http.StatusAccepted { // still queued
		r, _, err = u.expect(ctx, http.StatusOK, http.MethodPost, u.kind.acquire, u.body)
	}
	switch {
	case err == nil:
		return system.Hold{Lock: lock, Owner: run, Fence: numberOf(r.body, "token")}, nil
	case hasCode(err, "occupied"):
		return system.Hold{}, system.ErrOccupied
	}
	return system.Hold{}, fmt.Errorf("acquire %s: %w", lock, err)
}

// runFor returns the run id that acquires the lock.
func (u *client) runFor(lock string) string {
	if len(u.run) != len(u.name)+1+len(lock) || !strings.HasSuffix(u.run, lock) {
		u.run = u.name + ":" + lock
	}
	return u.run
}

// namesOf returns the beginning of a request body about a lock and its owner.
func (u *client) namesOf(lock, owner string) []byte {
	if u.hold.lock != lock || u.hold.owner != owner {
		u.hold.lock, u.hold.owner = lock, owner
		u.names = appendNames(u.names[:0], u.kind, lock, owner)
	}
	return u.names
}

func (u *client) Unlock(ctx context.Context, hold system.Hold) error {
	seq := u.nextSeq()
	u.body = appendRelease(u.body[:0], u.namesOf(hold.Lock, hold.Owner), hold.Fence, seq)
	_, unsure, err := u.expect(ctx, http.StatusOK, http.MethodPost, u.kind.release, u.body)
	switch {
	case err == nil:
		return nil
	case !hasCode(err, "not_held"):
		return fmt.Errorf("release %s: %w", hold.Lock, err)
	case unsure && seq.session == "":
		return nil // an earlier attempt has released it
	}
	return fmt.Errorf("release %s with token %d: %w", hold.Lock, hold.Fence, system.ErrNotHeld)
}

// hasCode reports whether err is an answer of the server with that code.
func hasCode(err error, code string) bool {
	var p *problem
	return errors.As(err, &p) && p.code == code
}

func (u *client) Query(ctx context.Context, lock string, stale bool) (system.Hold, error) {
	r, _, err := u.expect(ctx, http.StatusOK, http.MethodGet, queryPath(lock, stale), nil)
	if err != nil {
		return system.Hold{}, fmt.Errorf("query %s: %w", lock, err)
	}
	return holderOf(lock, r.body), nil
}

func (u *client) nextSeq() sessionSeq {
	if u.session == "" {
		return sessionSeq{}
	}
	u.seq++
	return sessionSeq{u.session, u.seq}
}

func (u *client) Retries() system.Retries { return u.retries }

func (u *client) Abandon() (renewed time.Time) {
	u.close()
	if u.renewal == nil {
		return time.Time{}
	}
	renewed = u.renewal.stop()
	u.renewal = nil
	u.session = ""
	return renewed
}

func (u *client) Close(ctx context.Context) error {
	defer u.close()
	if u.renewal == nil {
		return nil
	}
	u.renewal.stop()
	u.renewal = nil
	r, unsure, err := u.expect(ctx, http.StatusOK, http.MethodDelete, "/v1/sessions/"+u.session, nil)
	if err == nil || r.status == http.StatusNotFound && unsure {
		return nil
	}
	return fmt.Errorf("close the session: %w", err)
}
