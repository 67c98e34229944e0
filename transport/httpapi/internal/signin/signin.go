package signin

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"time"

	"lockd/api"
	"lockd/fsm/access"
	"lockd/gate"
)

// Lasts is how long a sign-in works.
const Lasts = 12 * time.Hour

// A Ticket says as whom a browser has signed in.
type Ticket struct {
	Token access.Token
	Until gate.Wall
}

// ID tells the ticket from the user's others.
func (t Ticket) ID() access.SignIn { return access.SignIn(t.Until) }

// ticketFormat uses only characters that a cookie may contain. So does a user's id, which comes last.
const ticketFormat = "%d:%d:%s"

// Cookies are those of one cluster. They are safe for concurrent use.
type Cookies struct {
	// Scope tells apart the users of the same keys. A restored cluster has them, but has forgotten the last sign-outs.
	Scope string
	// Keys returns the keys that are accepted. The first one signs.
	Keys func() [][]byte
}

// Issue returns the cookie for a ticket in response to r, and the page key without which it is useless.
func (c Cookies) Issue(r *http.Request, t Ticket) (cookie *http.Cookie, pageKey string) {
	pageKey = rand.Text()
	ticket := fmt.Sprintf(ticketFormat, t.Until, t.Token.Serial, t.Token.User)
	cookie = c.empty(r, pageKey)
	cookie.Value = c.sign(c.Keys()[0], pageKey, ticket) + ":" + ticket
	return cookie, pageKey
}

// Deletion returns a cookie that deletes the one which belongs to the page key of r, or nil if r has no page key.
func (c Cookies) Deletion(r *http.Request) *http.Cookie {
	pageKey := r.Header.Get(api.HeaderPageKey)
	if pageKey == "" {
		return nil
	}
	cookie := c.empty(r, pageKey)
	cookie.MaxAge = -1
	return cookie
}

// Read returns the ticket of a request that has a genuine cookie and its page key. The ticket may have expired.
func (c Cookies) Read(r *http.Request) (t Ticket, found bool) {
	pageKey := r.Header.Get(api.HeaderPageKey)
	if pageKey == "" {
		return t, false
	}
	cookie, err := r.Cookie(c.name(pageKey))
	if err != nil {
		return t, false
	}
	signature, ticket, _ := strings.Cut(cookie.Value, ":")
	for _, key := range c.Keys() {
		if hmac.Equal([]byte(signature), []byte(c.sign(key, pageKey, ticket))) {
			_, err := fmt.Sscanf(ticket, ticketFormat, &t.Until, &t.Token.Serial, &t.Token.User)
			return t, err == nil
		}
	}
	return t, false
}

// empty returns a cookie that lasts until the browser closes. It has no Path, so that browsers send it below /v1, even
// behind a proxy that adds a prefix.
func (c Cookies) empty(r *http.Request, pageKey string) *http.Cookie {
	return &http.Cookie{
		Name: c.name(pageKey), HttpOnly: true, SameSite: http.SameSiteStrictMode,
		Secure: r.TLS != nil || strings.HasPrefix(r.Header.Get("Origin"), "https:"),
	}
}

// name depends on the page key, so that a sign-in at another port of the host does not replace this one.
func (c Cookies) name(pageKey string) string {
	sum := sha256.Sum256([]byte(pageKey))
	return fmt.Sprintf("lockd_%x", sum[:6])
}

func (c Cookies) sign(key []byte, pageKey, ticket string) string {
	mac := hmac.New(sha256.New, key)
	_, _ = fmt.Fprintf(mac, "%q%q%q", c.Scope, pageKey, ticket) // never fails
	return base64.RawURLEncoding.EncodeToString(mac.Sum(nil))
}
