package cilog

import (
	"regexp"
	"strings"
	"sync"
)

// The patterns are compiled late, because lockctl starts for each job.
var (
	// inlineCommand works anywhere in a line.
	inlineCommand = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`##(\w*\[)`) })
	// leadingCommand works at the start of a line. It matches no IPv6 address.
	leadingCommand = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(?i)^(\s*):(:[a-z-]*[g-z])`) })
)

// Escape escapes one character of each command in a line. Escaping the result again changes nothing.
func Escape(line string) string {
	if strings.Contains(line, "##") {
		line = inlineCommand().ReplaceAllString(line, `#\x23$1`)
	}
	if strings.Contains(line, "::") {
		line = leadingCommand().ReplaceAllString(line, `$1\x3a$2`)
	}
	return line
}

// EscapeJSON is Escape for JSON, whose values stay the same.
func EscapeJSON(text []byte) []byte {
	return inlineCommand().ReplaceAll(text, []byte(`#\u0023$1`))
}
