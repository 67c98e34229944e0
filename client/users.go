package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"math"
	"net/url"

	"lockd/api"
	"lockd/internal/usertoken"
)

// Each method in this file makes one call of the HTTP API, like those in calls.go. All but Access and
// Can are for admins.

func userPath(name string) string { return "/v1/users/" + url.PathEscape(name) }

// newToken makes a token here, so that its request can be repeated after a lost answer.
func newToken() string {
	token, _ := usertoken.New(rand.Reader) // crypto/rand never fails
	return token
}

// UserAdd adds a user with rules such as "lock prod", whose token never expires. Only the answer has the token.
func (c *Client) UserAdd(ctx context.Context, name string, allow ...string) (*api.Credentials, error) {
	return c.UserAddWith(ctx, api.UserAdd{Name: name, Allow: allow})
}

// UserAddWith is UserAdd with all fields of the request.
func (c *Client) UserAddWith(ctx context.Context, r api.UserAdd) (*api.Credentials, error) {
	r.Token = cmp.Or(r.Token, newToken())
	return post[api.Credentials](ctx, c, "/v1/users", r, true, 0)
}

// UserRotate gives a user a new token. The former one works for a week or until the next rotation, unless now is set.
func (c *Client) UserRotate(ctx context.Context, name string, now bool) (*api.Credentials, error) {
	return c.UserRotateWith(ctx, name, api.UserRotate{Now: now})
}

// UserRotateWith is UserRotate with all fields of the request.
func (c *Client) UserRotateWith(ctx context.Context, name string, r api.UserRotate) (*api.Credentials, error) {
	r.Token = cmp.Or(r.Token, newToken())
	return post[api.Credentials](ctx, c, userPath(name)+"/rotate", r, true, 0)
}

// UserSet replaces all rules of a user.
func (c *Client) UserSet(ctx context.Context, name string, allow ...string) (*api.Done, error) {
	return post[api.Done](ctx, c, userPath(name)+"/rules", api.UserRules{Allow: allow}, true, 0)
}

// UserRemove removes a user. The user's sessions expire, and holds without a session stay.
func (c *Client) UserRemove(ctx context.Context, name string) (*api.Done, error) {
	return remove[api.Done](ctx, c, "", userPath(name))
}

// UserGet reads one user.
func (c *Client) UserGet(ctx context.Context, name string) (*api.User, error) {
	return get[api.User](ctx, c, userPath(name), nil)
}

// UserList reads all users.
func (c *Client) UserList(ctx context.Context) (*api.UserList, error) {
	return getAll(ctx, c, "/v1/users", Page{Limit: math.MaxInt}, nil, func(all, page *api.UserList) (int, string) {
		all.Users, all.Next = append(all.Users, page.Users...), page.Next
		return len(all.Users), all.Next
	})
}

// Access reads who the client is, and whether the cluster needs tokens.
func (c *Client) Access(ctx context.Context) (*api.Access, error) {
	return get[api.Access](ctx, c, "/v1/access", nil)
}

// AccessClose makes the cluster refuse requests without a token, for good.
func (c *Client) AccessClose(ctx context.Context) (*api.Done, error) {
	return post[api.Done](ctx, c, "/v1/access/close", struct{}{}, false, 0)
}

// Can reads whether a user may read, lock or break a name, or is admin. Only admins may ask about
// other users.
func (c *Client) Can(ctx context.Context, user, verb string, name api.Name) (*api.Permission, error) {
	return get[api.Permission](ctx, c, "/v1/can", nil, "user", user, "verb", verb, "key", name.Key, "ref", name.Ref)
}
