package membership

import (
	"fmt"
	"slices"
	"strings"

	"lockd/internal/memberid"
)

// Op is an operation on the registry. Operations are entries of the log.
type Op interface {
	apply(*Registry) (*Registry, Result)
}

// Bootstrap records the first voters of a new cluster: 1, 3 or 5 ids. The founder proposes it as
// its first leader. If the registry comes from a snapshot of another cluster, all members of
// that cluster are removed.
type Bootstrap struct {
	IDs []string
}

// Join makes a newcomer a member. The caller has checked the newcomer's join line or key.
type Join struct {
	// ID is the id that the join line names.
	ID string
	// Nonce is a random number that the newcomer wrote to its disk before it asked. It is not
	// 0. A second machine with the same join line has another one.
	Nonce uint64
}

// Remove removes members, by name or id. They leave as soon as their votes are not needed.
type Remove struct {
	Names []string
	// Servers is raft's configuration, as the leader saw it when it proposed the operation.
	Servers []Server
}

// Replace allows one new id to join in place of the member with the given name or id. Until
// then, the member goes on as before. So nothing needs to be undone if none joins.
type Replace struct {
	Name string
}

// Code says how an operation ended. The numbers are on the wire between nodes: never reuse
// one.
type Code uint8

const (
	// Accepted: the registry has what the operation asked for, perhaps already before.
	Accepted Code = 1
	// Invalid: the operation breaks a rule for names or a limit on their number.
	Invalid Code = 2
	// Used: the id has joined before, and an id joins once.
	Used Code = 3
	// NameTaken: a member has the name of the newcomer.
	NameTaken Code = 4
	// Full: the cluster has MaxMembers.
	Full Code = 5
	// NotMember: no member has that name or id.
	NotMember Code = 6
	// EvenVoters: 0, 2 or 4 voters would remain.
	EvenVoters Code = 7
	// NoQuorum: most of the voters that would remain are down.
	NoQuorum Code = 8
)

// Result is the answer to an operation. If Code is not Accepted, nothing has changed.
type Result struct {
	Code Code
	// Message says in plain English what happened and what to do.
	Message string
}

func result(code Code, format string, args ...any) Result {
	return Result{Code: code, Message: fmt.Sprintf(format, args...)}
}

// Apply returns the registry after the operation, and its result. r itself never changes.
func (r *Registry) Apply(op Op) (*Registry, Result) {
	after, result := op.apply(r)
	if result.Code != Accepted {
		return r, result
	}
	return after, result
}

func (op *Bootstrap) apply(r *Registry) (*Registry, Result) {
	if n := len(op.IDs); n%2 == 0 || n > MaxVoters {
		return nil, result(Invalid, "a cluster is created with 1, 3 or 5 members, not %d", n)
	}
	known := 0
	after := r.clone()
	for i := range after.members {
		after.members[i].Replaceable, after.members[i].Removed = false, true
	}
	for _, id := range op.IDs {
		switch {
		case !memberid.Valid(id) || after.current(memberid.Name(id)) != nil:
			return nil, result(Invalid, "%q is not a member id, or its name is used twice", id)
		case r.wants(id):
			known++
		case r.find(id) != nil:
			return nil, result(Used, "%s was removed, and an id can join only once", id)
		}
		after.add(Member{ID: id})
	}
	switch {
	case known == 0:
		return after, result(Accepted, "the cluster was created by %s", strings.Join(op.IDs, ", "))
	case known == len(op.IDs):
		return r, result(Accepted, "the cluster already exists")
	}
	return nil, result(Used, "some of %s are already members", strings.Join(op.IDs, ", "))
}

func (op *Join) apply(r *Registry) (*Registry, Result) {
	name := memberid.Name(op.ID)
	if name == "" || op.Nonce == 0 {
		return nil, result(Invalid, "%q with the nonce %d cannot join", op.ID, op.Nonce)
	}
	if m := r.find(op.ID); m != nil {
		switch {
		case m.Nonce != op.Nonce:
			return nil, result(Used, "this join line was used by another machine. Use the other line that `lockd init` has printed, or get one with `lockctl member invite NAME`. Only if that machine is lost: %s", r.HowToJoin(name))
		case m.Removed:
			return nil, result(Used, "%s was removed from the cluster, and an id can join only once. "+
				"To join again: %s", op.ID, r.HowToJoin(name))
		}
		return r, result(Accepted, "%s is a member", op.ID)
	}
	after := r.clone()
	if old := after.current(name); old != nil {
		if !old.Replaceable {
			return nil, result(NameTaken, "%s is already a member (%s). For a new machine in its place, or one that "+
				"has lost the data of %[1]s, run `lockctl member replace %[1]s` on a member", name, old.ID)
		}
		after.remove(old.ID)
	}
	if after.size() >= MaxMembers {
		return nil, result(Full, "the cluster has %d members, which is the maximum. "+
			"First run `lockctl member remove NAME`", MaxMembers)
	}
	after.add(Member{ID: op.ID, Nonce: op.Nonce})
	return after, result(Accepted, "%s is a member", op.ID)
}

// HowToJoin tells an operator how to get a join line for a machine called name.
func (r *Registry) HowToJoin(name string) string {
	command := "invite"
	if r.current(name) != nil {
		command = "replace"
	}
	return fmt.Sprintf("run `lockctl member %s %s` on a member, and run the line that it prints on the new machine",
		command, name)
}

func (op *Replace) apply(r *Registry) (*Registry, Result) {
	after := r.clone()
	m := after.current(op.Name)
	if m == nil {
		return nil, notMember(op.Name)
	}
	m.Replaceable = true
	return after, result(Accepted, "%s stays until another machine has joined in its place", m.ID)
}

func notMember(name string) Result {
	return result(NotMember, "%q is not a member. `lockctl member list` shows the members", name)
}

func (op *Remove) apply(r *Registry) (*Registry, Result) {
	if n := len(op.Names); n == 0 || n > MaxMembers {
		return nil, result(Invalid, "name 1 to %d members", MaxMembers)
	}
	for _, name := range op.Names {
		if !r.remembers(name) {
			return nil, notMember(name)
		}
	}
	after, code, voters := op.decide(r)
	switch code {
	case EvenVoters:
		return nil, op.evenVoters(r, voters)
	case NoQuorum:
		return nil, noQuorum(voters)
	}
	return after, result(Accepted, "removed %s. Wait until `lockctl member list` no longer shows them before you "+
		"stop a machine", strings.Join(op.Names, ", "))
}

// remembers reports whether a member with the given name or id has ever joined.
func (r *Registry) remembers(nameOrID string) bool {
	return slices.ContainsFunc(r.members, func(m Member) bool { return m.ID == nameOrID || m.Name() == nameOrID })
}

// decide returns the registry without the members, and Accepted unless the others could not do
// without them. It also returns the voters that would remain.
func (op *Remove) decide(before *Registry) (after *Registry, code Code, remain []Server) {
	after = before.clone()
	for _, name := range op.Names {
		if m := after.current(name); m != nil {
			after.remove(m.ID)
		}
	}
	if after.size() == before.size() {
		return after, Accepted, nil
	}
	target := after.targetVoters(op.Servers)
	needed := len(target) == 0
	for _, s := range slices.Concat(before.targetVoters(op.Servers), target) {
		switch name := memberid.Name(s.ID); {
		case after.current(name) != nil:
			needed = needed || !containsName(target, name)
			if !containsName(remain, name) {
				remain = append(remain, s)
			}
		case before.current(name) != nil:
			needed = needed || containsName(target, name)
		}
	}
	switch {
	case needed:
		return nil, EvenVoters, remain
	case !hasQuorum(target):
		return nil, NoQuorum, target
	}
	return after, Accepted, target
}

func (op *Remove) evenVoters(r *Registry, remain []Server) Result {
	isMember := func(name string) bool { return r.current(name) != nil }
	advice := fmt.Sprintf("To put a new machine in its place: `lockctl member replace %s`", op.Names[slices.IndexFunc(op.Names, isMember)])
	for _, s := range slices.Backward(remain) {
		more := &Remove{Names: append(slices.Clone(op.Names), memberid.Name(s.ID)), Servers: op.Servers}
		if _, code, _ := more.decide(r); code == Accepted {
			advice += fmt.Sprintf(". To continue with %d: `lockctl member remove %s`", len(remain)-1,
				strings.Join(more.Names, " "))
			break
		}
	}
	if len(remain) == 0 {
		return result(EvenVoters, "no voter would remain. %s", advice)
	}
	return result(EvenVoters, "%d voters would remain, which tolerate no more failures than %d. %s", len(remain), len(remain)-1, advice)
}

func noQuorum(target []Server) Result {
	var down, commands []string
	for _, s := range target {
		if name := memberid.Name(s.ID); !s.Alive {
			down = append(down, name)
			commands = append(commands, fmt.Sprintf("`lockctl member replace %s`", name))
		}
	}
	return result(NoQuorum, "the cluster would stop, because most of its voters would be down: %s. Start them, or put new machines in their places first: %s",
		strings.Join(down, ", "), strings.Join(commands, ", "))
}
