package secret

import (
	"regexp"
	"sync"
)

const placeholder = "[secret]"

// pattern matches the forms of packages usertoken and clusterkey, and PEM. It is compiled late, because lockctl starts
// for each job.
var pattern = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`lockd_key_[0-9a-f]{8}\.[\w-]+|lockd_[\w-]{48,}|PRIVATE KEY-----[^-]+`)
})

// In reports whether text contains a secret.
func In(text string) bool { return len(text) > 0 && pattern().MatchString(text) }

// Mask returns text without its secrets.
func Mask(text string) string { return pattern().ReplaceAllLiteralString(text, placeholder) }

// Hide returns what to print in place of text, which is a secret unless it is empty.
func Hide(text string) string {
	if text == "" {
		return ""
	}
	return placeholder
}
