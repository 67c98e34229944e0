package main

import (
	"strings"
	"time"

	"lockd/api"
	"lockd/cmd/lockctl/internal/render"
)

// The tables of all answers. Scripts count their columns in "-o plain": new columns
// go to the end. Package render has the columns of holds, and says how a column looks to people.

// show returns a function that takes the results of a call. It prints the answer with table, or returns
// the error.
func show[T any](a *app, table func(T) *render.Table) func(T, error) error {
	return func(answer T, err error) error {
		if err != nil {
			return err
		}
		return a.out.Print(answer, table(answer))
	}
}

func sessionsTable(got *api.SessionList) *render.Table {
	t := &render.Table{Columns: []string{
		"SESSION", "TTL", "LEASE", "OPENED", "HOLDS", "WAITS", "LOST", "CLIENT", "USER",
	}}
	for _, s := range got.Sessions {
		t.Add(s.ID, render.Span(s.TTLMS), render.OptionalSpan(s.ExpiresInMS), s.OpenedAt.Local().Format(time.DateTime), s.Holds, s.Requests, s.Lost, render.Client(s.Client), s.User)
	}
	return t
}

// usersTable says under TOKENS how many of a user's tokens work.
func usersTable(users ...api.User) *render.Table {
	t := &render.Table{Columns: []string{
		"USER", "TOKENS", "ALLOW", "CREATED", "EXPIRES", "LAST_USED", "FORMER_EXPIRES", "FORMER_LAST_USED",
	}}
	for _, u := range users {
		tokens := 0
		if !u.Token.Expired {
			tokens++
		}
		if u.FormerToken {
			tokens++
		}
		t.Add(u.Name, tokens, strings.Join(u.Allow, "; "),
			render.Time(u.Token.CreatedAt), render.Time(u.Token.ExpiresAt), u.Token.LastUsedOn,
			render.Time(u.Former.ExpiresAt), u.Former.LastUsedOn)
		if u.Token.ExpiresAt.IsZero() {
			t.Reword("EXPIRES", "never")
		} else if u.Token.Expired {
			t.Reword("EXPIRES", "expired "+render.Time(u.Token.ExpiresAt))
		}
	}
	return t
}

func accessTable(got *api.Access) *render.Table {
	t, state := &render.Table{Columns: []string{"CLUSTER", "USER", "ALLOW"}}, "open"
	if got.Closed {
		state = "closed"
	}
	t.Add(state, got.User, strings.Join(got.Allow, "; "))
	return t
}
