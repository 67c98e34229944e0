package httpapi

import (
	"fmt"
	"strings"

	"lockd/api"
)

func unknownPath(path string) *api.Problem {
	return api.NewProblem(api.CodeNotFound, "there is no path "+path+"; GET /v1/openapi.yaml lists them all")
}

func wrongMethod(path string, allowed []string) *api.Problem {
	return api.NewProblem(api.CodeMethodNotAllowed, "the path "+path+" takes "+strings.Join(allowed, ", "))
}

func unknownHost(host string) *api.Problem {
	return api.NewProblem(api.CodeForbidden, fmt.Sprintf(
		"the header Host names %.100q, which this node does not know; "+
			"use its IP address or the name in its --advertise, or start lockd with --allow-host and this name", host))
}

func eventsGone() *api.Problem {
	return api.NewProblem(api.CodeTooOld,
		"the events after Last-Event-ID are gone from this node; read the state anew and start a stream without it")
}
