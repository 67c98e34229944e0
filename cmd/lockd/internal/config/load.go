package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"lockd/cluster/datadir"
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
		err = l.check()
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUsage, err)
	}
	return &l.config, nil
}

func (l *Loader) read(c *cli.Context, env []string) error {
	if c.Args().Present() && c.Command.ArgsUsage == "" {
		return fmt.Errorf("unexpected argument %q: only flags are allowed here. "+
			"To take locks or to see the cluster, use lockctl", c.Args().First())
	}
	// Variables and the file set flags, too. Only now can those on the command line be told from them.
	given := slices.DeleteFunc(c.LocalFlagNames(), func(name string) bool { return !slices.Contains(l.settings, name) })
	l.config.Source = Source{Installation: l.Installation, Args: arguments(c, given)}
	if err := setFromEnv(c, l.settings, env); err != nil {
		return err
	}
	if err := l.useInstalledFile(given); err != nil {
		return err
	}
	if l.file != "" {
		if err := setFromFile(c, l.settings, l.file); err != nil {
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
	case l.file != "" || !datadir.Exists(installed):
	case len(given) == 0:
		l.file, source.WithoutFlags = installed, true
		source.Args = nil // any flag would keep the next lockd from reading the installed file
	case l.Setup && !slices.Contains(given, "data-dir"):
		return fmt.Errorf("the service reads %s and would not know --%s: write that setting into the file, "+
			"or give --data-dir for a node apart from the service", installed, given[0])
	}
	source.Installed = l.file == installed
	return nil
}
