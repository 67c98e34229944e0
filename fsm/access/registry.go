package access

import (
	"errors"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"

	"lockd/gate"
)

// Root is the administrator of a member's machine, who is admin. Root has no token and is not in
// the list of users.
const Root gate.User = "root"

// adminRules are those of Root, and of gate.Nobody in an open cluster.
var adminRules = Rules{{Verb: Admin, Prefix: true}}

// Hash is the SHA-256 hash of a token. The zero value stands for no token.
type Hash [32]byte

// User is somebody, or a program, with a token. Users in a registry are read-only.
type User struct {
	Name string
	// Number identifies the user. It is never used again, so a user who is removed and added
	// again does not own what the former one left behind.
	Number uint64
	// Token is the hash of the current token. Former is that of the token before it, which
	// works until it expires or until the next rotation.
	Token, Former    Hash
	Life, FormerLife Life
	// Serial counts the rotations. It is the serial of Token; that of Former is one less.
	Serial uint64
	Rules  Rules
	// SignedOut is sorted.
	SignedOut []SignIn
}

// ID returns how the lock table knows the user.
func (u *User) ID() gate.User { return gate.User(u.Name + "#" + strconv.FormatUint(u.Number, 10)) }

// Header is what a registry has beside its users.
type Header struct {
	// Open says that requests need no token.
	Open bool
	// LastNumber is the highest number that a user ever had.
	LastNumber uint64
}

// A Registry has all users. A Registry never changes: Apply returns a new one. The zero value is
// that of a closed cluster without users.
type Registry struct {
	header Header
	// users are in the order of their numbers.
	users []*User
	// places holds indexes of users. Registries with the same tokens share both maps.
	places  map[gate.User]int
	byToken map[Hash]gate.Caller
}

// Open returns the registry with which every log begins: it has no users, and requests need no
// token. The founder of a closed cluster applies CloseAccess before it serves.
func Open() *Registry { return &Registry{header: Header{Open: true}} }

// Of returns the registry of a version of the lock table.
func Of(view *gate.View) *Registry {
	if r, ok := view.Policy().(*Registry); ok {
		return r
	}
	return Open() // the table never had another policy
}

func newRegistry(header Header, users []*User) *Registry {
	r := &Registry{
		header: header, users: users,
		places: make(map[gate.User]int, len(users)), byToken: make(map[Hash]gate.Caller, len(users)),
	}
	for i, u := range users {
		id := u.ID()
		r.places[id], r.byToken[u.Token] = i, gate.Caller{User: id, Serial: u.Serial}
		if u.Former != (Hash{}) {
			r.byToken[u.Former] = gate.Caller{User: id, Serial: u.Serial - 1}
		}
	}
	return r
}

// clone returns a copy in which edit may change anything but a user's name, number and tokens.
func (r *Registry) clone() *Registry {
	after := *r
	after.users = slices.Clone(r.users)
	return &after
}

// edit replaces a user of a clone with a copy, and returns that.
func (r *Registry) edit(id gate.User) *User {
	changed := new(*r.byID(id))
	r.users[r.places[id]] = changed
	return changed
}

// byID returns nil if there is no such user.
func (r *Registry) byID(id gate.User) *User {
	if i, found := r.places[id]; found {
		return r.users[i]
	}
	return nil
}

// ChangedSince returns the users of an earlier registry that r has replaced or removed, and those that are new in r.
func (r *Registry) ChangedSince(earlier *Registry) (gone, come []*User) {
	before, after := earlier.users, r.users
	for len(before) > 0 && len(after) > 0 {
		switch {
		case before[0] == after[0]:
			before, after = before[1:], after[1:]
		case before[0].Number <= after[0].Number:
			gone, before = append(gone, before[0]), before[1:]
		default:
			come, after = append(come, after[0]), after[1:]
		}
	}
	return append(gone, before...), append(come, after...)
}

// Load returns a registry of what Header and All returned. It returns an error if that cannot
// come from a registry.
func Load(header Header, users []*User) (*Registry, error) {
	if len(users) > MaxUsers {
		return nil, fmt.Errorf("%d users exceed the limit of %d", len(users), MaxUsers)
	}
	names, tokens, last := make(map[string]bool), 0, uint64(0)
	for _, u := range users {
		err := errors.Join(checkName(u.Name), checkRules(u.Rules))
		switch {
		case err != nil:
			return nil, fmt.Errorf("user %q: %w", u.Name, err)
		case names[u.Name]:
			return nil, fmt.Errorf("two users are called %s", u.Name)
		case u.Number <= last || u.Number > header.LastNumber:
			return nil, fmt.Errorf("user %s has the number %d after %d, and the last one is %d", u.Name, u.Number, last, header.LastNumber)
		case u.Token == Hash{}:
			return nil, fmt.Errorf("user %s has no token", u.Name)
		}
		names[u.Name], last = true, u.Number
		tokens++
		if u.Former != (Hash{}) {
			tokens++
		}
	}
	r := newRegistry(header, slices.Clone(users))
	if len(r.byToken) != tokens {
		return nil, errors.New("two users have the same token")
	}
	return r, nil
}

// checkName returns an error that says how to name a user, if name does not.
func checkName(name string) error {
	const first = "abcdefghijklmnopqrstuvwxyz0123456789"
	switch {
	case name == "root" || name == "nobody":
		return fmt.Errorf("%s is the name of a user that every cluster has: use another one", name)
	case name == "" || len(name) > MaxNameBytes || strings.Trim(name[:1], first) != "" || strings.Trim(name, first+"-_.@") != "":
		return fmt.Errorf("%q cannot name a user: use a letter or digit, and then letters, digits, dashes, dots, underscores and @, all in lower case, at most %d", name, MaxNameBytes)
	}
	return nil
}

func checkRules(rules Rules) error {
	if len(rules) > MaxRules {
		return fmt.Errorf("%d rules exceed the limit of %d: a rule for a common prefix, such as `lock prod/*`, can "+
			"replace several", len(rules), MaxRules)
	}
	for i := range rules {
		if !rules[i].valid() {
			return fmt.Errorf("%q is not a rule", rules[i])
		}
	}
	return nil
}

// Header returns what the registry has beside its users.
func (r *Registry) Header() Header { return r.header }

// All returns the users in the order in which they were added.
func (r *Registry) All() iter.Seq[*User] { return slices.Values(r.users) }

// ByToken returns who calls with the token of that hash, if it is a current or former one. It
// may have expired.
//
// The look-up need not take constant time. Its duration can at most tell parts of stored hashes,
// and no token can be found from its hash.
func (r *Registry) ByToken(token Hash) (caller gate.Caller, found bool) {
	caller, found = r.byToken[token]
	return caller, found
}

// Lookup returns the id of the user with the given name, which may be root or nobody.
func (r *Registry) Lookup(name string) (id gate.User, found bool) {
	switch u := r.ByName(name); {
	case u != nil:
		return u.ID(), true
	case name == Root.Name():
		return Root, true
	}
	return gate.Nobody, name == "nobody"
}

// ByName returns the user with the given name, or nil.
func (r *Registry) ByName(name string) *User {
	if i := r.index(name); i >= 0 {
		return r.users[i]
	}
	return nil
}

func (r *Registry) index(name string) int {
	return slices.IndexFunc(r.users, func(u *User) bool { return u.Name == name })
}

// RulesOf returns the rules of a user, including gate.Nobody and Root. A user who was removed has
// none.
func (r *Registry) RulesOf(user gate.User) Rules {
	if u := r.byID(user); u != nil {
		return u.Rules
	}
	if r.Accepts(gate.Caller{User: user}) {
		return adminRules
	}
	return nil
}

// Accepts implements gate.Policy.
func (r *Registry) Accepts(c gate.Caller) bool {
	if u := r.byID(c.User); u != nil {
		life := u.life(c.Serial)
		return life != nil && !life.Expired
	}
	return c.User == Root || c.User == gate.Nobody && r.header.Open
}

// May reports whether a rule of the user allows verb on name; see Rules.Allows.
func (r *Registry) May(user gate.User, verb Verb, name gate.Name) bool {
	_, ok := r.RulesOf(user).Allows(verb, name)
	return ok
}

// MayOpenSession implements gate.Policy. A user who may lock nothing has no use for a session.
func (r *Registry) MayOpenSession(user gate.User) bool {
	return slices.ContainsFunc(r.RulesOf(user), func(r Rule) bool { return r.Verb >= Lock })
}

// IsAdmin implements gate.Policy.
func (r *Registry) IsAdmin(user gate.User) bool { return r.May(user, Admin, gate.Name{}) }

// MayLock implements gate.Policy.
func (r *Registry) MayLock(user gate.User, name gate.Name) bool { return r.May(user, Lock, name) }

// MayBreak implements gate.Policy.
func (r *Registry) MayBreak(user gate.User, name gate.Name) bool { return r.May(user, Break, name) }

// Sees implements gate.Policy.
func (r *Registry) Sees(user gate.User, w gate.Want) bool {
	return r.RulesOf(user).Sees(w.Name, w.Scope)
}
