package httpapi

import (
	"cmp"
	"net/http"

	"lockd/api"
	"lockd/web"
)

// serveFile serves the web page. Its files are public: all that it shows comes from the API.
func serveFile(x *exchange, r *request) *api.Problem {
	content, contentType, found := web.File(cmp.Or(r.arg, web.Index))
	if !found {
		return unknownPath(x.r.URL.Path)
	}
	x.w.Header().Set("Content-Security-Policy", web.Policy)
	x.w.Header().Set("X-Content-Type-Options", "nosniff")
	x.w.Header().Set("Referrer-Policy", "same-origin")
	return x.write(http.StatusOK, 0, contentType, content)
}

// programOf returns the User-Agent of a request. For the node's own page it returns a name that says more
// than the "Mozilla/5.0" with which every browser begins.
func programOf(r *http.Request) string {
	if r.Header.Get("Sec-Fetch-Site") == "same-origin" {
		return "lockd-page"
	}
	return r.UserAgent()
}
