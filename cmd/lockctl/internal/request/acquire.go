package request

import (
	"math"
	"strconv"
	"time"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/locks"
)

// An Acquire says what to acquire, and how. A command leaves the fields zero for which it has no flag.
type Acquire struct {
	Kind           locks.Kind
	RunID, Session cmdutil.Optional[string]
	Reason         string

	TTL, Wait, MinHold, For, KeepOnFailure cmdutil.Optional[time.Duration]
	Persistent, Extend                     bool
	UntilSuccess                           cmdutil.Optional[bool]

	Limit, Any                   cmdutil.Optional[uint]
	Where                        cmdutil.Conditions
	Shared, Tree, Select, Inside bool

	First, Latest bool
	Through       cmdutil.Optional[[]string]
	// BuildNumber is text, because a numeric flag would read 010 as 8.
	BuildNumber cmdutil.Optional[string]
}

// waitingTTL is how long a request for a persistent hold outlives lockctl.
const waitingTTL = 30 * time.Second

// KeyRequest returns the request for a key.
func (a *Acquire) KeyRequest(name string) api.KeyAcquire {
	return api.KeyAcquire{
		Key:     name,
		RunID:   a.RunID.Value,
		Session: a.Session.Value,
		TTL:     a.sessionTTL(),
		Wait:    api.Duration(a.Wait.Value),
		MinHold: api.Duration(a.MinHold.Value),
		Reason:  a.Reason,
		Limit:   Count(a.Limit),
		First:   a.First,

		Persistent: a.Persistent,
	}
}

// LockRequest returns the request for references.
func (a *Acquire) LockRequest(refs []string) api.LockAcquire {
	attributes := api.Attributes{
		Any: Count(a.Any), HoldFor: api.Duration(a.For.Value), First: a.First, BuildNumber: a.buildNumber(),
	}
	attributes.SetThrough(a.Through.Value)
	return api.LockAcquire{
		Refs:    locks.Wants(refs, a.Strength()),
		RunID:   a.RunID.Value,
		Session: a.Session.Value,
		TTL:     a.sessionTTL(),
		Wait:    api.Duration(a.Wait.Value),
		MinHold: api.Duration(a.MinHold.Value),
		Reason:  a.Reason,
		Limit:   Count(a.Limit),

		Persistent: a.Persistent,
		Attributes: attributes,
		Extend:     a.Extend,
		Where:      a.Conditions(),
	}
}

// NameOptions returns the options that say what to lock. "run" itself adds those for RunID, TTL and Wait, which also
// have an effect when they are left out.
func (a *Acquire) NameOptions() []client.Option {
	var options optionList
	options.addIf(a.Reason != "", client.Reason(a.Reason))
	options.addIf(a.Limit.IsSet, client.Limit(Count(a.Limit)))
	options.addIf(a.Any.IsSet, client.Any(Count(a.Any)))
	options.addIf(a.Conditions() != nil, client.Where(a.Conditions()...))
	options.addIf(a.Shared, client.Shared())
	options.addIf(a.Tree, client.Tree())
	options.addIf(a.Through.IsSet, client.AlsoThrough(a.Through.Value...))
	return options
}

// JobOptions returns the options by which a job affects the queue, or the name after its release.
func (a *Acquire) JobOptions() []client.Option {
	var options optionList
	options.addIf(a.Latest, client.Latest())
	options.addIf(a.First, client.First())
	options.addIf(a.BuildNumber.IsSet, client.BuildNumber(a.buildNumber()))
	options.addIf(a.MinHold.IsSet, client.MinHold(a.MinHold.Value))
	options.addIf(a.UntilSuccess.Value, client.UntilSuccess())
	options.addIf(a.KeepOnFailure.IsSet, client.KeepOnFailure(a.KeepOnFailure.Value))
	return options
}

// An optionList collects the options of "run" for the flags that are given.
type optionList []client.Option

func (l *optionList) addIf(given bool, option client.Option) {
	if given {
		*l = append(*l, option)
	}
}

// Strength returns the mode and the scope that --shared and --tree ask for.
func (a *Acquire) Strength() (w api.LockWant) {
	if a.Shared {
		w.Mode = api.Shared
	}
	if a.Tree {
		w.Scope = api.Tree
	}
	return w
}

// Conditions returns nil unless the acquire selects among resources.
func (a *Acquire) Conditions() []string {
	if a.Where == nil && !a.Select {
		return nil
	}
	return append([]string{}, a.Where...)
}

// Count returns --limit or --any for the API. The cluster refuses the largest number.
func Count(flag cmdutil.Optional[uint]) uint32 { return uint32(min(flag.Value, math.MaxUint32)) }

// sessionTTL returns the TTL of the session that the acquire opens, or zero.
func (a *Acquire) sessionTTL() api.Duration {
	if a.Persistent && a.Wait.Value > 0 {
		return api.Duration(waitingTTL)
	}
	return api.Duration(a.TTL.Value)
}

// buildNumber returns zero if BuildNumber is missing or invalid.
func (a *Acquire) buildNumber() uint64 {
	n, err := strconv.ParseUint(a.BuildNumber.Value, 10, 64)
	if err != nil || n > api.MaxBuildNumber {
		return 0
	}
	return n
}
