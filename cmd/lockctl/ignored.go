package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"lockd/client"
)

// connectionFlags say where the cluster is, and how lockctl authenticates there.
const connectionFlags = "addr credentials token-file cacert client-cert client-key"

// An ignoredFlags lists flags that would have no effect. Names are separated by spaces, and commands by commas.
type ignoredFlags struct {
	commands, flags, because string
	// with limits the row to a line that has this flag, and without to a line that has none of these.
	with, without string
}

// allIgnoredFlags has those that the command line alone shows. checkConnectionFlags has those that depend on the
// addresses.
var allIgnoredFlags = []ignoredFlags{
	{commands: "fence,snapshot inspect,audit verify,completion,man", flags: connectionFlags + " timeout",
		because: "this command does not contact a cluster"},
	{commands: "run,ssh,fence,ca,completion,man", flags: "output", because: "this command has only one format"},
	{commands: "member invite,member replace,member remove,ca", flags: "token-file", because: socketNeedsNoToken},
	{commands: "user refresh", flags: "credentials token-file", because: "this command uses the token in FILE"},
	{commands: "fence", with: "reset", flags: "wait-all signal kill-after kill-mode", because: "--reset runs nothing"},
	{commands: "release,key release", without: "user token", flags: "reason",
		because: "only a release of another user's hold (--user) records a reason"},
	{commands: "key release", with: "user", flags: "session", because: "--user releases only holds without a session"},
	{commands: "history", with: "breaks", flags: "key", because: "--breaks shows both keys and references"},
}

const socketNeedsNoToken = "the Unix socket of a node needs no token"

// checkFlags returns an error for a flag that the command would ignore. An empty value usually comes from a variable
// that is not set, and must not select another cluster.
func checkFlags(c *cli.Context) error {
	for flag := range strings.FieldsSeq(connectionFlags + " socket") {
		isEmptyList := flag == "addr" && len(client.SplitAddrs(c.String(flag))) == 0
		if c.IsSet(flag) && (isEmptyList || strings.TrimSpace(c.String(flag)) == "") {
			return fmt.Errorf("--%s is empty: give it a value, or leave it out", flag)
		}
	}
	if c.IsSet("token") && c.Uint64("token") == 0 {
		return errors.New("--token 0: fencing tokens begin at 1")
	}
	command := strings.TrimPrefix(c.Command.HelpName, "lockctl ")
	for _, row := range allIgnoredFlags {
		isNamed := slices.Contains(strings.Split(row.commands, ","), command)
		hasWith := row.with == "" || c.IsSet(row.with) && c.String(row.with) != "false"
		if !isNamed || !hasWith || slices.ContainsFunc(strings.Fields(row.without), c.IsSet) {
			continue
		}
		for flag := range strings.FieldsSeq(row.flags) {
			if c.IsSet(flag) {
				return fmt.Errorf("--%s has no effect, because %s: leave it out", flag, row.because)
			}
		}
	}
	return nil
}
