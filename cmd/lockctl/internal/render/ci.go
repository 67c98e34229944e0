package render

import (
	"strings"

	"lockd/cmd/lockctl/internal/lazyregexp"
)

// The runners of GitHub, Azure and TeamCity obey commands in a job's output, where lockctl prints the text of other
// users.
var (
	// inlineCommand works anywhere in a line.
	inlineCommand = lazyregexp.New(`##(\w*\[)`)
	// leadingCommand works at the start of a line. It matches no IPv6 address.
	leadingCommand = lazyregexp.New(`(?i)^(\s*):(:[a-z-]*[g-z])`)
)

// withoutCICommands escapes one character of each command in a line.
func withoutCICommands(line string) string {
	if strings.Contains(line, "##") {
		line = inlineCommand().ReplaceAllString(line, `#\x23$1`)
	}
	if strings.Contains(line, "::") {
		line = leadingCommand().ReplaceAllString(line, `$1\x3a$2`)
	}
	return line
}

// jsonWithoutCICommands is withoutCICommands for JSON, whose values stay the same.
func jsonWithoutCICommands(text []byte) []byte {
	return inlineCommand().ReplaceAll(text, []byte(`#\u0023$1`))
}
