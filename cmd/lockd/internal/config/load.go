package config

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/hashicorp/go-hclog"
	"github.com/urfave/cli/v2"

	"lockd/cluster/datadir"
	"lockd/internal/textfile"
)

// A Loader loads the configuration for one command. Set the exported fields, give Flags to the command,
// and call Load in its action.
type Loader struct {
	Installation Installation
	// Setup is true for a command that writes a data directory and then starts the installed service.
	Setup bool

	config Config
	// settings are the names of Flags.
	settings []string
	// These hold the text of flags that Config has in another form, or not at all.
	file, initialCluster       string
	logLevel, logFormat        string
	allowHosts, proxies, peers cli.StringSlice
}

// Load adds the settings from env and from the configuration file to those on the command line, and
// checks them all. Its errors wrap ErrUsage and say what to do. Call it once.
func (l *Loader) Load(c *cli.Context, env []string) (*Config, error) {
	err := l.read(c, env)
	if err == nil {
		err = cmp.Or(l.check(), l.checkFlagsBeforeCommand(c))
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUsage, l.config.Source.locate(err))
	}
	l.doubtPaths(c)
	return &l.config, nil
}

// LogWarnings writes the warnings of the loaded configuration to log, whatever --log-level is.
func (l *Loader) LogWarnings(log io.Writer) {
	logger := hclog.New(&hclog.LoggerOptions{Name: "lockd", Output: log, JSONFormat: l.config.LogJSON})
	for _, warning := range slices.Concat(l.config.Warnings, l.config.Doubts) {
		logger.Warn(warning)
	}
}

func (l *Loader) read(c *cli.Context, env []string) error {
	if c.Args().Present() && c.Command.ArgsUsage == "" {
		if _, isBool := textfile.ParseBool(c.Args().First()); isBool {
			return fmt.Errorf("unexpected argument %q: join it to its flag with =, as in --insecure=%[1]s",
				c.Args().First())
		}
		return fmt.Errorf("unexpected argument %q: only flags are allowed here. "+
			"To take locks or to see the cluster, use lockctl", c.Args().First())
	}
	if err := l.adoptFlagsBeforeCommand(c); err != nil {
		return err
	}
	// Variables and the file set flags, too. Only now can those on the command line be told from them.
	given := slices.DeleteFunc(c.LocalFlagNames(), func(name string) bool { return !slices.Contains(l.settings, name) })
	l.config.Source = Source{Installation: l.Installation, Args: arguments(c, given), origins: map[string]origin{}}
	l.config.Source.Flags = slices.Clone(given)
	if l.config.Dev {
		l.config.Source.Args = append(l.config.Source.Args, "--dev")
	}
	if err := l.setFromEnv(c, env); err != nil {
		return err
	}
	if err := l.useInstalledFile(given); err != nil {
		return err
	}
	if l.file != "" {
		if err := l.setFromFile(c); err != nil {
			return err
		}
	}
	if l.config.Source.Installed && !c.IsSet("data-dir") {
		l.config.DataDir = l.Installation.DataDir
	}
	l.config.NameGiven = c.IsSet("name")
	return nil
}

// arguments returns the named flags with their values, as words of a command line.
func arguments(c *cli.Context, names []string) (args []string) {
	for _, name := range names {
		value := c.Value(name)
		if list, ok := value.(cli.StringSlice); ok {
			value = strings.Join(list.Value(), ",")
		}
		args = append(args, fmt.Sprintf("--%s=%v", name, value))
	}
	return args
}

// useInstalledFile selects the installed configuration file if it exists and no flags were given. For
// a set-up command, --name and --peer-advertise do not count, because the data directory stores them.
// Its other flags are an error, because the service would not know them.
func (l *Loader) useInstalledFile(given []string) error {
	if l.Setup {
		given = slices.DeleteFunc(given, func(name string) bool { return name == "name" || name == "peer-advertise" })
	}
	source, installed := &l.config.Source, l.Installation.ConfigFile
	switch {
	case l.file != "" || l.config.Dev || !datadir.Exists(installed):
	case len(given) == 0:
		l.file, source.WithoutFlags = installed, true
		source.Args = nil // any flag would keep the next lockd from reading the installed file
	case l.Setup && !slices.Contains(given, "data-dir"):
		return fmt.Errorf("the service reads %s and would not know --%s: write that setting into the file, "+
			"or give --data-dir for a separate node", installed, given[0])
	}
	source.File, source.Installed = l.file, l.file == installed
	return nil
}
