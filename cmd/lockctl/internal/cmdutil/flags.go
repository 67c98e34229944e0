package cmdutil

import (
	"strings"
	"time"
	"unicode"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/locks"
)

// Optional is the value of a flag for which it matters whether it was given.
type Optional[T any] struct {
	Value T
	IsSet bool
}

// Set is the Action of the flag.
func (o *Optional[T]) Set(_ *cli.Context, value T) error {
	o.Value, o.IsSet = value, true
	return nil
}

// NameIf returns the name of a flag if it is given, and else "". cmp.Or finds the first of several for a message.
func NameIf(isGiven bool, flag string) string {
	if isGiven {
		return flag
	}
	return ""
}

// LiteralFlag turns the checks of a command's input off.
func LiteralFlag(literal *bool) cli.Flag {
	return &cli.BoolFlag{
		Name: "literal", Destination: literal, Usage: "accept input that looks like a mistake, such as 'a/*'",
	}
}

// KeyFlag sets kind, whose default is locks.Reference.
func KeyFlag(kind *locks.Kind) *cli.BoolFlag {
	*kind = locks.Reference
	return &cli.BoolFlag{
		Name: "key", Usage: "NAME is a concurrency key, not a reference",
		Action: func(_ *cli.Context, isKey bool) error {
			*kind = kindOf(isKey)
			return nil
		},
	}
}

func kindOf(isKey bool) locks.Kind {
	if isKey {
		return locks.Key
	}
	return locks.Reference
}

// StaleFlag is for Call.Reader.
func StaleFlag(stale *bool) cli.Flag {
	return &cli.BoolFlag{
		Name: "stale", Destination: stale,
		Usage: "ask one node only: works without a quorum, but the answer may be old",
	}
}

// TokenFlag leaves token zero only if it is not given.
func TokenFlag(token *uint64, usage string) cli.Flag {
	return &cli.Uint64Flag{
		Name: "token", Destination: token, Usage: usage,
		Action: func(c *cli.Context, token uint64) error {
			if token == 0 {
				return exit.Usagef("%s: --token 0: fencing tokens begin at 1", c.Command.HelpName)
			}
			return nil
		},
	}
}

// maxReasonBytes is what the cluster takes.
const maxReasonBytes = 512

// ReasonFlag sets reason to one line that fits. A commit message must not stop a job.
func ReasonFlag(reason *string, usage string) cli.Flag {
	return &cli.StringFlag{Name: "reason", Usage: usage, Action: func(_ *cli.Context, text string) error {
		*reason = OneLine(text, maxReasonBytes)
		return nil
	}}
}

// OneLine returns text without control characters, in at most maxBytes.
func OneLine(text string, maxBytes int) string {
	text = strings.ToValidUTF8(text, "?")
	if strings.ContainsFunc(text, unicode.IsControl) {
		text = strings.Join(strings.FieldsFunc(text, unicode.IsControl), " ")
	}
	if len(text) > maxBytes {
		const more = "..."
		text = strings.ToValidUTF8(text[:maxBytes-len(more)], "") + more
	}
	return text
}

// MaxHoldFor is the longest time after which the cluster can end a hold or a freeze.
const MaxHoldFor = 365 * 24 * time.Hour

// CheckHoldFor refuses such a time if it is out of range.
func CheckHoldFor(flag string, d Optional[time.Duration]) error {
	if d.IsSet && (d.Value < time.Second || d.Value > MaxHoldFor) {
		return exit.Usagef("--%s %v: choose from 1s to 365d", flag, d.Value)
	}
	return nil
}

// Paging chooses the part of a list that is shown.
type Paging struct {
	Stale bool
	After string
	Max   int
}

// Flags returns --stale, --after and --max.
func (p *Paging) Flags() []cli.Flag {
	return []cli.Flag{
		StaleFlag(&p.Stale),
		&cli.StringFlag{Name: "after", Destination: &p.After, Usage: "start after `NAME`"},
		&cli.IntFlag{Name: "max", Destination: &p.Max, Value: api.DefaultListed, Usage: "show at most `N`"},
	}
}

// Page returns the page whose prefix is the argument of c, if there is one.
func (p Paging) Page(c *Call) (client.Page, error) {
	page := client.Page{Prefix: strings.Join(c.Args, ""), After: p.After, Limit: p.Max}
	if page.Limit < 1 {
		return page, exit.Usagef("%s: --max %d: choose at least 1", c.Name, page.Limit)
	}
	return page, nil
}
