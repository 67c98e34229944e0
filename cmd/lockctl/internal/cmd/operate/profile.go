package operate

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/exit"
)

// profileTime is how long a node may need to collect its garbage and send a profile, beyond --timeout.
const profileTime = 30 * time.Second

type profileOptions struct {
	node    string
	seconds cmdutil.Optional[int]
}

// Profile is "lockctl profile".
func Profile() *cmdutil.Command {
	o := new(profileOptions)
	return &cmdutil.Command{
		Name: "profile", Usage: "write a CPU or heap profile of a node", ArgsUsage: "cpu|heap FILE",
		Description: `It is for admins. The node keeps serving, and takes one profile at a time. One of your addresses
must lead to it. Through the Unix socket, this also works without a quorum. Read FILE with
"go tool pprof".

  sudo lockctl profile heap heap.pprof
  lockctl profile cpu cpu.pprof --node n2 --seconds 30`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "node", Destination: &o.node,
				Usage: "profile the node `NAME`; needed if you have several addresses"},
			&cli.IntFlag{
				Name: "seconds", Destination: &o.seconds.Value, Action: o.seconds.Set,
				Usage: "measure the CPU for `N` seconds", Value: int(api.DefaultProfileTime.Seconds()),
			},
		},
		Least: 2, Most: 2,
		Run: o.run,
	}
}

func (o *profileOptions) run(_ context.Context, c *cmdutil.Call) error {
	kind, path := api.ProfileKind(c.Args[0]), c.Args[1]
	duration, err := o.profileDuration(kind)
	if err != nil {
		return err
	}
	if err := o.saveProfile(c, kind, duration, path); err != nil {
		return err
	}
	return c.PrintChange(&api.Done{Detail: fmt.Sprintf("the %s profile is in %s", kind, path)}, nil)
}

func (o *profileOptions) profileDuration(kind api.ProfileKind) (time.Duration, error) {
	switch seconds, most := o.seconds.Value, int(api.MaxProfileTime.Seconds()); {
	case kind == api.ProfileHeap && o.seconds.IsSet:
		return 0, exit.Usagef("--seconds is for CPU profiles: leave it out")
	case kind == api.ProfileHeap:
		return 0, nil
	case kind != api.ProfileCPU:
		return 0, exit.Usagef("there is no profile %q: choose cpu or heap", kind)
	case seconds < 1 || seconds > most:
		return 0, exit.Usagef("--seconds %d: choose 1 to %d", seconds, most)
	default:
		return time.Duration(seconds) * time.Second, nil
	}
}

// saveProfile opens the file first, so that a wrong path costs no measurement. A failure of the node
// leaves the file as it was.
func (o *profileOptions) saveProfile(c *cmdutil.Call, kind api.ProfileKind, duration time.Duration, path string) error {
	old, statErr := os.Lstat(path)
	if path == "-" || statErr == nil && !old.Mode().IsRegular() {
		return exit.Usagef("%s is not a regular file: name the file for the profile", path)
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	defer file.Close()
	ctx, cancel := c.WithTimeout(c.Untimed, duration+profileTime)
	defer cancel()
	var profile bytes.Buffer
	if err := c.Cluster.Profile(ctx, &profile, o.node, kind, duration); err != nil {
		if statErr != nil {
			_ = os.Remove(path) // the node's error matters more
		}
		return advice.ProfileFailed(err, o.node)
	}
	_, err = file.Write(profile.Bytes())
	return errors.Join(err, file.Truncate(int64(profile.Len())), file.Close())
}
