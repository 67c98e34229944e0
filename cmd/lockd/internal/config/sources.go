package config

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/urfave/cli/v2"
)

// An origin says where a setting that is not on the command line got its value.
type origin struct {
	// place is the name of a variable, or FILE:LINE.
	place string
	// typo describes a character of the value that only looks like ASCII.
	typo string
}

// A settingError refuses the value of one setting.
type settingError struct {
	name string
	error
}

// refuse returns an error about the value of the setting name, to which locate can add its origin.
func refuse(name, format string, args ...any) error {
	return settingError{name, fmt.Errorf(format, args...)}
}

// locate adds the variable or the line of the file to an error that refuse has made.
func (s *Source) locate(err error) error {
	var refused settingError
	if !errors.As(err, &refused) {
		return err
	}
	switch from, found := s.origins[refused.name]; {
	case !found:
		return err
	case from.typo != "":
		return fmt.Errorf("%s: %s", from.place, from.typo)
	default:
		return fmt.Errorf("%s: %w", from.place, err)
	}
}

// Variable returns the name of the environment variable for a setting.
func Variable(setting string) string {
	return "LOCKD_" + strings.ToUpper(strings.ReplaceAll(setting, "-", "_"))
}

// setFromEnv sets each setting that has no value yet from its variable. An empty variable counts as not
// given.
func (l *Loader) setFromEnv(c *cli.Context, env []string) error {
	variables := make(map[string]string, len(env))
	for _, e := range env {
		name, value, _ := strings.Cut(e, "=")
		variables[name] = value
	}
	for _, flag := range l.settings {
		variable := Variable(flag)
		if variables[variable] != "" && !c.IsSet(flag) {
			l.config.Source.Variables = append(l.config.Source.Variables, flag)
		}
		if err := l.set(c, flag, variables[variable], origin{place: variable}); err != nil {
			return err
		}
		if joined := Variable(strings.ReplaceAll(flag, "-", "")); joined != variable && variables[joined] != "" {
			l.doubt("%s is not a setting, and has no effect: write %s", joined, variable)
		}
	}
	return nil
}

// set gives a value to the setting name unless it has one.
func (l *Loader) set(c *cli.Context, name, value string, from origin) error {
	if value == "" || c.IsSet(name) {
		return nil
	}
	l.config.Source.origins[name] = from
	err := c.Set(name, value)
	if err == nil {
		return nil
	}
	switch c.Value(name).(type) { // package flag says only "parse error"
	case time.Duration:
		err = errors.New("write a duration with its unit, such as 5s or 2m")
	case float64:
		err = errors.New("write a number such as 2 or 1.5")
	case uint64:
		if !errors.Is(err, errSize) {
			err = errors.New("write a whole number such as 10000")
		}
	}
	return refuse(name, "%q is not a valid value for --%s: %w", value, name, err)
}
