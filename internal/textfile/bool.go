package textfile

import "strings"

// ParseBool reads true, yes, on and 1, or false, no, off and 0, in any case. The first letter is enough
// for true, false, yes and no. ok is false for other text.
func ParseBool(text string) (value, ok bool) {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "true", "t", "yes", "y", "on", "1":
		return true, true
	case "false", "f", "no", "n", "off", "0":
		return false, true
	}
	return false, false
}
