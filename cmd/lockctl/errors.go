package main

import (
	"context"
	"errors"
	"strings"
	"syscall"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/render"
)

// explain says what went wrong and what to do. It returns "" if there is nothing to say.
func explain(err error) string {
	own, isOwn := errors.AsType[*exit.Error](err)
	if err == nil || isOwn && own.Err == nil {
		return ""
	}
	// Usage errors begin with the command. Each message begins with "lockctl: " anyway.
	text := strings.TrimLeft(strings.TrimPrefix(err.Error(), "lockctl"), ": ")
	switch {
	case isOwn && own.Code == exit.Usage:
		return text + "\nTry: lockctl --help"
	case errors.Is(err, client.ErrNoLeader): // a node has answered, so the addresses are right
		return text + "\nThe cluster has no leader. \"lockctl status\" shows which nodes are missing."
	case errors.Is(err, syscall.ECONNREFUSED):
		return text + "\nIs the cluster running? Does LOCKD_ADDR (or --addr) name its client URLs? cron, sudo and systemd do not pass it on, and it wins over the addresses in credentials. \"make cluster\" starts a local cluster, and \"sudo lockd init\" an installed one."
	}
	return text
}

// refusal turns the API's refusal into an error for people. With -o json it also
// prints the API's own error to stdout.
func (a *app) refusal(err error) error {
	refused, ok := errors.AsType[*client.Error](err)
	if !ok || errors.As(err, new(*exit.Error)) {
		return err
	}
	code := exit.Code(context.Background(), err)
	if code == exit.NoQuorum {
		return err
	}
	if a.out.Format == render.FormatJSON && refused.Problem.Code != "" {
		if err := a.out.PrintJSON(&refused.Problem); err != nil {
			return err
		}
	}
	text := refusalText(&refused.Problem)
	if code == exit.Denied && refused.Problem.User == "" {
		text = err.Error() // each node, or a proxy before it, may say something else
	}
	if explained, ok := errors.AsType[*explainedError](err); ok {
		text = explained.text
	}
	return exit.With(code, errors.New(text))
}

// refusalText says what was refused and who is in the way.
func refusalText(p *api.Problem) string {
	// lockctl misspells no field. Version 0.1.0 has no code for an unknown one.
	field, _, found := strings.Cut(p.Detail, " is unknown; leave it out")
	if found && p.Code == api.CodeInvalidRequest {
		return string(p.Code) + ": the node is too old for the " + field + "; upgrade the cluster"
	}
	var reasons []string
	if p.Key != "" && p.Code == api.CodeOccupied {
		reasons = append(reasons, render.Conflict("key "+render.Name(p.Key), p.Holders))
	}
	for _, c := range p.Conflicts {
		reasons = append(reasons, render.Conflict(render.Name(c.Ref), c.Holders))
	}
	if len(p.Cycle) > 0 {
		reasons = append(reasons, "waiting would close a cycle: "+strings.Join(p.Cycle, " -> "))
	}
	if len(reasons) == 0 || p.Removed {
		reasons = []string{p.Detail}
	}
	return string(p.Code) + ": " + strings.Join(reasons, "; ")
}
