package cmdutil

import (
	"regexp"
	"strings"

	"github.com/urfave/cli/v2"
)

// Conditions is the value of --where.
type Conditions []string

var conditionStart = regexp.MustCompile(`^\s*[A-Za-z][\w.-]*[!~]*=`)

// Set splits text only at a comma before another condition, so that "os=ios,hw=iPhone15,2" is two conditions.
// Of two commas at that place, one becomes a part of the value.
func (l *Conditions) Set(text string) error {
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

func (l *Conditions) String() string { return strings.Join(*l, ",") }

// WhereFlag adds to conditions. purpose begins its help.
func WhereFlag(conditions *Conditions, purpose string) cli.Flag {
	return &cli.GenericFlag{Name: "where", Value: conditions,
		Usage: purpose + " `CONDITION`: LABEL=VALUE, LABEL!=VALUE, or LABEL~=WORD for one word of a value; repeatable"}
}
