package cmdline

import (
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/locks"
)

var (
	// nameTakers are the commands whose arguments are names.
	nameTakers = strings.Split("run,hold,lock acquire,key acquire,freeze,why,history,break,promote,release,lock get,"+
		"lock release,lock downgrade,key get,key release,unfreeze,freezes,resource list,list,lock list,key list,"+
		"watch,top,losses", ",")
	// selfCheckers need only the flag.
	selfCheckers = []string{"user add", "user set", "resource set", "resource apply"}
)

// addLiteralFlag gives c the flag that turns the checks of its names off.
func addLiteralFlag(c *cli.Command) {
	if !slices.Contains(slices.Concat(nameTakers, selfCheckers), strings.TrimPrefix(c.HelpName, "lockctl ")) {
		return
	}
	at := len(c.Flags)
	if tree := slices.IndexFunc(c.Flags, func(f cli.Flag) bool { return f.Names()[0] == "tree" }); tree >= 0 {
		at = tree + 1 // in the same group of the help
	}
	flag := &cli.BoolFlag{Name: "literal", Usage: "accept input that looks like a mistake, such as 'a/*'"}
	c.Flags = slices.Concat(c.Flags[:at], []cli.Flag{flag}, c.Flags[at:])
}

func (l *Line) checkNames(c *cli.Context) error {
	if !slices.Contains(nameTakers, strings.TrimPrefix(l.name, "lockctl ")) || c.Bool("literal") {
		return nil
	}
	names := c.Args().Slice()
	if l.name != "lockctl run" {
		names = append(names, l.AfterDashes...)
	}
	return advice.CheckNames(locks.RuleForAll, names...)
}
