package cmdutil

import (
	"context"
	"time"

	"github.com/urfave/cli/v2"

	"lockd/cmd/lockctl/internal/cmdline"
)

// A Command is all that lockctl knows about one of its commands. The help, the manual pages and the completion are
// made from it.
type Command struct {
	Name, Usage, ArgsUsage string
	// Description ends with examples, which are indented by two spaces.
	Description string
	Hidden      bool
	// Layout is for a command whose flags need several headings.
	Layout *cmdline.Layout

	// Flags write their values into the command's options, by Destination or by Optional.Set.
	Flags []cli.Flag
	// Least and Most bound the number of arguments. Most may be Many. A command with a Tail counts by itself.
	Least, Most int
	Tail        cmdline.Tail
	// TakesNames says that the arguments are keys or references. It adds --literal, which a pattern needs.
	TakesNames bool
	// Formats are the values of --output. The default is render.Formats.
	Formats []string
	// Unused lists further common flags that the command refuses.
	Unused []Unused
	// OnUsageError may replace the error of a flag.
	OnUsageError func(error) error
	Complete     Completer

	Reach Reach
	// Wait points to the time for which the command may stand in a queue, beyond --timeout.
	Wait *time.Duration
	// ClientName replaces the name by which the cluster knows lockctl.
	ClientName string
	// KeepsCA says that --cacert has an effect even without TLS, because it goes into a file.
	KeepsCA bool
	// JudgesCredentials says that the command itself reports credentials that are out of date.
	JudgesCredentials bool

	Run Work
	// Subcommands make the command a group, which does nothing itself.
	Subcommands []*Command
}

// Work does what a command is for. ctx ends with a signal, and if Call.Cluster is set, also with the timeout.
type Work func(ctx context.Context, c *Call) error

// Many is the Most of a command that takes any number of arguments.
const Many = -1

// Reach says how a command gets to the cluster.
type Reach int

const (
	// Connected gives Run a client.
	Connected Reach = iota
	// BySocket gives Run a client for the Unix socket of a node on this machine, and adds --socket.
	BySocket
	// EitherWay is for a command that only reads, and chooses between Call.RequestBySocket and Call.Request.
	EitherWay
	// ByItself leaves it to Run whether and when to connect.
	ByItself
	// Offline refuses the flags that name a cluster.
	Offline
)

// Unused names common flags that would have no effect, separated by spaces.
type Unused struct{ Flags, Because string }

// OneFormat is for a command that prints no answer.
func OneFormat() Unused { return Unused{"output", "this command has only one format"} }

// NoToken is for a command that asks a node through its Unix socket.
func NoToken() Unused { return Unused{"token-file", "the Unix socket of a node needs no token"} }

// Group returns a command that only has others below it.
func Group(name, usage string, commands ...*Command) *Command {
	return &Command{Name: name, Usage: usage, Subcommands: commands}
}

// A Section is a heading of "lockctl --help" with its commands.
type Section struct {
	Title    string
	Commands []*Command
}

func (d *Command) hasSocketFlag() bool { return d.Reach == BySocket || d.Reach == EitherWay }

// unused returns all common flags that d refuses.
func (d *Command) unused() []Unused {
	switch d.Reach {
	case Offline:
		return append([]Unused{{connectionFlags + " timeout", "this command does not contact a cluster"}}, d.Unused...)
	case BySocket:
		return append([]Unused{NoToken()}, d.Unused...)
	}
	return d.Unused
}
