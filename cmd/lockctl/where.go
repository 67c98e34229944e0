package main

import (
	"regexp"
	"strings"

	"github.com/urfave/cli/v2"
)

// conditionList is the value of --where.
type conditionList []string

var conditionStart = regexp.MustCompile(`^\s*[A-Za-z][\w.-]*[!~]*=`)

// Set splits text only at a comma before another condition, so that "os=ios,hw=iPhone15,2" is two conditions.
// Of two commas at that place, one becomes a part of the value.
func (l *conditionList) Set(text string) error {
	parts := strings.Split(text, ",")
	condition := parts[0]
	for _, part := range parts[1:] {
		switch {
		case !conditionStart.MatchString(part):
			condition += "," + part
		case strings.HasSuffix(condition, ","):
			condition += part
		default:
			*l = append(*l, strings.TrimSpace(condition))
			condition = part
		}
	}
	*l = append(*l, strings.TrimSpace(condition))
	return nil
}

func (l *conditionList) String() string { return strings.Join(*l, ",") }

func whereFlag(purpose string) cli.Flag {
	return &cli.GenericFlag{Name: "where", Value: new(conditionList),
		Usage: purpose + " `CONDITION`: LABEL=VALUE, LABEL!=VALUE, or LABEL~=WORD for one word of a value; repeatable"}
}

// whereOf returns the conditions of a command, or nil if it does not select.
func whereOf(c *cli.Context) []string {
	if !c.IsSet("where") && !c.Bool("select") {
		return nil
	}
	return append([]string{}, *c.Generic("where").(*conditionList)...)
}
