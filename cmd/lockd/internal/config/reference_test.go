package config

import (
	"cmp"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"lockd/test/manual"
)

func TestReferenceOfSettings(t *testing.T) {
	rows := [][]string{{"setting", "default", "meaning"}}
	for _, flag := range new(Loader).Flags() {
		described := flag.(cli.DocGenerationFlag)
		meaning, derived, _ := strings.Cut(described.GetUsage(), " (default: ")
		fixed := strings.Trim(described.GetDefaultText(), `"`)
		if fixed != "" {
			fixed = "`" + fixed + "`"
		}
		rows = append(rows, []string{
			"`" + flag.Names()[0] + "`", cmp.Or(strings.TrimSuffix(derived, ")"), fixed),
			strings.ReplaceAll(meaning, "*", `\*`),
		})
	}
	manual.Check(t, "settings.md", manual.Table(rows))
}
