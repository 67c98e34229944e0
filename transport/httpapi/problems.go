package httpapi

import (
	"net/http"
	"slices"
	"strings"

	"lockd/api"
)

func unknownPath(path string) *api.Problem {
	return api.NewProblem(api.CodeNotFound, "there is no path "+path+"; GET /v1/openapi.yaml lists them all")
}

func wrongMethod(path string, allowed []string) *api.Problem {
	p := api.NewProblem(api.CodeMethodNotAllowed, "the path "+path+" takes "+strings.Join(allowed, ", "))
	if slices.Equal(allowed, []string{http.MethodPost}) {
		p.Detail += "; nothing was done. If a redirect has changed the method, use the final URL. " +
			"To read a name, use ?ref= or ?key="
	} else if strings.HasPrefix(path, "/v1/locks/") || strings.HasPrefix(path, "/v1/keys/") {
		p.Detail += ". The commands are acquire and release. To renew a lock, POST /v1/sessions/SESSION/keepalive " +
			"with the session of its grant"
	}
	return p
}

func eventsGone() *api.Problem {
	return api.NewProblem(api.CodeTooOld,
		"the events after Last-Event-ID are gone from this node; read the state again and start a stream without it")
}
