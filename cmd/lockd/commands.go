package main

import (
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/urfave/cli/v2"

	"lockd/cmd/lockd/internal/config"
	"lockd/cmd/lockd/internal/enroll"
	"lockd/internal/buildinfo"
	"lockd/internal/clusterkey"
)

const usageText = `lockd [flags]
lockd --dev [flags]
lockd init [flags]
lockd join [flags] ADDRESS [TOKEN]
lockd check-config [flags]
lockd restart [flags]
lockd recover [flags]
lockd set-aside [flags]
lockd key`

const description = `Without flags, lockd reads its settings from /etc/lockd/lockd.yaml and keeps its files in
/var/lib/lockd. If there is no such file, it keeps them in ./lockd-data.

Only init, --initial-cluster and --dev create a cluster. To try lockd, run 'lockd --dev':
a throw-away node on loopback.

You can give every flag except --dev as a variable (--data-dir: LOCKD_DATA_DIR) or as a key of
the YAML file that --config names (data-dir: /var/lib/lockd). A flag overrides a
variable, and a variable overrides the file.

Three machines become a cluster with three commands. The first prints the other two:

  n1$ sudo lockd init
  n2$ sudo lockd join 10.0.0.1:7411 TOKEN
  n3$ sudo lockd join 10.0.0.1:7411 TOKEN

Where a program writes the settings, every node has the same list and the same key, which
'lockd key' makes:

  lockd --name n1 --cluster-key cluster.key \
    --initial-cluster n1=10.0.0.1:7411,n2=10.0.0.2:7411,n3=10.0.0.3:7411`

// app describes the command line. Each command has a loader of its own, which its flags fill.
func (p *program) app() *cli.App {
	loader := &config.Loader{Installation: p.installation}
	return &cli.App{
		Name:            "lockd",
		Usage:           "one node of a replicated lock service",
		UsageText:       usageText,
		Description:     description,
		Version:         buildinfo.Describe(version),
		Flags:           append(loader.Flags(), loader.DevFlag()),
		HideHelpCommand: true,
		Writer:          p.stdout,
		ErrWriter:       p.log,
		ExitErrHandler:  func(*cli.Context, error) {},
		OnUsageError:    onUsageError,
		Action: func(c *cli.Context) error {
			n, err := p.loadToServe(c, loader)
			if err != nil {
				return err
			}
			return p.serve(c.Context, n)
		},
		Commands: []*cli.Command{
			p.initCommand(), p.joinCommand(), p.checkConfigCommand(), p.restartCommand(), p.recoverCommand(),
			p.setAsideCommand(),
			{
				Name: "key", Usage: "print a new cluster key, for --cluster-key", OnUsageError: onUsageError,
				Action: func(*cli.Context) error { return printKey(p.stdout) },
			},
			{Name: "man", Hidden: true, Action: printManual},
		},
	}
}

func onUsageError(_ *cli.Context, err error, _ bool) error {
	return fmt.Errorf("%w: %w", config.ErrUsage, err)
}

// setupCommand completes a command that calls write to create the data directory of a member. The command
// then runs that node: as the installed service if there is one, else in this process.
func (p *program) setupCommand(command *cli.Command, write func(*cli.Context, *enroll.Dir) error) *cli.Command {
	loader := &config.Loader{Installation: p.installation, Setup: true}
	command.Flags = config.WithBooleanWords(append(command.Flags, &cli.BoolFlag{
		Name:  "force",
		Usage: "continue even if --initial-cluster lists others, or a node contacts this machine or has another key",
	}))
	command.Flags, command.OnUsageError = append(loader.Flags(), command.Flags...), onUsageError
	command.Action = func(c *cli.Context) error {
		n, err := p.loadToServe(c, loader)
		if err != nil {
			return err
		}
		n.dir.Force = c.Bool("force")
		if err := write(c, n.dir); err != nil {
			return err
		}
		p.warnOfLoopback(c.Context, n)
		return p.start(c.Context, n)
	}
	return command
}

func (p *program) initCommand() *cli.Command {
	return p.setupCommand(&cli.Command{
		Name: "init", Usage: "create a cluster with this node and print how others join it",
		Flags: withTokenFlags(
			&cli.StringFlag{Name: "from", Usage: "begin with the backup in `FILE`, or on stdin for -"},
			&cli.BoolFlag{
				Name:  "new-ca",
				Usage: "restore without the backup's cluster key, so that its credentials files need a refresh",
			},
		),
	}, func(c *cli.Context, dir *enroll.Dir) error {
		if c.IsSet("from") {
			dir.AllowNewCA = c.Bool("new-ca")
			return dir.Restore(c.Context, c.String("from"), tokenOptions(c))
		}
		if c.Bool("new-ca") {
			return fmt.Errorf("%w: --new-ca needs --from", config.ErrUsage)
		}
		return dir.Init(c.Context)
	})
}

func (p *program) recoverCommand() *cli.Command {
	return p.setupCommand(&cli.Command{
		Name:  "recover",
		Usage: "continue with this stopped node alone, after most members have lost their data or hit a bug",
		Flags: withTokenFlags(
			&cli.BoolFlag{Name: "apply", Usage: "carry out the plan"},
			&cli.Uint64Flag{
				Name: "drop-from", DefaultText: "none",
				Usage: "agree to drop the log from entry `INDEX` on, if that entry hits a bug",
			},
		),
	}, func(c *cli.Context, dir *enroll.Dir) error {
		consent := enroll.Consent{Apply: c.Bool("apply"), DropFrom: c.Uint64("drop-from")}
		return dir.Recover(c.Context, tokenOptions(c), consent)
	})
}

// withTokenFlags returns first and the flags of tokenOptions.
func withTokenFlags(first ...cli.Flag) []cli.Flag {
	return append(first,
		&cli.BoolFlag{
			Name:  "trust-clock",
			Usage: "base the tokens on this machine's clock, even if it does not fit the data or this build",
		},
		&cli.Uint64Flag{
			Name: "min-token", DefaultText: "the microseconds since 1970",
			Usage: "grant no token below `N`; needed only if earlier tokens are ahead of the clock",
		},
		&cli.Uint64Flag{
			Name: "jumps", DefaultText: "none",
			Usage: "raise tokens that are ahead of the clock by `N` times 2^40; " +
				"also needed if a newer cluster shut this node down",
		},
	)
}

func tokenOptions(c *cli.Context) enroll.TokenOptions {
	options := enroll.TokenOptions{MinToken: c.Uint64("min-token"), TrustClock: c.Bool("trust-clock")}
	if c.IsSet("jumps") {
		options.Jumps = new(c.Uint64("jumps"))
	}
	return options
}

// printKey is the command key.
func printKey(stdout io.Writer) error {
	keys, err := clusterkey.New(rand.Reader)
	if err != nil {
		return err
	}
	if file, ok := stdout.(*os.File); ok {
		if status, err := file.Stat(); err == nil && status.Mode().IsRegular() {
			_ = file.Chmod(0o600) // lockd refuses a key that others can read
		}
	}
	_, err = stdout.Write(keys.Text())
	return err
}

// printManual prints the manual page, for the packages.
func printManual(c *cli.Context) error {
	c.App.Description = strings.ReplaceAll(description, "\n  ", "\n    ") // a block of code in Markdown
	page, err := c.App.ToManWithSection(8)
	if err == nil {
		_, err = io.WriteString(c.App.Writer, page)
	}
	return err
}
