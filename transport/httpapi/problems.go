package httpapi

import (
	"strings"

	"lockd/api"
)

func unknownPath(path string) *api.Problem {
	return api.NewProblem(api.CodeNotFound, "there is no path "+path+"; GET /v1/openapi.yaml lists them all")
}

func wrongMethod(path string, allowed []string) *api.Problem {
	return api.NewProblem(api.CodeMethodNotAllowed, "the path "+path+" takes "+strings.Join(allowed, ", "))
}

func eventsGone() *api.Problem {
	return api.NewProblem(api.CodeTooOld,
		"the events after Last-Event-ID are gone from this node; read the state again and start a stream without it")
}
