package joblease

import (
	"context"
	"errors"
)

// ErrPaused is part of the cause of a loss if the process was too late for its keepalives.
var ErrPaused = errors.New("this process was paused")

// The Go client logs these messages, and lockctl replaces them with its own.
const (
	LogSessionLost      = "lockd: session lost"
	LogKeepaliveRefused = "lockd: keepalive refused"
	LogNoNode           = "lockd: no node is available; still trying"
)

type sessionKey struct{}

// OnSession returns a context with which the Go client calls opened for each session that a call opens. It does so in
// that call's goroutine, before the session gets a request.
func OnSession(ctx context.Context, opened func(id string)) context.Context {
	return context.WithValue(ctx, sessionKey{}, opened)
}

// ReportSession calls the function of OnSession, if ctx has one.
func ReportSession(ctx context.Context, id string) {
	if opened, ok := ctx.Value(sessionKey{}).(func(string)); ok {
		opened(id)
	}
}
