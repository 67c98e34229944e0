package client

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/text/unicode/norm"

	"lockd/api"
)

// Option changes how a lock is acquired.
type Option func(*lockRequest)

// WithRun makes id the run that holds the lock. The cluster refuses a deadlock among the locks of several runs. Without
// this option each call is a run of its own.
//
// Two calls of one run exclude each other as they would in two processes (rule 32). The second waits, or fails with an
// ErrOccupied whose Problem.SameRun is set.
//
// A call re-enters instead if its context descends from Guard.Context of a guard of this client and run, or from the
// context that WithLock or Campaign pass. It then uses that guard's session and TTL. It shares the guard's holds and
// may strengthen them, and the last of the guards to be released releases a hold. If that guard is lost and not yet
// released, the call fails with the guard's error.
//
// A call with Where, OwnSession or another TTL cannot re-enter. Under a guard, it fails at once with such an
// ErrOccupied if a lock of its run is in the way.
func WithRun(id string) Option { return func(r *lockRequest) { r.run = id } }

// OwnSession gives the call a session of its own, which its release closes. That saves a log entry in a program that
// takes one lock and exits. The call cannot re-enter a lock: see WithRun.
func OwnSession() Option { return func(r *lockRequest) { r.ownSession = true } }

// Shared acquires a read lock: it excludes only exclusive locks.
func Shared() Option { return func(r *lockRequest) { r.mode = api.Shared } }

// Tree locks the reference and everything below it.
func Tree() Option { return func(r *lockRequest) { r.scope = api.Tree } }

// Wait limits the waiting to d, from 0 to 366 days. The call then fails with ErrOccupied, or
// 4 s later with ErrUnavailable if no node serves. It lasts longer only while the cluster serves and
// is still working on the request, as with slow disks. Without this option the call waits until its
// context is done.
func Wait(d time.Duration) Option {
	return func(r *lockRequest) { r.wait, r.waitLimited = d, true }
}

// NoWait fails with ErrOccupied at once if the lock is not free.
func NoWait() Option { return Wait(0) }

// Reason is shown to users who ask who holds the lock.
func Reason(text string) Option { return func(r *lockRequest) { r.reason = text } }

// Limit lets n runs hold the lock while this one does, as far as they allow it, too. n is 1 to 10 000.
// Guard.Slot tells the holders apart. A run that holds the lock with a higher limit gets ErrLimitMismatch.
//
// A reference is locked in shared mode, or with n = 1 exclusively, which may be an upgrade. If the call
// names a mode that contradicts n, the client locks in that mode without the limit, and logs a warning once.
func Limit(n uint32) Option { return func(r *lockRequest) { r.limit, r.hasLimit = n, true } }

// Any makes the references of LockAll a pool: the call locks n of them, whichever are free first.
// Guard.Refs returns those. n is from 1 to the number of different references. The cluster prefers
// references that the run already holds, so calls that share a run get the same ones.
func Any(n uint32) Option { return func(r *lockRequest) { r.attributes.Any, r.isPool = n, true } }

// First puts the call ahead of all ordinary ones in the queue, behind earlier calls with First. It ends no
// hold. It needs Reason, and the rule break.
func First() Option { return func(r *lockRequest) { r.attributes.First = true } }

// Through lets the call pass what stops work on exactly ref: its freezes, tree locks and kept holds, and the user's
// bookings. All of them stay, so other calls stay out. It needs Reason, and the rule break except for the user's own
// tree locks and bookings.
func Through(ref string) Option { return func(r *lockRequest) { r.attributes.Through = ref } }

// AlsoThrough adds references to that of Through, as when both prod and prod/db are frozen.
func AlsoThrough(refs ...string) Option {
	return func(r *lockRequest) { r.alsoThrough = append(r.alsoThrough, refs...) }
}

// NestedIn says that the call does a part of the work of another run of the same user, such as Guard.Run. So that
// this run can finish, the call passes the freezes that it would pass, and goes ahead of the calls that wait for its
// locks.
func NestedIn(run string) Option { return func(r *lockRequest) { r.attributes.OuterRunID = run } }

// KeepOnFailure keeps the lock for d after Guard.Fail, or after its session has expired. A later call with the
// same WithRun takes it over, and the user can release it sooner. d is from 1 s to 365 days.
func KeepOnFailure(d time.Duration) Option {
	return func(r *lockRequest) { r.attributes.KeepOnFailure = api.Duration(d) }
}

// Latest lets only the newest call wait. An older one of the same user, with Latest and the same names,
// fails with ErrSuperseded. A call that loses its place in the queue fails, too, because it
// would come back as the newest. Only a call with Through supersedes another with Through. If both have a
// BuildNumber, the lower one fails.
func Latest() Option { return func(r *lockRequest) { r.latest = true } }

// MinHold keeps an exclusive lock, or a slot, blocked for every run until d after the grant, even if
// it is released or this process dies. That includes a grant that comes as the call is cancelled.
// d is at most 24 hours.
func MinHold(d time.Duration) Option { return func(r *lockRequest) { r.minHold = d } }

// UntilSuccess applies MinHold only after a success, so that the next attempt runs after a failure, a cancellation
// or a crash. The work may then run more than once. WithLock and Guard.Succeed claim a success.
//
// It needs MinHold.
func UntilSuccess() Option { return func(r *lockRequest) { r.attributes.UntilSuccess = true } }

// TTL uses a session with that TTL in place of Config.TTL. The locks of a client with
// the same TTL share one session, as long as they belong to different runs.
func TTL(d time.Duration) Option { return func(r *lockRequest) { r.ttl, r.hasTTL = d, true } }

// Ref is one reference of LockAll. An empty Mode means exclusive, an empty Scope means
// the reference alone.
type Ref = api.LockWant

// lockRequest says what one call of Lock, LockAll or AcquireKey asks for.
type lockRequest struct {
	// seq is that of the last command that was sent for the call in its present session, or 0.
	seq uint64

	// ownSession is set by OwnSession. reserve says that the present attempt may reserve its session.
	ownSession, reserve bool
	// reenters says that the present attempt uses the session of a guard.
	reenters bool
	isKey    bool
	key      string
	refs     []Ref

	run     string
	mode    api.Mode  // for refs without one
	scope   api.Scope // for refs without one
	limit   uint32
	reason  string
	ttl     time.Duration
	latest  bool
	minHold time.Duration
	// attributes are sent as they are. A key has only First, KeepOnFailure, OuterRunID and UntilSuccess.
	attributes api.Attributes
	// alsoThrough goes into attributes once all options are known.
	alsoThrough    []string
	isPool         bool
	hasBuildNumber bool
	// where is nil unless the call selects.
	where []string
	// wait is used if waitLimited is set.
	wait        time.Duration
	waitLimited bool
	hasLimit    bool
	// hasTTL says that ttl is that of the TTL option.
	hasTTL bool
	// overdue is that of queueing.
	overdue time.Time
	// ownRun says that the run was made for this call, so that no other session knows it.
	ownRun bool
}

func (c *Client) newRequest(opts []Option) *lockRequest {
	r := &lockRequest{ttl: cmp.Or(c.config.TTL, DefaultTTL)}
	for _, option := range opts {
		if option != nil {
			option(r)
		}
	}
	r.attributes.SetThrough(append(r.attributes.AllThrough(), r.alsoThrough...))
	if r.run == "" {
		r.run, r.ownRun = c.newRunID(), true
	}
	return r
}

// validate refuses wrong values before anything is sent. The cluster judges the spelling of names.
func (r *lockRequest) validate(lockDelay time.Duration) error {
	switch {
	case !r.isKey && len(r.refs) == 0:
		return invalid("there are no names to lock; pass at least one reference")
	case r.isKey && r.key == "", slices.ContainsFunc(r.refs, func(ref Ref) bool { return ref.Ref == "" }):
		return invalid("the name of the lock is empty")
	case r.hasLimit && r.isKey && r.limit < 1, r.limit > maxLimit: // for references, zero is no limit
		return invalid("the limit is %d; it must be from 1 to %d", r.limit, maxLimit)
	case r.isKey && r.isPool:
		return invalid("Any chooses among references; pass them to LockAll")
	case r.isKey && r.attributes.Through != "":
		return invalid("Through is for references: no freeze and no tree lock covers a key")
	case r.where != nil && len(r.refs) != 1:
		return invalid("Where selects below one reference")
	case r.isPool && (r.attributes.Any < 1 || int(r.attributes.Any) > len(r.holdNames()) && r.where == nil):
		return invalid("any is %d; it must be from 1 to %d, the number of different references",
			r.attributes.Any, len(r.holdNames()))
	case r.wait < 0 || r.wait > maxWait:
		return invalid("the wait is %v; it must be from 0s to %v", r.wait, maxWait)
	case r.minHold < 0 || r.minHold > maxMinHold:
		return invalid("the min hold is %v; it must be from 0s to %v", r.minHold, maxMinHold)
	case r.attributes.UntilSuccess && r.minHold == 0:
		return invalid("UntilSuccess needs MinHold, the time for which a success blocks the name")
	case r.ttl < minTTL || r.ttl > maxTTL:
		return invalid("the ttl is %v; it must be from %v to %v", r.ttl, minTTL, maxTTL)
	case lockDelay > maxLockDelay:
		return invalid("the lock delay is %v; it must be from 0s to %v", lockDelay, maxLockDelay)
	}
	return r.validateBuildNumber()
}

// dropContradictedLimit removes the limit from a request that also names the opposite mode, such as
// RLock with Limit(1). The cluster would refuse it.
func (c *Client) dropContradictedLimit(r *lockRequest) {
	opposite := api.Exclusive
	if r.limit == 1 {
		opposite = api.Shared
	}
	if r.limit == 0 || !slices.ContainsFunc(r.refs, func(ref Ref) bool { return ref.Mode == opposite }) {
		return
	}
	if !c.warnedOfMode.Swap(true) {
		c.warn("lockd: the limit is ignored, because the mode contradicts it; leave out one of them",
			"names", r.String(), "limit", r.limit, "mode", opposite)
	}
	r.limit = 0
}

func (r *lockRequest) setRefs(refs []Ref) {
	for _, ref := range refs {
		ref.Ref = canonicalRef(ref.Ref)
		ref.Mode, ref.Scope = cmp.Or(ref.Mode, r.mode), cmp.Or(ref.Scope, r.scope)
		r.refs = append(r.refs, ref)
	}
}

// String returns the names, for errors.
func (r *lockRequest) String() string {
	if r.isKey {
		return "key " + r.key
	}
	var names []string
	for _, ref := range r.refs {
		names = append(names, ref.Ref)
	}
	if r.where != nil {
		return strings.Join(slices.Concat([]string{"resources below"}, names, r.where), " ")
	}
	if r.isPool {
		return fmt.Sprintf("any %d of %s", r.attributes.Any, strings.Join(names, ", "))
	}
	return strings.Join(names, ", ")
}

// holdNames returns each name once.
func (r *lockRequest) holdNames() []holdName {
	if r.isKey {
		return []holdName{{run: r.run, isKey: true, name: r.key}}
	}
	var names []holdName
	for _, ref := range r.refs {
		if n := (holdName{run: r.run, name: ref.Ref}); !slices.Contains(names, n) {
			names = append(names, n)
		}
	}
	return names
}

// canonicalRef returns the reference as the cluster spells it, so that all spellings share one
// hold. It returns an invalid reference as it is, for the cluster to refuse.
func canonicalRef(ref string) string {
	clean := path.Clean(strings.TrimLeft(ref, "/"))
	if clean == "." || clean == ".." || strings.HasPrefix(clean, "../") {
		return ref
	}
	return norm.NFC.String(clean)
}
