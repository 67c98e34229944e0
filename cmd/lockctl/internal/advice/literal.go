package advice

import (
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// CheckNames returns a usage error for the first of names for which rule returns a text.
func CheckNames(rule func(name string) string, names ...string) error {
	for _, name := range names {
		if broken := rule(name); broken != "" {
			return exit.Usagef("%s %s.\nIf that is the name, add --literal.", render.Pasteable(name), broken)
		}
	}
	return nil
}

// CheckPrefix is for the commands that send one prefix for both references and keys, and so cannot clean it.
func CheckPrefix(prefix string) error {
	return CheckNames(func(prefix string) string {
		if locks.CleanPrefix(prefix) == prefix {
			return ""
		}
		return "matches no reference, because those are stored without extra slashes and dots"
	}, prefix)
}
