package operate

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"lockd/api"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/render"
	"lockd/internal/atomicfile"
	"lockd/internal/backup"
)

// SnapshotSave is "lockctl snapshot save".
func SnapshotSave() *cmdutil.Command {
	return &cmdutil.Command{
		Name: "save", Usage: "write a backup of all locks and users", ArgsUsage: "FILE",
		Description: `The backup contains every acknowledged change. It replaces FILE only when it is complete and on
disk. "lockd init --from FILE" restores it. With - as FILE, it goes to stdout, and is complete only
if the exit code is 0.

  sudo lockctl snapshot save /var/backups/lockd.backup`,
		Least: 1, Most: 1,
		Run: snapshotSave,
	}
}

func snapshotSave(_ context.Context, c *cmdutil.Call) error {
	var info backup.Info
	var err error
	toStdout := c.Args[0] == "-"
	if toStdout {
		err = streamBackup(c)
	} else {
		info, err = saveBackup(c, c.Args[0])
	}
	if err != nil {
		return err
	}
	ctx, cancel := c.WithTimeout(c.Untimed, 0) // the time to save does not count
	defer cancel()
	saved, err := c.Cluster.SnapshotSaved(ctx)
	if err != nil {
		c.Out.Say("the backup is saved, but could not be recorded for monitoring: %v", err)
		saved = &api.Done{Detail: "a restore also needs the cluster key: keep a secret copy of cluster.key"}
	}
	if toStdout {
		c.Out.Say("%s", saved.Detail)
		return nil
	}
	if err := c.Out.Print(info, backupTable(info)); err != nil || c.Out.Format != render.FormatTable {
		return err
	}
	return c.Out.PrintLines(nil, saved.Detail) // on stderr, cron would mail it
}

// streamBackup needs no temporary file, for which a container may have no room.
func streamBackup(c *cmdutil.Call) error {
	if c.Out.Screen.Width > 0 {
		return exit.Usagef("a backup is not text, and a terminal would damage it: redirect stdout. " +
			"With docker or kubectl, leave out -t")
	}
	verifier := backup.NewVerifier()
	both := io.MultiWriter(verifier, c.Out.Stdout)
	if err := c.Cluster.Snapshot(c.Untimed, both, c.Link.Timeout); err != nil {
		return err
	}
	return verifier.Err()
}

func saveBackup(c *cmdutil.Call, path string) (info backup.Info, err error) {
	if old, err := os.Lstat(path); err == nil && !old.Mode().IsRegular() {
		return info, exit.Usagef("%s is not a regular file: name the file for the backup", path)
	}
	file, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".part*")
	if err != nil {
		return info, err
	}
	defer os.Remove(file.Name())
	if err = c.Cluster.Snapshot(c.Untimed, file, c.Link.Timeout); err == nil {
		info, _, err = backup.Read(file)
	}
	if err := cmp.Or(err, file.Sync(), file.Close()); err != nil {
		return info, err
	}
	if err := keepOtherBackup(c, path, info); err != nil {
		return info, err
	}
	return info, cmp.Or(os.Rename(file.Name(), path), atomicfile.SyncDirectory(filepath.Dir(path)))
}

// keepOtherBackup renames the file at path if it is the backup of an unrelated cluster. A daily job would otherwise
// replace the only backup with that of an empty cluster, which a reinstalled machine has founded.
func keepOtherBackup(c *cmdutil.Call, path string, next backup.Info) error {
	file, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer file.Close()
	old, _, err := backup.Read(file)
	if err != nil {
		if info, err := file.Stat(); err == nil && info.Size() > 0 {
			c.Out.Say("warning: this replaces %s, whose %d bytes were not a valid backup", path, info.Size())
		}
		return nil
	}
	origin, _, _ := strings.Cut(old.Cluster, ".") // a restore keeps this part of the id
	if strings.HasPrefix(next.Cluster, origin) {
		return nil
	}
	kept := path + "." + filepath.Base(origin)
	c.Out.Say("warning: %s is the backup of another cluster, and is kept as %s", path, kept)
	return os.Rename(path, kept)
}

// SnapshotInspect is "lockctl snapshot inspect".
func SnapshotInspect() *cmdutil.Command {
	return &cmdutil.Command{
		Name: "inspect", Usage: "verify a backup and say what is in it", ArgsUsage: "FILE",
		Description: `The exit code is 1 if FILE is damaged. The cluster is not asked.

  sudo lockctl snapshot inspect /var/backups/lockd.backup`,
		Least: 1, Most: 1, Reach: cmdutil.Offline,
		Run: snapshotInspect,
	}
}

func snapshotInspect(_ context.Context, c *cmdutil.Call) error {
	file, err := backup.Open(c.Args[0])
	if err != nil {
		return err
	}
	defer file.Close()
	info, _, err := backup.Read(file)
	if errors.Is(err, backup.ErrDamaged) {
		return exit.With(exit.Refused, err)
	}
	return cmdutil.Show(c, backupTable)(info, err)
}

func backupTable(b backup.Info) *render.Table {
	t := &render.Table{Columns: []string{
		"TAKEN", "HOLDS", "SESSIONS", "USERS", "INDEX", "TOKEN", "LEVEL", "CLUSTER", "VERSION",
	}}
	t.Add(b.TakenAt.Format(time.RFC3339), b.Holds, b.Sessions, b.Users, b.Index, b.HighestToken, b.Level, b.Cluster,
		b.Version)
	return t
}
