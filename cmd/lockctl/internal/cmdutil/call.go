package cmdutil

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/health"
	"lockd/cmd/lockctl/internal/render"
	"lockd/cmd/lockctl/internal/run"
	"lockd/internal/patience"
)

// A Call is what a command works with, besides its options.
type Call struct {
	*Host
	// Name is the whole name of the command, such as "lockctl key get".
	Name string
	// Args include those after "--", unless the command has a Tail.
	Args []string
	// Literal is --literal of a command that TakesNames.
	Literal bool
	// Cluster is set during a Request.
	Cluster *client.Client
	// Untimed ends only with a signal. It is for work that the timeout must not count, such as a question.
	Untimed context.Context

	command *Command
}

// Request connects, and calls do. The cluster has --timeout to answer, beyond the command's Wait.
func (c *Call) Request(do Work) error { return c.request(nil, do) }

// request is Request with a client whose configuration change has adapted.
func (c *Call) request(change func(*client.Config), do Work) error {
	var wait time.Duration
	if c.command.Wait != nil {
		wait = *c.command.Wait
	}
	return c.WithCluster(change, func(ctx context.Context, c *Call) error {
		ctx, cancel := c.WithTimeout(ctx, wait)
		defer cancel()
		err := advice.Refusal(c.Out, advice.Occupied(c.Untimed, c.Cluster, do(ctx, c)))
		if !c.command.JudgesCredentials {
			health.NoteOldCredentials(ctx, c.Out, c.Cluster, c.Link.Config, err)
		}
		return err
	})
}

// WithCluster sets Cluster while it calls do, without a timeout. change may adapt the client's configuration.
func (c *Call) WithCluster(change func(*client.Config), do Work) (err error) {
	if c.Cluster, err = c.Link.Connect(c.Untimed, change); err != nil {
		return err
	}
	defer func() { _ = c.Cluster.Close(c.Untimed) }() // it has no session that could fail to end
	return do(c.Untimed, c)
}

// maxCommandTime is how long lockctl waits while a node is working on its command, beyond --wait. "run"
// needs two commands to take a lock, and a node may work on each for 25 s.
const maxCommandTime = time.Minute

// WithTimeout returns a context that is done after wait and --timeout. Without that flag, it lasts longer while a node
// is working on a command.
func (c *Call) WithTimeout(ctx context.Context, wait time.Duration) (context.Context, context.CancelFunc) {
	if c.Link.HasOwnTimeout {
		return patience.WithFixedTimeout(ctx, wait+c.Link.Timeout)
	}
	return patience.WithTimeout(ctx, wait+run.DefaultTimeout, run.DefaultTimeout, wait+maxCommandTime)
}

// BeforeChange returns the context in which to read what a command is about to replace, because the cluster does not
// return that. It leaves most of --timeout to the change.
func (c *Call) BeforeChange(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, c.Link.Timeout/3)
}

// UsesSocket reports whether Cluster is reached through a Unix socket.
func (c *Call) UsesSocket() bool {
	return slices.ContainsFunc(c.Cluster.Addrs(), func(addr string) bool { return strings.HasPrefix(addr, "unix:") })
}

// NoEffect refuses a flag that the command would ignore beside its other flags.
func (c *Call) NoEffect(flag, because string) error {
	return exit.Usagef("%s: %v", c.Name, noEffect(flag, because))
}

// PrintChange prints the response to a change, or returns its error.
func (c *Call) PrintChange(got *api.Done, err error) error {
	if err != nil {
		return err
	}
	return c.Out.PrintLines(got, got.Detail)
}

// SayMore says how to continue a list, unless next is empty.
func (c *Call) SayMore(next string) {
	if next != "" {
		c.Out.Say("there are more: add --after %s", render.Pasteable(next))
	}
}

// Show returns a function that takes the results of a call. It prints the answer with table, or returns the error.
// Scripts count the columns in "-o plain", so a new column goes to the end.
func Show[T any](c *Call, table func(T) *render.Table) func(T, error) error {
	return func(answer T, err error) error {
		if err != nil {
			return err
		}
		return c.Out.Print(answer, table(answer))
	}
}

// ThisClient describes lockctl for the record of what an operator has done.
func ThisClient() *api.Client {
	host, _ := os.Hostname() // a machine without a name has none in the history
	return &api.Client{
		Name: render.Printable(filepath.Base(os.Args[0])), Host: render.Printable(host), PID: uint32(os.Getpid()),
	}
}
