package readmodel

import (
	"slices"
	"strings"
	"time"

	"lockd/api"
	"lockd/fsm/access"
	"lockd/gate"
	"lockd/transport/httpapi/internal/problem"
)

func describeUser(u *access.User) api.User {
	return api.User{
		Name: u.Name, Allow: u.Rules.Strings(), FormerToken: u.Former != access.Hash{} && !u.FormerLife.Expired,
		Token: DescribeLife(u.Life), Former: DescribeLife(u.FormerLife),
	}
}

// DescribeLife returns the dates of a token.
func DescribeLife(l access.Life) api.TokenLife {
	described := api.TokenLife{Expired: l.Expired}
	if l.Made != 0 {
		described.CreatedAt = WallTime(l.Made)
	}
	if l.Until != 0 {
		described.ExpiresAt = WallTime(l.Until)
	}
	if l.Used != 0 {
		described.LastUsedOn = WallTime(l.Used).Format(time.DateOnly)
	}
	return described
}

func (t *tableReader) userList(q *Query) api.UserList {
	var page api.UserList
	byName := func(a, b *access.User) int { return strings.Compare(a.Name, b.Name) }
	for _, u := range slices.SortedFunc(t.users.All(), byName) {
		if u.Name <= q.After {
			continue
		}
		if len(page.Users) == q.Limit || t.isFull() {
			page.Next = page.Users[len(page.Users)-1].Name
			break
		}
		described := describeUser(u)
		t.countBytes(described.Allow...)
		page.Users = append(page.Users, described)
	}
	return page
}

// permission answers everybody about their own rules, and admins about those of others.
func (t *tableReader) permission(q *Query) any {
	user, found := t.userOf(q)
	if !found || user != q.Caller.User {
		if p := problem.CheckRule(t.users, q.Caller, access.Admin, gate.Name{}); p != nil {
			return p
		}
	}
	if !found {
		return problem.NoUser(q.User)
	}
	rules := t.users.RulesOf(user)
	answer := api.Permission{Allow: rules.Strings()}
	if rule, ok := rules.Allows(q.Verb, q.name()); ok {
		answer.Allowed, answer.Rule = true, rule.String()
	}
	return answer
}

// userOf returns the user that a query is about. By default that is the caller.
func (t *tableReader) userOf(q *Query) (user gate.User, found bool) {
	if q.User == "" {
		return q.Caller.User, true
	}
	return t.users.Lookup(q.User)
}
