package textfile

import (
	"fmt"
	"strings"
)

// CheckItems returns an error if text has more than most commas or lines. Call it before parsing YAML, whose parser
// takes up to a kilobyte for each item, even for one of two bytes.
func CheckItems(text string, most int) error {
	if max(strings.Count(text, ","), strings.Count(text, "\n")) > most {
		return fmt.Errorf("it has more than %d commas or lines, which is too many for YAML or JSON", most)
	}
	return nil
}
