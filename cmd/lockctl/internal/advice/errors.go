package advice

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"syscall"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/render"
	"lockd/internal/refusal"
)

// Explain says what went wrong and what to do. It returns "" if there is nothing to say.
func Explain(err error) string { return ExplainIn("lockctl", err) }

// ExplainIn is Explain for an error of command, such as "lockctl key get". A usage error points to its help.
func ExplainIn(command string, err error) string {
	own, isOwn := errors.AsType[*exit.Error](err)
	if err == nil || isOwn && own.Err == nil {
		return ""
	}
	// Usage errors begin with the command. Each message begins with "lockctl: " anyway.
	text := strings.TrimLeft(strings.TrimPrefix(render.ErrorText(err), "lockctl"), ": ")
	switch {
	case isOwn && own.Code == exit.Usage:
		return text + "\nTry: " + command + " --help"
	case errors.Is(err, client.ErrNoLeader) && errors.As(err, new(*explainedError)):
	case errors.Is(err, client.ErrNoLeader): // a node has answered, so the addresses are right
		return text + "\nThe cluster has no leader. \"lockctl status\" shows which nodes are missing."
	case errors.Is(err, syscall.ECONNREFUSED):
		return text + "\nIs the cluster running? Does LOCKD_ADDR (or --addr) name its client URLs? cron, sudo and " +
			"systemd do not pass it on, and it overrides the addresses in credentials. \"make cluster\" starts a " +
			"local cluster, and \"sudo systemctl start lockd\" an installed node."
	}
	return text
}

// Access describes how lockctl has tried to reach the cluster.
type Access struct {
	// SocketDenied says that lockctl would have used the Unix socket of a node, if it were root.
	SocketDenied bool
	// FromCredentials says that the addresses are those in the credentials.
	FromCredentials bool
	// Unconfigured says that no setting names a cluster, and that no socket was found.
	Unconfigured bool
}

// SayRemedies says how else commandLine could reach the cluster, if err and its exit code call for that.
func (a Access) SayRemedies(out *render.Printer, commandLine string, err error, code int) {
	lacksAccess := Explain(err) != "" && (code == exit.Denied || code == exit.NoQuorum)
	if lacksAccess && a.SocketDenied {
		out.Say("a node runs on this machine. Set LOCKD_CREDENTIALS, or run: sudo %s", commandLine)
	} else if lacksAccess && a.Unconfigured && !errors.Is(err, client.ErrNoLeader) {
		out.Say("no cluster is configured, so lockctl has tried this machine. " +
			"Set LOCKD_CREDENTIALS to the file that an admin makes with \"lockctl user add\"")
	}
	switch {
	case errors.As(err, new(x509.HostnameError)):
		out.Say("the node's certificate does not name this address. Use one that it names, in LOCKD_ADDR; " +
			"\"sudo lockctl check\" on a node says how to fix that for all clients")
	case errors.As(err, new(x509.UnknownAuthorityError)):
		out.Say("the node's certificate is from an authority that this client does not know. With tls-cert, give " +
			"its authority in LOCKD_CACERT; after a new cluster key or a restore, get new credentials " +
			"(sudo lockctl user refresh FILE)")
	case errors.As(err, new(*tls.CertificateVerificationError)):
		out.Say("look at the node's certificate, and at the clocks. If a node has a new name, save \"lockctl ca\" again")
	case a.FromCredentials && errors.Is(err, client.ErrUnreachable) && !errors.Is(err, client.ErrNoLeader):
		out.Say("if members were replaced, the addresses in the credentials are out of date: get new ones " +
			"(sudo lockctl user refresh FILE)")
	}
}

// Refusal turns the API's refusal into an error for people. With -o json it also
// prints the API's own error to stdout.
func Refusal(out *render.Printer, err error) error {
	refused, ok := errors.AsType[*client.Error](err)
	if !ok || errors.As(err, new(*exit.Error)) {
		return err
	}
	code := exit.Code(context.Background(), err)
	if code == exit.NoQuorum {
		return err
	}
	if out.Format == render.FormatJSON && refused.Problem.Code != "" {
		if err := out.PrintJSON(&refused.Problem); err != nil {
			return err
		}
	}
	text := RefusalText(err)
	if code == exit.Denied && refused.Problem.User == "" && !errors.As(err, new(*explainedError)) {
		text = render.ErrorText(err) // each node, or a proxy before it, may say something else
	}
	return exit.With(code, errors.New(text))
}

// RefusalText says what was refused. err must wrap a client.Error.
func RefusalText(err error) string {
	if explained, ok := errors.AsType[*explainedError](err); ok {
		return explained.text
	}
	refused, _ := errors.AsType[*client.Error](err)
	p := &refused.Problem
	if field := refusal.UnknownField(p); field != "" {
		return fmt.Sprintf("%s: the node is too old for the field %q; upgrade the cluster", p.Code, field)
	}
	text := p.Detail
	switch {
	case p.Code == api.CodeSuperseded && p.Ref != "":
		text = outdatedBuild(p)
	case p.BuildNumber != 0 && p.BuildNumber == p.SupersededByBuild:
		text += ownBuildHint
	case p.Code == api.CodeDeadlock:
		text = cycleText(p)
	}
	if step, found := nextSteps[p.Code]; found {
		text += "\n" + step
	}
	return string(p.Code) + ": " + text
}

func cycleText(p *api.Problem) string {
	if len(p.Cycle) == 0 {
		return p.Detail
	}
	return "waiting would close a cycle: " + strings.Join(p.Cycle, " -> ")
}

// DeadlockOfJob says why "lockctl run" may not wait for names. Unlike a script, a job cannot release a lock early.
func DeadlockOfJob(p *api.Problem, names string) string {
	return fmt.Sprintf("%s: %s\nA holder of %s waits for this job, perhaps through other jobs. Take locks in the same "+
		"order everywhere, or name them all in one \"lockctl run\"", p.Code, cycleText(p), names)
}

const releaseStep = "`lockctl runs show RUN` lists what a run holds and waits for. If it can do without a name: " +
	"`lockctl lock release REF --run-id RUN` or `lockctl key release KEY --run-id RUN`"

// nextSteps names the commands for the refusals whose detail only describes them.
var nextSteps = map[api.Code]string{
	api.CodeDeadlock:        "To avoid a cycle, take locks in the same order everywhere. " + releaseStep,
	api.CodeAlreadyWaiting:  releaseStep,
	api.CodeLimitMismatch:   releaseStep,
	api.CodeSessionNotFound: "`lockctl session open --ttl DURATION` opens a new session",
	api.CodeTooManyFreezes: "`lockctl freezes` lists them. Remove one that is no longer needed with " +
		"`lockctl unfreeze REF --id ID`, or replace it with `lockctl freeze REF --id ID --reason TEXT`",
	api.CodeTooManyResources: "`lockctl resource list` lists them. Remove those that are no longer in use with " +
		"`lockctl resource remove REF...`",
	api.CodeUpgradeRefused: "On that node, run `sudo systemctl start lockd` if it is stopped, or install the new " +
		"build and run `sudo lockd restart`. Only if its machine or its data are lost: `lockctl member replace NAME`",
}

// TransferFailed adds what to do to an error of client.LeaderTransfer.
func TransferFailed(err error) error {
	if refused, ok := errors.AsType[*client.Error](err); ok && refused.Problem.Code == api.CodeInvalidRequest {
		return &explainedError{err, RefusalText(err) + "\n`lockctl status` lists the members"}
	}
	return MayHaveLeader(err, "\n\"lockctl status\" shows the leader, and the voters that are ready to take over.")
}

// MayHaveLeader is for a command that may get no_leader although the cluster has one. hint replaces the usual one.
func MayHaveLeader(err error, hint string) error {
	if errors.Is(err, client.ErrNoLeader) {
		return &explainedError{err, render.ErrorText(err) + hint}
	}
	return err
}

// ProfileFailed adds what to do to an error of client.Profile for node, which may be empty.
func ProfileFailed(err error, node string) error {
	if errors.Is(err, client.ErrConfig) && node != "" {
		return exit.Usagef("--node: %w; add --addr with the URL that `lockctl status` shows for it", err)
	}
	if errors.Is(err, client.ErrConfig) {
		return exit.Usagef("--node: %w", err)
	}
	return err
}

// ProxyHint names, on a new line, the proxy that lies between lockctl and addrs. It is empty if there is none.
func ProxyHint(addrs []string) string {
	var proxy *url.URL
	var hosts []string
	variable := ""
	for _, addr := range addrs {
		node, err := url.Parse(addr)
		if err != nil {
			continue
		}
		if found, _ := http.ProxyFromEnvironment(&http.Request{URL: node}); found != nil {
			proxy, hosts, variable = found, append(hosts, node.Hostname()), strings.ToUpper(node.Scheme)+"_PROXY"
		}
	}
	if proxy == nil {
		return ""
	}
	return fmt.Sprintf("\nlockctl reaches the cluster through the proxy %s in %s, which may have failed. "+
		"NO_PROXY=%s avoids it", proxy.Host, variable, strings.Join(slices.Compact(hosts), ","))
}
