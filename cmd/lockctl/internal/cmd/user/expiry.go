package user

import (
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/cmd/lockctl/internal/cmdline"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/lazyregexp"
)

// tokenOptions are those of the commands that issue an API token.
type tokenOptions struct {
	file    string
	forever bool
	length  cmdutil.Optional[time.Duration]
	until   cmdutil.Optional[string]
}

// expiryFlags say when a new API token expires.
func (o *tokenOptions) expiryFlags(byDefault string) []cli.Flag {
	return []cli.Flag{
		&cli.DurationFlag{Name: "for", Action: o.length.Set,
			DefaultText: byDefault, Usage: "let the token expire after `DURATION`"},
		&cli.StringFlag{Name: "until", Action: o.until.Set,
			Usage: "let the token expire at `TIME`, such as 2027-06-30 or 'fri 18:00'"},
	}
}

// bareLength matches a --for without a unit. Elsewhere that means seconds, but for a token people may mean days.
var bareLength = lazyregexp.New(`-for[ =][\d.]+( |$)`)

func (o *tokenOptions) readExpiry(c *cmdutil.Call) (api.Expiry, error) {
	switch hasFor, hasUntil := o.length.IsSet, o.until.IsSet; {
	case hasFor && hasUntil:
		return api.Expiry{}, exit.Usagef("choose --for or --until, not both")
	case (hasFor || hasUntil) && o.forever:
		return api.Expiry{}, exit.Usagef("--forever contradicts --for and --until")
	case hasFor && o.length.Value < time.Second:
		return api.Expiry{}, exit.Usagef("--for %v: choose 1s or more", o.length.Value)
	case hasFor && bareLength().MatchString(strings.Join(c.Line.Args, " ")):
		return api.Expiry{}, exit.Usagef("--for needs a unit here, such as 90d or 12h")
	case hasUntil:
		end, err := cmdline.ParseEnd(o.until.Value, time.Now())
		if err != nil {
			return api.Expiry{}, exit.Usagef("--until %v", err)
		}
		return api.Expiry{Until: end.UTC()}, nil
	}
	return api.Expiry{For: api.Duration(o.length.Value)}, nil
}
