// Package signin makes and checks the cookies with which the web page acts as a user.
//
// Browsers send a cookie to every port of its host, so a cookie alone must be worth nothing. Each
// sign-in therefore has a second part, the page key. The page keeps that in its local storage, which
// no other port can read, and sends it in a header. The cookie keeps the sign-in from scripts, and
// ends it with the browser.
//
// A cookie holds a Ticket in the clear, and a MAC over the ticket and the page key. It contains no
// API token. All nodes derive the MAC's key from the cluster key, so any of them accepts the cookie,
// and none stores anything. The caller must check that the ticket's token is still valid, and that
// the ticket was not signed out (access.Registry.IsSignedOut).
package signin
