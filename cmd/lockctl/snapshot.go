package main

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/health"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
	"lockd/internal/atomicfile"
	"lockd/internal/backup"
)

func (a *app) snapshotSave() *cli.Command {
	return &cli.Command{
		Name: "save", Usage: "write a backup of all locks and users", ArgsUsage: "FILE",
		Description: `The backup contains every acknowledged change. It replaces FILE only when it is complete and on
disk. "lockd init --from FILE" restores it. With - as FILE, it goes to stdout, and is complete only
if the exit code is 0.

  sudo lockctl snapshot save /var/backups/lockd.backup`,
		Action: a.request(1, 1, func(_ context.Context, r *request) error {
			var info backup.Info
			var err error
			toStdout := r.args[0] == "-"
			if toStdout {
				err = a.streamBackup(r)
			} else {
				info, err = a.saveBackup(r, r.args[0])
			}
			if err != nil {
				return err
			}
			ctx, cancel := withTimeout(r.Context.Context, r.Context, 0) // the time to save does not count
			defer cancel()
			saved, err := r.cluster.SnapshotSaved(ctx)
			if err != nil {
				a.out.Say("the backup is saved, but could not be recorded for monitoring: %v", err)
				saved = &api.Done{Detail: "a restore also needs the cluster key: keep a secret copy of cluster.key"}
			}
			if toStdout {
				a.out.Say("%s", saved.Detail)
				return nil
			}
			if err := a.out.Print(info, backupTable(info)); err != nil || a.out.Format != render.FormatTable {
				return err
			}
			return a.out.PrintLines(nil, saved.Detail) // on stderr, cron would mail it
		}),
	}
}

// streamBackup needs no temporary file, for which a container may have no room.
func (a *app) streamBackup(r *request) error {
	if a.out.Screen.Width > 0 {
		return exit.Usagef("a backup is not text, and a terminal would damage it: redirect stdout. " +
			"With docker or kubectl, leave out -t")
	}
	verifier := backup.NewVerifier()
	both := io.MultiWriter(verifier, a.out.Stdout)
	if err := r.cluster.Snapshot(r.Context.Context, both, r.Duration("timeout")); err != nil {
		return err
	}
	return verifier.Err()
}

func (a *app) saveBackup(r *request, path string) (info backup.Info, err error) {
	if old, err := os.Lstat(path); err == nil && !old.Mode().IsRegular() {
		return info, exit.Usagef("%s is not a regular file: name the file for the backup", path)
	}
	file, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".part*")
	if err != nil {
		return info, err
	}
	defer os.Remove(file.Name())
	if err = r.cluster.Snapshot(r.Context.Context, file, r.Duration("timeout")); err == nil {
		info, _, err = backup.Read(file)
	}
	if err := cmp.Or(err, file.Sync(), file.Close()); err != nil {
		return info, err
	}
	if err := a.keepOtherBackup(path, info); err != nil {
		return info, err
	}
	return info, cmp.Or(os.Rename(file.Name(), path), atomicfile.SyncDirectory(filepath.Dir(path)))
}

// keepOtherBackup renames the file at path if it is the backup of an unrelated cluster. A daily job would otherwise
// replace the only backup with that of an empty cluster, which a reinstalled machine has founded.
func (a *app) keepOtherBackup(path string, next backup.Info) error {
	file, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer file.Close()
	old, _, err := backup.Read(file)
	if err != nil {
		if info, err := file.Stat(); err == nil && info.Size() > 0 {
			a.out.Say("warning: this replaces %s, whose %d bytes were not a valid backup", path, info.Size())
		}
		return nil
	}
	origin, _, _ := strings.Cut(old.Cluster, ".") // a restore keeps this part of the id
	if strings.HasPrefix(next.Cluster, origin) {
		return nil
	}
	kept := path + "." + filepath.Base(origin)
	a.out.Say("warning: %s is the backup of another cluster, and is kept as %s", path, kept)
	return os.Rename(path, kept)
}

func (a *app) snapshotInspect() *cli.Command {
	return &cli.Command{
		Name: "inspect", Usage: "verify a backup and say what is in it", ArgsUsage: "FILE",
		Description: `The exit code is 1 if FILE is damaged. The cluster is not asked.

  sudo lockctl snapshot inspect /var/backups/lockd.backup`,
		Action: a.withArguments(1, 1, func(c *cli.Context, args []string) error {
			file, err := backup.Open(args[0])
			if err != nil {
				return err
			}
			defer file.Close()
			info, _, err := backup.Read(file)
			if errors.Is(err, backup.ErrDamaged) {
				return exit.With(exit.Refused, err)
			}
			return show(a, backupTable)(info, err)
		}),
	}
}

func backupTable(b backup.Info) *render.Table {
	t := &render.Table{Columns: []string{
		"TAKEN", "HOLDS", "SESSIONS", "USERS", "INDEX", "TOKEN", "LEVEL", "CLUSTER", "VERSION",
	}}
	t.Add(b.TakenAt.Format(time.RFC3339), b.Holds, b.Sessions, b.Users, b.Index, b.HighestToken, b.Level, b.Cluster, b.Version)
	return t
}

func (a *app) thawCommand() *cli.Command {
	return &cli.Command{
		Name: "thaw", Usage: "let a restored cluster grant locks again",
		Description: `It shows what is held and what to check, and at a terminal asks you first. Then it ends
the sessions from before. Grants begin when the longest of their TTLs has expired, and no sooner than
the default TTL of "lockctl run". Freezes stay: "lockctl unfreeze" removes those.

  sudo lockctl thaw`,
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "now", Usage: "grant at once, because you know that no client still relies on a lease"},
			&cli.BoolFlag{Name: "force",
				Usage: "thaw even if another cluster has contacted this one, or runs on a former member"},
		},
		Action: a.request(0, 1, func(ctx context.Context, r *request) error {
			if len(r.args) > 0 {
				return exit.Usagef("%s is for a whole cluster after a restore. To end a freeze: %s",
					r.Command.HelpName, render.Command("unfreeze", r.args[0]))
			}
			needsThaw, err := a.showBeforeThaw(ctx, r.cluster)
			if err != nil || !needsThaw {
				return a.printChange(&api.Done{Detail: "the cluster needs no thaw"}, err)
			}
			a.out.Say("%s", advice.BeforeThaw)
			if a.line.CanAsk() {
				if err := a.line.Confirm(r.Context.Context, "yes", "thaw the cluster", "it is not thawed"); err != nil {
					return err
				}
			}
			ctx, cancel := withTimeout(r.Context.Context, r.Context, 0) // the time to confirm does not count
			defer cancel()
			err = a.printChange(r.cluster.Thaw(ctx, api.Thaw{Now: r.Bool("now"), Force: r.Bool("force")}))
			if err == nil && !r.Bool("now") {
				a.out.Say("%s", render.ThawNow)
			}
			return err
		}),
	}
}

// showBeforeThaw prints the freezes, and the holds of a cluster that needs a thaw.
func (a *app) showBeforeThaw(ctx context.Context, cluster *client.Client) (needsThaw bool, err error) {
	s, err := cluster.Status(ctx)
	if err != nil {
		return false, err
	}
	if health.ThawObstacle(s) != nil && !usesSocket(cluster) {
		a.out.Say(`to see what is held, run "sudo lockctl list" on %s`, s.Node)
		return true, nil
	}
	var held []*locks.Entry
	for _, k := range []locks.Kind{locks.Reference, locks.Key} {
		names, next, _, err := k.List(ctx, cluster, client.Page{Limit: api.DefaultListed})
		if err != nil {
			return false, err
		}
		if held = append(held, names...); next != "" {
			a.out.Say(`these are the first %ss; "lockctl list" shows all`, k)
		}
	}
	heading := `"thaw" is for a restored cluster, and removes no freeze. "unfreeze" does`
	if s.Frozen {
		heading = "these freezes stay in effect after the thaw, unless you remove them"
	}
	advice.SayFreezes(ctx, cluster, a.out, heading, "")
	// The lists have waited for a leader, so only this status is sure to be current.
	if s, err = cluster.Status(ctx); err != nil || !s.Frozen {
		return false, err
	}
	return true, a.out.SayTable(render.HoldsTable(held...))
}

func usesSocket(cluster *client.Client) bool {
	return slices.ContainsFunc(cluster.Addrs(), func(addr string) bool { return strings.HasPrefix(addr, "unix:") })
}

func (a *app) upgradeFinish() *cli.Command {
	return &cli.Command{
		Name: "finish", Usage: "enable the new behaviour once all nodes are upgraded",
		Description: `Until then the nodes behave as the old build did, and you can go back to it. Afterwards the old
build no longer starts.

  sudo lockctl upgrade finish`,
		Action: a.request(0, 0, func(ctx context.Context, r *request) error {
			if err := a.printChange(r.cluster.UpgradeFinish(ctx)); err != nil {
				return err
			}
			a.sayFormerTokens(ctx, r)
			return nil
		}),
	}
}
