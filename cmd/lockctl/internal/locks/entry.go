package locks

import (
	"context"
	"slices"

	"lockd/api"
	"lockd/client"
)

// MaxRead bounds the holds and requests that a message reads of each name and each run.
const MaxRead = 100

// Kind says what a name is. The same text may be a key and a reference.
type Kind string

// The kinds of names.
const (
	Key       Kind = "key"
	Reference Kind = "reference"
)

// Flag is what makes a NAME on a command line one of this kind.
func (k Kind) Flag() string {
	if k == Key {
		return "--key "
	}
	return ""
}

// Split returns the kind and the text of n.
func Split(n api.Name) (Kind, string) {
	if n.Key != "" {
		return Key, n.Key
	}
	return Reference, n.Ref
}

// Entry is the common form of api.KeyState and api.LockState.
type Entry struct {
	Kind Kind
	Name string
	// HoldersAndWaiters is a part of Answer.
	*api.HoldersAndWaiters
	// CoveredBy are the tree locks above it, and Freezes the freezes on it and above it.
	CoveredBy []api.NamedHold
	Freezes   []api.Freeze
	// Limit is the lowest of the holders' limits. It is at most 1 if they have none.
	Limit uint32
	// Answer is the API's own form.
	Answer any
}

// CoveringHolds returns the holds on the name and on the trees above it.
func (n *Entry) CoveringHolds() []api.Hold {
	holds := slices.Clone(n.Holders)
	for _, h := range n.CoveredBy {
		holds = append(holds, h.Hold)
	}
	return holds
}

// OfKey returns the entry of a key. It shares its holds and requests with k.
func OfKey(k *api.KeyState) *Entry {
	return &Entry{Kind: Key, Name: k.Key, HoldersAndWaiters: &k.HoldersAndWaiters, Limit: k.Limit, Answer: k}
}

// OfLock returns the entry of a reference. It shares its holds and requests with l.
func OfLock(l *api.LockState) *Entry {
	return &Entry{
		Kind: Reference, Name: l.Ref, HoldersAndWaiters: &l.HoldersAndWaiters, Freezes: l.Freezes,
		CoveredBy: l.CoveredBy, Limit: l.Limit, Answer: l,
	}
}

// Free reports whether a request for the name would be granted at once.
func (n *Entry) Free() bool { return n.HolderCount+n.WaiterCount+len(n.CoveredBy)+len(n.Freezes) == 0 }

// Get reads one name. It returns the errors of the client as they are.
func (k Kind) Get(ctx context.Context, cluster *client.Client, name string, opts ...client.ReadOption) (*Entry, error) {
	if k == Key {
		got, err := cluster.KeyGet(ctx, name, opts...)
		if err != nil {
			return nil, err
		}
		return OfKey(got), nil
	}
	got, err := cluster.LockGet(ctx, name, opts...)
	if err != nil {
		return nil, err
	}
	return OfLock(got), nil
}

// List returns a part of the names, the name after which the next part begins ("" if there is
// none), and the API's own form.
func (k Kind) List(ctx context.Context, cluster *client.Client, page client.Page, opts ...client.ReadOption) (names []*Entry, next string, answer any, err error) {
	if k == Key {
		got, err := cluster.KeyList(ctx, page, opts...)
		if err != nil {
			return nil, "", nil, err
		}
		for i := range got.Keys {
			names = append(names, OfKey(&got.Keys[i]))
		}
		return names, got.Next, got, nil
	}
	page.Prefix, page.After = CleanPrefix(page.Prefix), CleanPrefix(page.After)
	got, err := cluster.LockList(ctx, page, opts...)
	if err != nil {
		return nil, "", nil, err
	}
	for i := range got.Locks {
		names = append(names, OfLock(&got.Locks[i]))
	}
	return names, got.Next, got, nil
}

// TakeAway is a break. It sends ask, whose Ref is a name of kind k.
func (k Kind) TakeAway(ctx context.Context, cluster *client.Client, ask api.LockBreak) (*api.BrokenAnswer, error) {
	if k == Reference {
		return cluster.LockBreak(ctx, ask)
	}
	return cluster.KeyBreak(ctx, api.KeyBreak{
		Key: ask.Ref, Token: ask.Token, Request: ask.Request, Lift: ask.Lift, Reason: ask.Reason, Client: ask.Client,
	})
}
