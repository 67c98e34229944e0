package main

import (
	"github.com/urfave/cli/v2"

	"lockd/cmd/lockctl/internal/cmd/inspect"
	"lockd/cmd/lockctl/internal/cmd/job"
	"lockd/cmd/lockctl/internal/cmd/lock"
	"lockd/cmd/lockctl/internal/cmd/operate"
	"lockd/cmd/lockctl/internal/cmd/resource"
	"lockd/cmd/lockctl/internal/cmd/stop"
	"lockd/cmd/lockctl/internal/cmd/user"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/locks"
)

// sections has all commands, in the order of the help.
func sections(root *cli.App) []cmdutil.Section {
	group := cmdutil.Group
	return []cmdutil.Section{
		{Title: "Take locks", Commands: []*cmdutil.Command{
			job.Run(), job.SSH(), job.Fence(), lock.Hold(), lock.Release(),
			group("resource", "devices that jobs select by their labels, and jobs that must run",
				resource.Set(), resource.Remove(), resource.List(), resource.Apply()),
		}},
		{Title: "Stop work", Commands: []*cmdutil.Command{
			stop.Freeze(), stop.Unfreeze(), stop.Freezes(), stop.Break(), stop.Promote(),
		}},
		{Title: "Look at locks", Commands: []*cmdutil.Command{
			inspect.Why(), inspect.List(), inspect.Top(), inspect.UI(), inspect.Watch(), inspect.History(),
			inspect.Losses(),
		}},
		{Title: "Single steps for scripts", Commands: []*cmdutil.Command{
			group("key", "concurrency keys",
				lock.KeyAcquire(), lock.KeyRelease(), lock.Get(locks.Key), lock.List(locks.Key)),
			group("lock", "reference locks",
				lock.Acquire(), lock.LockRelease(), lock.LockDowngrade(), lock.LockResetBuildNumber(),
				lock.Get(locks.Reference), lock.List(locks.Reference)),
			group("session", "sessions",
				lock.SessionOpen(), lock.SessionKeepalive(), lock.SessionClose(), lock.SessionList()),
			group("runs", "what a run holds and waits for", lock.RunsShow(), lock.RunsRelease()),
		}},
		{Title: "Operate the cluster", Commands: []*cmdutil.Command{
			operate.Status(), operate.Check(),
			group("leader", "the cluster's leader", operate.LeaderShow(), operate.LeaderTransfer()),
			group("member", "who belongs to the cluster",
				operate.MemberList(), operate.MemberInvite(), operate.MemberRemove(), operate.MemberReplace()),
			group("snapshot", "backups", operate.SnapshotSave(), operate.SnapshotInspect()),
			operate.Thaw(),
			group("upgrade", "new behaviour after an upgrade", operate.UpgradeFinish()),
			operate.Profile(),
		}},
		{Title: "Users and access", Commands: []*cmdutil.Command{
			user.CA(),
			group("user", "who may do what",
				user.Add(), user.List(), user.Show(), user.Set(), user.Refresh(), user.Rotate(), user.Remove()),
			user.Can(),
			group("access", "whether the cluster needs tokens", user.AccessShow(), user.AccessClose()),
			group("audit", "the record of all changes", user.AuditVerify()),
		}},
		{Title: "Your shell", Commands: []*cmdutil.Command{completionCommand(), manCommand(root)}},
	}
}
