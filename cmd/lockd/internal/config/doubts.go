package config

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"lockd/cluster/datadir"
)

// pathSettings name a file or a directory.
var pathSettings = []string{"data-dir", "socket", "cluster-key", "tls-cert", "tls-key", "audit-log"}

func (l *Loader) doubt(format string, args ...any) {
	l.config.Doubts = append(l.config.Doubts, fmt.Sprintf(format, args...))
}

// doubtPaths warns of paths that depend on the working directory, although they do not look so.
func (l *Loader) doubtPaths(c *cli.Context) {
	source := &l.config.Source
	for _, name := range pathSettings {
		path := c.String(name)
		if path == "" || filepath.IsAbs(path) {
			continue
		}
		absolute, _ := filepath.Abs(path) // it is only shown
		if slices.Contains(keyFiles, name) && !datadir.Exists(path) {
			absolute = "missing" // see RequireFiles
		}
		isFromFile := source.File != "" && !slices.Contains(source.Given(), name)
		switch {
		case strings.HasPrefix(path, "~"), strings.HasPrefix(path, "$"):
			l.doubt("lockd expands neither ~ nor variables, so %s is %s: write an absolute path", name, absolute)
		case isFromFile && !c.IsSet(name):
			l.doubt("%s sets no %s, so it is %s, below the working directory", source.File, name, absolute)
		case isFromFile:
			l.doubt("%s: %s is relative to the working directory, and not to this file, so it is %s",
				source.origins[name].place, name, absolute)
		}
	}
}

// flagsBeforeCommand returns the settings in "lockd FLAGS COMMAND", and the context that has their values.
// Package cli accepts them as flags of the program, and does not give them to the command.
func (l *Loader) flagsBeforeCommand(c *cli.Context) (names []string, program *cli.Context) {
	lineage := c.Lineage()
	if len(lineage) < 2 || lineage[1].Command == nil {
		return nil, nil
	}
	isOther := func(name string) bool { return !slices.Contains(l.settings, name) }
	return slices.DeleteFunc(lineage[1].LocalFlagNames(), isOther), lineage[1]
}

// adoptFlagsBeforeCommand gives the command those of the flags that select a node. A set-up command gets none,
// because a script that repeats it would then create a new cluster in another directory.
func (l *Loader) adoptFlagsBeforeCommand(c *cli.Context) error {
	names, program := l.flagsBeforeCommand(c)
	for _, name := range names {
		selectsNode := slices.Contains([]string{"config", "data-dir", "socket"}, name)
		if !selectsNode || l.Setup || c.IsSet(name) {
			continue
		}
		if err := c.Set(name, program.String(name)); err != nil {
			return err
		}
	}
	return nil
}

// checkFlagsBeforeCommand refuses a command that would use another directory than the flags name, and warns of
// the other flags that have no effect.
func (l *Loader) checkFlagsBeforeCommand(c *cli.Context) error {
	names, program := l.flagsBeforeCommand(c)
	if program != nil && program.Bool("dev") {
		return fmt.Errorf("--dev runs a throw-away node, so it cannot come before %q", c.Command.Name)
	}
	for _, name := range names {
		if slices.Equal(arguments(program, []string{name}), arguments(c, []string{name})) {
			continue
		}
		if slices.Contains(pathSettings, name) && filepath.Clean(program.String(name)) == c.String(name) {
			continue
		}
		err := fmt.Errorf("--%s has no effect before %q: write it after that word", name, c.Command.Name)
		if name == "config" || name == "data-dir" {
			return fmt.Errorf("%w. Without it, this command uses %s", err, l.config.DataDir)
		}
		l.doubt("%v", err)
	}
	return nil
}
