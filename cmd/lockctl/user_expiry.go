package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/cmd/lockctl/internal/cmdline"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/lazyregexp"
	"lockd/cmd/lockctl/internal/render"
)

// expiryFlags say when a new API token expires.
func expiryFlags(byDefault string) []cli.Flag {
	return []cli.Flag{
		&cli.DurationFlag{Name: "for", DefaultText: byDefault, Usage: "let the token expire after `DURATION`"},
		&cli.StringFlag{Name: "until", Usage: "let the token expire at `TIME`, such as 2027-06-30 or 'fri 18:00'"},
	}
}

// bareLength matches a --for without a unit. Elsewhere that means seconds, but for a token people may mean days.
var bareLength = lazyregexp.New(`-for[ =][\d.]+( |$)`)

func (a *app) readExpiry(c *cli.Context) (api.Expiry, error) {
	switch hasFor, hasUntil := c.IsSet("for"), c.IsSet("until"); {
	case hasFor && hasUntil:
		return api.Expiry{}, exit.Usagef("choose --for or --until, not both")
	case (hasFor || hasUntil) && c.Bool("forever"):
		return api.Expiry{}, exit.Usagef("--forever contradicts --for and --until")
	case hasFor && c.Duration("for") < time.Second:
		return api.Expiry{}, exit.Usagef("--for %v: choose 1s or more", c.Duration("for"))
	case hasFor && bareLength().MatchString(strings.Join(a.line.Args, " ")):
		return api.Expiry{}, exit.Usagef("--for needs a unit here, such as 90d or 12h")
	case hasUntil:
		end, err := cmdline.ParseEnd(c.String("until"), time.Now())
		if err != nil {
			return api.Expiry{}, exit.Usagef("--until %v", err)
		}
		return api.Expiry{Until: end.UTC()}, nil
	}
	return api.Expiry{For: api.Duration(c.Duration("for"))}, nil
}

// checkSameExpiry returns an error if a repeated "user add" asks for an expiry that the user's token does not have.
func checkSameExpiry(ctx context.Context, r *request, ask api.UserAdd) error {
	if ask.Expiry == (api.Expiry{}) {
		return nil
	}
	user, err := r.cluster.UserGet(ctx, ask.Name)
	if err != nil {
		return err
	}
	want, got := ask.Until, user.Token.ExpiresAt
	if want.IsZero() {
		want = user.Token.CreatedAt.Add(time.Duration(ask.For))
	}
	has := "never expires"
	if !got.IsZero() {
		if got.Sub(want).Abs() < time.Minute { // --for counts from a moment before the token was made
			return nil
		}
		has = "expires at " + render.Time(got)
	}
	return exit.With(exit.Refused, fmt.Errorf("the user %s already exists, with a token that %s. Nothing was changed: "+
		"`lockctl user rotate %[1]s` makes a token with another expiry", ask.Name, has))
}

// sayFormerExpiry says how long the token before a rotation still works.
func (a *app) sayFormerExpiry(at time.Time) {
	const revoke = "If it was stolen, rotate again with --now"
	switch {
	case time.Until(at) > 6*24*time.Hour+23*time.Hour:
		a.out.Say("the former token works for a week, until %s. %s", render.Time(at), revoke)
	case at.After(time.Now()):
		a.out.Say("the former token works until it expires at %s. %s", render.Time(at), revoke)
	}
}
