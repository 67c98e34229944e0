package httpapi

import (
	"cmp"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/hashicorp/go-hclog"

	"lockd/api"
	"lockd/internal/hostname"
	"lockd/transport/httpapi/internal/admission"
)

// checkHost returns the problem of a request for a host that the node does not know. A web page
// may have its own name resolve to the node's address (DNS rebinding). To the browser, the node
// then belongs to the page, and the page could use locks. Only the name tells such a request. Names
// without a dot are names of a local network, of a service in Docker or of an upstream in nginx: no
// web page has one. Over TLS the browser finds out by itself, because the node has no certificate
// for the page's name.
func checkHost(r *http.Request, address string, known []string, logger hclog.Logger) *api.Problem {
	if !strings.HasPrefix(r.URL.Path, "/v1/") {
		return nil // health checks and metrics tell nothing of locks, and send all kinds of names
	}
	if r.TLS != nil || admission.IsLocal(r) {
		return nil
	}
	host := hostname.Canonical((&url.URL{Host: r.Host}).Hostname())
	_, err := netip.ParseAddr(host)
	_, domain, _ := strings.Cut(host, ".")
	if err == nil || !strings.Contains(host, ".") ||
		slices.Contains(known, host) || slices.Contains(known, "*."+domain) {
		return nil
	}
	logger.Warn(
		"refused a request for an unknown host; if it is a name of this node, start lockd with --allow-host",
		"host", host[:min(len(host), maxLoggedHostBytes)], "address", address)
	return api.NewProblem(api.CodeForbidden, fmt.Sprintf(
		"the header Host names %.100q, which this node does not know; "+
			"use its IP address or the name in its --advertise, or start lockd with --allow-host and this name", host))
}

// sameOrigin reports whether the request comes from a page of this server, or from no web page at
// all. Browsers send Sec-Fetch-Site, and old ones at least Origin.
func sameOrigin(r *http.Request) bool {
	switch r.Header.Get("Sec-Fetch-Site") {
	case "same-origin", "none":
		return true
	case "":
	default:
		return false
	}
	text := r.Header.Get("Origin")
	if text == "" {
		return true
	}
	origin, err := url.Parse(text)
	if err != nil || origin.Host == "" {
		return false
	}
	host := url.URL{Scheme: origin.Scheme, Host: r.Host}
	return strings.EqualFold(origin.Hostname(), host.Hostname()) && port(origin) == port(&host)
}

// port returns the port of u, or the default one of its scheme.
func port(u *url.URL) string {
	if u.Scheme == "https" {
		return cmp.Or(u.Port(), "443")
	}
	return cmp.Or(u.Port(), "80")
}
