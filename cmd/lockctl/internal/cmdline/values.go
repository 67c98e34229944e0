package cmdline

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"lockd/cmd/lockctl/internal/lazyregexp"
	"lockd/internal/duration"
)

var (
	number = lazyregexp.New(`^[-+]?[0-9.]+$`)
	// longUnits matches the parts of a duration that time.ParseDuration does not know.
	longUnits = lazyregexp.New(`[0-9.]+[dw]`)
)

func isNumber(text string) bool { return number().MatchString(text) }

func isDurationFlag(f cli.Flag) bool {
	if wrapped, ok := f.(interface{ unwrap() cli.Flag }); ok {
		f = wrapped.unwrap()
	}
	_, isDuration := f.(*cli.DurationFlag)
	return isDuration
}

// usualDuration returns a duration as time.ParseDuration reads it. A number alone is in seconds, as
// with flock(1), timeout(1) and sleep(1). A day has 24 hours. What is no duration stays as it is, for
// the error message.
func usualDuration(value string) string {
	text := longUnits().ReplaceAllStringFunc(value, func(part string) string {
		hours, err := strconv.ParseFloat(part[:len(part)-1], 64)
		if err != nil {
			return part
		}
		if hours *= 24; strings.HasSuffix(part, "w") {
			hours *= 7
		}
		return strconv.FormatFloat(hours, 'f', -1, 64) + "h"
	})
	if isNumber(text) {
		text += "s"
	}
	switch d, err := time.ParseDuration(text); {
	case err != nil:
		if d, ok := duration.Parse(value); ok {
			return d.String()
		}
		return value
	case d > duration.Max:
		return duration.Max.String()
	}
	return text
}

// invalidValue matches the error of package flag about a number or a duration.
var invalidValue = lazyregexp.New(`^invalid value (".*") for flag -(\S+): (parse error|value out of range)$`)

// explainValue says what to write instead of a value that cannot be parsed. It returns other errors
// as they are.
func explainValue(flags []cli.Flag, text string) string {
	match := invalidValue().FindStringSubmatch(text)
	if match == nil {
		return text
	}
	advice := "write a whole number"
	switch {
	case match[2] == "token": // the value may be an API token
		return "--token takes the number of a fencing token. An API token belongs in --credentials"
	case isDurationFlag(findFlag(flags, match[2])):
		advice = "write a duration such as 90s, 10m, 2h30m or 1d, of less than 290 years"
	case match[3] != "parse error":
		advice = "that number is out of range"
	case strings.HasPrefix(match[1], `"-`):
		advice = "write a positive whole number"
	}
	return fmt.Sprintf("--%s %s: %s", match[2], match[1], advice)
}

// checkValues refuses values that no command can use. The cluster checks its own limits.
func checkValues(c *cli.Context) error {
	for _, f := range c.Command.Flags {
		if name := f.Names()[0]; isDurationFlag(f) && c.Duration(name) < 0 {
			return fmt.Errorf("--%s %v: a duration cannot be negative", name, c.Duration(name))
		}
	}
	return nil
}
