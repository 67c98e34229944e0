package httpapi

import (
	"net"
	"net/http"
	"net/url"
	"slices"

	"lockd/api"
	"lockd/transport/httpapi/internal/operation"
)

// authorityHandler serves the certificates of the cluster's own CA. They are not secret.
type authorityHandler struct{ *Config }

// serveOriginal serves the CA as credentials contain it.
func (h *authorityHandler) serveOriginal(x *exchange, _ *request) *api.Problem {
	if h.Membership == nil {
		return noAuthority()
	}
	text, err := h.Membership.ClientAuthority()
	if err != nil {
		return operation.NodeProblem(err, nil)
	}
	return x.write(http.StatusOK, 0, api.ContentPEM, text)
}

// serveConstrained serves a copy that permits the hosts of all members. It needs no quorum.
// Of a member that does not respond, it knows only the peer address.
func (h *authorityHandler) serveConstrained(x *exchange, _ *request) *api.Problem {
	if h.Membership == nil {
		return noAuthority()
	}
	hosts := slices.Clone(h.Hosts)
	for _, m := range h.Node.Status(x.r.Context()).Members {
		hosts = append(hosts, m.Hosts...)
		if u, err := url.Parse(m.ClientURL); err == nil && u.Host != "" {
			hosts = append(hosts, u.Hostname())
		}
		if host, _, err := net.SplitHostPort(h.Membership.Address(m.ID)); err == nil {
			hosts = append(hosts, host)
		}
	}
	text, err := h.Membership.ConstrainedAuthority(hosts)
	if err != nil {
		return operation.NodeProblem(err, nil)
	}
	return x.write(http.StatusOK, 0, api.ContentPEM, text)
}

func noAuthority() *api.Problem {
	return api.NewProblem(api.CodeNotFound, "this node has no cluster key, and so no CA")
}
