package main

import (
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"lockd/cmd/lockctl/internal/locks"
)

// section is a heading of "lockctl --help" with its commands.
type section struct {
	title    string
	commands []*cli.Command
}

// sections has all commands, in the order of the help.
func (a *app) sections() []section {
	return []section{
		{"Take locks", []*cli.Command{a.runCommand(), a.holdCommand(), a.releaseCommand(), a.breakCommand()}},
		{"Look at locks", []*cli.Command{
			a.whyCommand(), a.listCommand(), a.topCommand(), a.uiCommand(), a.watchCommand(), a.historyCommand(),
			a.lossesCommand(),
		}},
		{"Single steps for scripts", []*cli.Command{
			group("key", "concurrency keys", a.keyAcquire(), a.keyRelease(), a.getCommand(locks.Key), a.pageCommand(locks.Key)),
			group("lock", "reference locks",
				a.lockAcquire(), a.lockRelease(), a.lockDowngrade(), a.getCommand(locks.Reference), a.pageCommand(locks.Reference)),
			group("session", "sessions", a.sessionOpen(), a.sessionKeepalive(), a.sessionClose(), a.sessionList()),
			a.keepaliveCommand(),
			group("runs", "what a run holds and waits for", a.runsShow(), a.runsRelease()),
		}},
		{"Operate the cluster", []*cli.Command{
			a.statusCommand(), a.checkCommand(),
			group("leader", "the cluster's leader", a.leaderShow(), a.leaderTransfer()),
			group("member", "who belongs to the cluster",
				a.memberList(), a.memberInvite(), a.memberRemove(), a.memberReplace()),
			group("snapshot", "backups", a.snapshotSave(), a.snapshotInspect()), a.thawCommand(),
			group("upgrade", "new behaviour after an upgrade", a.upgradeFinish()),
			a.profileCommand(),
		}},
		{"Users and access", []*cli.Command{
			a.authorityCommand(),
			group("user", "who may do what",
				a.userAdd(), a.userList(), a.userShow(), a.userSet(), a.userRotate(), a.userRemove()),
			a.canCommand(),
			group("access", "whether the cluster needs tokens", a.accessShow(), a.accessClose()),
			group("audit", "the record of all changes", a.auditVerify()),
		}},
		{"Your shell", []*cli.Command{a.completionCommand(), a.manCommand(), supervisorCommand()}},
	}
}

// addSections gives root its commands and a help that lists them by section. The categories of
// package cli would be sorted by name.
func addSections(root *cli.App, sections []section) {
	var lists []string
	for _, s := range sections {
		list := "\n   " + s.title + ":"
		for _, c := range s.commands {
			if !c.Hidden {
				list += fmt.Sprintf("\n     %-12s%s", c.Name, c.Usage)
			}
		}
		lists, root.Commands = append(lists, list), append(root.Commands, s.commands...)
	}
	root.CustomAppHelpTemplate = strings.Replace(cli.AppHelpTemplate,
		`{{template "visibleCommandCategoryTemplate" .}}`, strings.Join(lists, "\n"), 1)
}
