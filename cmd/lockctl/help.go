package main

import (
	"github.com/urfave/cli/v2"

	"lockd/cmd/lockctl/internal/cmdline"
	"lockd/cmd/lockctl/internal/locks"
)

// usage opens the help. The script cluster_everyday in test/lockctl runs each of its examples.
const usage = `lockctl COMMAND [flags] [arguments]

lockctl run prod/shop -- ./deploy                          # deploy, one job at a time
lockctl run --limit 3 builds -- ./build                    # run at most three at a time
lockctl run --once 5m job -- ./report                      # run a cron job on one machine only
lockctl hold lab/pixel --for 2h --reason debugging         # reserve a device
lockctl release lab/pixel                                  # give it back
lockctl freeze prod --until "Mon 08:00" --reason weekend   # stop new jobs on prod and below
lockctl run --through prod --reason bug prod/db -- ./fix   # let one job through the freeze
lockctl unfreeze prod                                      # end the freeze early
lockctl list                                               # see who holds what
lockctl why prod/mail                                      # see why a job waits
lockctl break prod/mail --reason "host is gone"            # take a lock from a dead job
lockctl history prod/ --since yesterday                    # see what ran on prod and below
lockctl status                                             # see whether the cluster is healthy
lockctl run --help                                         # see a command's flags and examples`

const description = `Flags may appear anywhere before "--". A DURATION is 90s, 10m, 2h30m, 1d or 1w; a number
alone is in seconds.

LOCKD_CREDENTIALS names the file that "lockctl user add" wrote, or holds its contents.
LOCKD_ADDR names the client URLs of the nodes, separated by commas. With neither, lockctl
uses the Unix socket of a node on this machine, or else a local cluster on ports 7410, 7420
and 7430.`

// sections has all commands, in the order of the help. If args are those of "run", it saves the job that time.
func (a *app) sections(args []string) []cmdline.Section {
	if len(args) > 1 && args[1] == "run" {
		return []cmdline.Section{{Commands: []*cli.Command{a.runCommand()}}}
	}
	return []cmdline.Section{
		{Title: "Take locks", Commands: []*cli.Command{
			a.runCommand(), a.sshCommand(), a.fenceCommand(), a.holdCommand(), a.releaseCommand(), a.resourceCommand(),
		}},
		{Title: "Stop work", Commands: []*cli.Command{
			a.freezeCommand(), a.unfreezeCommand(), a.freezesCommand(), a.breakCommand(), a.promoteCommand(),
		}},
		{Title: "Look at locks", Commands: []*cli.Command{
			a.whyCommand(), a.listCommand(), a.topCommand(), a.uiCommand(), a.watchCommand(), a.historyCommand(),
			a.lossesCommand(),
		}},
		{Title: "Single steps for scripts", Commands: []*cli.Command{
			cmdline.Group("key", "concurrency keys",
				a.keyAcquire(), a.keyRelease(), a.getCommand(locks.Key), a.pageCommand(locks.Key)),
			cmdline.Group("lock", "reference locks",
				a.lockAcquire(), a.lockRelease(), a.lockDowngrade(), a.lockResetBuildNumber(),
				a.getCommand(locks.Reference), a.pageCommand(locks.Reference)),
			cmdline.Group("session", "sessions",
				a.sessionOpen(), a.sessionKeepalive(), a.sessionClose(), a.sessionList()),
			cmdline.Group("runs", "what a run holds and waits for", a.runsShow(), a.runsRelease()),
		}},
		{Title: "Operate the cluster", Commands: []*cli.Command{
			a.statusCommand(), a.checkCommand(),
			cmdline.Group("leader", "the cluster's leader", a.leaderShow(), a.leaderTransfer()),
			cmdline.Group("member", "who belongs to the cluster",
				a.memberList(), a.memberInvite(), a.memberRemove(), a.memberReplace()),
			cmdline.Group("snapshot", "backups", a.snapshotSave(), a.snapshotInspect()), a.thawCommand(),
			cmdline.Group("upgrade", "new behaviour after an upgrade", a.upgradeFinish()),
			a.profileCommand(),
		}},
		{Title: "Users and access", Commands: []*cli.Command{
			a.authorityCommand(),
			cmdline.Group("user", "who may do what",
				a.userAdd(), a.userList(), a.userShow(), a.userSet(), a.userRefresh(), a.userRotate(), a.userRemove()),
			a.canCommand(),
			cmdline.Group("access", "whether the cluster needs tokens", a.accessShow(), a.accessClose()),
			cmdline.Group("audit", "the record of all changes", a.auditVerify()),
		}},
		{Title: "Your shell", Commands: []*cli.Command{a.completionCommand(), a.manCommand()}},
	}
}

// flagGroups holds the groups of each command that has a cmdline.GroupedHelp, for the manual.
var flagGroups = map[string][]cmdline.FlagGroup{"lockctl run": runFlagGroups}

func (a *app) manCommand() *cli.Command {
	return &cli.Command{
		Name: "man", Usage: "write the manual pages", ArgsUsage: "DIR", Hidden: true,
		Description: "  lockctl man build/man/man1",
		Action: a.withArguments(1, 1, func(c *cli.Context, args []string) error {
			return cmdline.WriteManual(c.App, flagGroups, version, args[0])
		}),
	}
}
