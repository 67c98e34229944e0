package request

import (
	"github.com/urfave/cli/v2"

	"lockd/cmd/lockctl/internal/cmdutil"
)

// Flags has the flags that several commands describe in the same words. A command whose help differs binds the field
// itself.
type Flags struct {
	RunID, Session, TTL, Persistent, Wait, BuildNumber, MinHold, Reason cli.Flag
	Limit, Any, Where, Select, First, Through, Shared, Tree             cli.Flag
}

// Flags returns new flags that write into a.
func (a *Acquire) Flags() Flags {
	return Flags{
		RunID: &cli.StringFlag{Name: "run-id", Action: a.RunID.Set,
			Usage: "hold it as run `ID`, which must be different in each execution of your script"},
		Session: &cli.StringFlag{Name: "session", Action: a.Session.Set,
			Usage: "hold it as long as session `ID` lives (\"lockctl session open\")"},
		TTL: &cli.DurationFlag{Name: "ttl", Action: a.TTL.Set,
			Usage: "open a session for it, which ends `DURATION` after the last keepalive"},
		Persistent: &cli.BoolFlag{Name: "persistent", Destination: &a.Persistent,
			Usage: "hold it until it is released or broken, even if your script crashes"},
		Wait: &cli.DurationFlag{Name: "wait", Aliases: []string{"w"}, Action: a.Wait.Set,
			Usage: "wait at most `DURATION`"},
		BuildNumber: &cli.StringFlag{Name: "build-number", Action: a.BuildNumber.Set,
			Usage: "give up if the lock was ever granted to a build number above `N`"},
		MinHold: &cli.DurationFlag{Name: "min-hold", Action: a.MinHold.Set,
			Usage: "keep the name blocked until `DURATION` after the grant, even if released"},
		Reason: cmdutil.ReasonFlag(&a.Reason, "`TEXT` for people who ask why it is held"),
		Limit: &cli.UintFlag{Name: "limit", DefaultText: "1", Action: a.Limit.Set,
			Usage: "let `N` runs hold it while this one does"},
		Any: &cli.UintFlag{Name: "any", DefaultText: "all", Action: a.Any.Set,
			Usage: "lock only `N` of the references, whichever are free first"},
		Where:  cmdutil.WhereFlag(&a.Where, "select among the resources below REF that meet"),
		Select: &cli.BoolFlag{Name: "select", Destination: &a.Select, Usage: "select among all resources below REF"},
		First: &cli.BoolFlag{Name: "first", Destination: &a.First,
			Usage: "go ahead of the queue; requires --reason and break permission"},
		Through: &cli.StringSliceFlag{Name: "through", KeepSpace: true, Action: a.Through.Set,
			Usage: "pass the freezes, the tree lock or the kept hold on `REF`, or your booking of it; " +
				"requires --reason, and break permission unless the tree lock or booking is yours"},
		Shared: &cli.BoolFlag{Name: "shared", Destination: &a.Shared,
			Usage: "allow other shared locks at the same time"},
		Tree: &cli.BoolFlag{Name: "tree", Destination: &a.Tree, Usage: "lock everything below the references, too"},
	}
}
