package user

import (
	"strings"

	"github.com/urfave/cli/v2"

	"lockd/cmd/lockctl/internal/advice"
)

// ruleList is the value of --allow. Unlike a cli.StringSlice it leaves commas in names alone.
type ruleList []string

func (l *ruleList) Set(rule string) error {
	*l = append(*l, rule)
	return nil
}

func (l *ruleList) String() string { return strings.Join(*l, "; ") }

func allowFlag(rules *ruleList) cli.Flag {
	return &cli.GenericFlag{Name: "allow", Value: rules, Usage: "allow `RULE`, such as 'lock prod'; repeatable"}
}

// check refuses a rule that looks mistyped, unless isLiteral is set.
func (l ruleList) check(isLiteral bool) error {
	if isLiteral {
		return nil
	}
	return advice.CheckRules(l)
}
