package membership

import (
	"errors"
	"fmt"
	"iter"
	"slices"

	"lockd/internal/memberid"
)

// A Registry records all member ids that ever joined the cluster. A Registry never changes:
// Apply returns a new one. The zero value has no members.
type Registry struct {
	// members has the removed ids first, in the order in which they were removed, and then the
	// members, in the order in which they joined. All members have different names.
	members []Member
}

// Member is what the registry knows about an id.
type Member struct {
	ID string
	// Nonce is the one of the Join that added the id, or 0 for the first voters.
	Nonce uint64
	// Replaceable says that a new id of the same name may join in place of this one.
	Replaceable bool
	// Removed says that the member was removed or replaced. It stays in raft's configuration
	// until its vote is no longer needed.
	Removed bool
}

// Name returns the member's name.
func (m *Member) Name() string { return memberid.Name(m.ID) }

// Load returns a registry of the members that All returned. It returns an error if the
// members cannot come from a registry.
func Load(members []Member) (*Registry, error) {
	if len(members) > MaxIDs {
		return nil, fmt.Errorf("%d member ids exceed the limit of %d", len(members), MaxIDs)
	}
	ids, names := make(map[string]bool), make(map[string]bool)
	for i := range members {
		m := &members[i]
		switch {
		case !memberid.Valid(m.ID):
			return nil, fmt.Errorf("%q is not a member id", m.ID)
		case ids[m.ID]:
			return nil, fmt.Errorf("member %s appears twice", m.ID)
		case !m.Removed && names[m.Name()]:
			return nil, fmt.Errorf("two members are called %s", m.Name())
		case m.Removed && len(names) > 0:
			return nil, fmt.Errorf("the removed member %s is not before the others", m.ID)
		}
		ids[m.ID] = true
		if !m.Removed {
			names[m.Name()] = true
		}
	}
	switch {
	case len(names) > MaxMembers:
		return nil, fmt.Errorf("%d members exceed the limit of %d", len(names), MaxMembers)
	case len(names) == 0 && len(ids) > 0:
		return nil, errors.New("all members are removed")
	}
	return &Registry{members: slices.Clone(members)}, nil
}

// All returns every id that the registry remembers, the removed ones first. The members are
// read-only.
func (r *Registry) All() iter.Seq[*Member] {
	return func(yield func(*Member) bool) {
		for i := range r.members {
			if !yield(&r.members[i]) {
				return
			}
		}
	}
}

// Lookup returns what the registry knows about an id.
func (r *Registry) Lookup(id string) (Member, bool) {
	if m := r.find(id); m != nil {
		return *m, true
	}
	return Member{}, false
}

// find returns the member with the given id, or nil. It looks at the removed ones last.
func (r *Registry) find(id string) *Member {
	for i := len(r.members) - 1; i >= 0; i-- {
		if r.members[i].ID == id {
			return &r.members[i]
		}
	}
	return nil
}

// current returns the member that has the given name or id and is not removed, or nil.
func (r *Registry) current(nameOrID string) *Member {
	for i := r.removed(); i < len(r.members); i++ {
		if m := &r.members[i]; m.ID == nameOrID || m.Name() == nameOrID {
			return m
		}
	}
	return nil
}

// wants reports whether an id belongs to a member that is not removed.
func (r *Registry) wants(id string) bool {
	m := r.find(id)
	return m != nil && !m.Removed
}

// removed is the number of removed ids.
func (r *Registry) removed() int {
	n := len(r.members)
	for n > 0 && !r.members[n-1].Removed {
		n--
	}
	return n
}

// size is the number of members that are not removed.
func (r *Registry) size() int { return len(r.members) - r.removed() }

func (r *Registry) clone() *Registry { return &Registry{members: slices.Clone(r.members)} }

// add and remove change a registry that no other goroutine has yet.

func (r *Registry) add(m Member) {
	r.members = append(r.members, m)
	if len(r.members) > MaxIDs {
		r.members = r.members[1:]
	}
}

func (r *Registry) remove(id string) {
	m := *r.find(id)
	m.Replaceable, m.Removed = false, true
	removed := r.removed()
	others := slices.DeleteFunc(r.members[removed:], func(other Member) bool { return other.ID == id })
	r.members = slices.Concat(r.members[:removed], []Member{m}, others)
}
