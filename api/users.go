package api

import "time"

// The names of the users that every cluster has.
const (
	// UserRoot calls through the Unix socket of a node, and is admin.
	UserRoot = "root"
	// UserNobody calls without a token. Holds, requests and sessions of this user have no field user.
	UserNobody = "nobody"
)

// User is the answer to GET /v1/users/{name}.
type User struct {
	Name string `json:"name"`
	// Allow has the user's rules, such as "lock prod", in canonical form.
	Allow []string `json:"allow"`
	// FormerToken says that the token from before the last rotation still works.
	FormerToken bool `json:"former_token"`
	// Token describes the current token, and Former that from before the last rotation, even if it has expired.
	Token  TokenLife `json:"token,omitzero"`
	Former TokenLife `json:"former,omitzero"`
}

// TokenLife holds the dates of an API token.
type TokenLife struct {
	CreatedAt time.Time `json:"created_at,omitzero"`
	// ExpiresAt is absent if the token never expires.
	ExpiresAt time.Time `json:"expires_at,omitzero"`
	Expired   bool      `json:"expired,omitzero"`
	// LastUsedOn is a day in UTC, such as 2027-01-08.
	LastUsedOn string `json:"last_used_on,omitzero"`
}

// Expiry says when a new token expires. Set one field at most.
type Expiry struct {
	For   Duration  `json:"for,omitzero"`
	Until time.Time `json:"until,omitzero"`
}

// ExpiringToken is an API token that is in use, and expires within a week or has expired within a day.
type ExpiringToken struct {
	// User is absent unless the caller is that user or an admin.
	User      string    `json:"user,omitzero"`
	ExpiresAt time.Time `json:"expires_at"`
	// Former says that a rotation has replaced the token.
	Former bool `json:"former,omitzero"`
}

// UserList is a page of GET /v1/users, sorted by name.
type UserList struct {
	Users []User `json:"users"`
	// Next is the parameter after of the next page. It is absent on the last page.
	Next string `json:"next,omitzero"`
}

// UserAdd is the body of POST /v1/users.
type UserAdd struct {
	Name  string   `json:"name"`
	Allow []string `json:"allow"`
	// Token is made by the node if it is absent. A client that makes the token can repeat the
	// request after a lost answer.
	Token string `json:"token,omitzero"`
	// Without an Expiry, the token never expires.
	Expiry
}

// UserRules is the body of POST /v1/users/{name}/rules. Allow replaces all rules of the user.
type UserRules struct {
	Allow []string `json:"allow"`
}

// UserRotate is the body of POST /v1/users/{name}/rotate.
type UserRotate struct {
	// Now ends the former token at once. Otherwise it works for a week, or until the next rotation.
	Now bool `json:"now,omitzero"`
	// Token is as in UserAdd.
	Token string `json:"token,omitzero"`
	// Without an Expiry or Forever, the new token lasts as long as the one that it replaces was meant to.
	Expiry
	Forever bool `json:"forever,omitzero"`
}

// Credentials are all that a client needs. They are the answer to UserAdd and UserRotate, and the
// content of a credentials file. They are secret.
type Credentials struct {
	User  string `json:"user"`
	Token string `json:"token"`
	// Addresses are the client URLs of the members that answered when the credentials were made.
	Addresses []string `json:"addresses"`
	// CA has the certificates of the cluster's own authority, in PEM form. It is absent if the
	// node has no certificate of that authority.
	CA string `json:"ca,omitzero"`
	// ExpiresAt is when Token expires, and FormerExpiresAt when the token before it does. Both only inform people.
	ExpiresAt       time.Time `json:"expires_at,omitzero"`
	FormerExpiresAt time.Time `json:"former_expires_at,omitzero"`
}

// Done is the answer to a change that has no result but a sentence for people.
type Done struct {
	Detail string `json:"detail"`
}

// Access is the answer to GET /v1/access: who the caller is.
type Access struct {
	// Closed says that requests need a token.
	Closed bool     `json:"closed"`
	User   string   `json:"user"`
	Allow  []string `json:"allow"`
}

// Permission is the answer to GET /v1/can.
type Permission struct {
	Allowed bool `json:"allowed"`
	// Rule is the rule that allows it, if there is one. Allow has all rules of the user.
	Rule  string   `json:"rule,omitzero"`
	Allow []string `json:"allow"`
}

// Login is the body of POST /v1/login. Send either Token or the Code of a LoginLink.
type Login struct {
	Token string `json:"token,omitzero"`
	Code  string `json:"code,omitzero"`
}

// SignedIn is the answer to POST /v1/login.
type SignedIn struct {
	Detail string `json:"detail"`
	// PageKey is secret. The cookie counts only in requests that have it in HeaderPageKey.
	PageKey string `json:"page_key"`
}

// LoginLink is the answer to POST /v1/login/link.
type LoginLink struct {
	// URL is that of the web page. If the caller has a token, its fragment has a code that signs in as the
	// caller, once and within a minute.
	URL string `json:"url"`
}
