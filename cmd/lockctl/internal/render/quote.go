package render

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"lockd/cmd/lockctl/internal/locks"
	"lockd/internal/cilog"
	"lockd/internal/refusal"
)

// Name returns a name as people see it. It is quoted if it would look like another
// name, or could steer the terminal.
func Name(name string) string { return cilog.Escape(refusal.Name(name)) }

// Printable escapes characters that steer the terminal or a CI runner, turn text around or cannot be seen.
func Printable(text string) string {
	var b strings.Builder
	for _, r := range text {
		if strconv.IsPrint(r) {
			b.WriteRune(r)
		} else {
			b.WriteString(strings.Trim(strconv.QuoteRune(r), "'"))
		}
	}
	return cilog.Escape(b.String())
}

// QuotedWords returns words as part of a POSIX shell's command line.
func QuotedWords(words []string) string { return JoinFunc(words, " ", Pasteable) }

// Command returns a line of lockctl for one name, such as "lockctl break NAME --token 7".
func Command(words, name string, flags ...string) string {
	if locks.Reference.RuleForNew(name) != "" {
		flags = append(slices.Clip(flags), "--literal")
	}
	return CommandForID(words, name, flags...)
}

// CommandForID is Command for a run or a session. An argument that looks like a flag comes last, after "--".
func CommandForID(words, id string, flags ...string) string {
	args := append([]string{id}, flags...)
	if strings.HasPrefix(id, "-") {
		args = slices.Concat(flags, []string{"--", id})
	}
	return "lockctl " + strings.TrimSpace(words) + " " + QuotedWords(args)
}

// PasteableRef is Pasteable for a reference that "--" cannot precede. A slash keeps it from looking like a flag.
func PasteableRef(ref string) string {
	if strings.HasPrefix(ref, "-") {
		ref = "/" + ref
	}
	return Pasteable(ref)
}

// Suggestion returns two indented lines, each after a newline: what a command is for, and the command. They are
// separate because an interactive zsh has no comments, and would run the text of other users.
func Suggestion(effect, command string) string { return "\n  " + effect + ":\n    " + command }

// Pasteable is ShellQuote for a command line that a person reads before pasting it.
func Pasteable(text string) string {
	if Printable(text) == text {
		return ShellQuote(text)
	}
	var escaped strings.Builder // for printf, because fish and dash lack $'...'
	for _, r := range text {
		if strconv.IsPrint(r) && !strings.ContainsRune(`\'"#:!`, r) {
			escaped.WriteRune(r)
			continue
		}
		for _, b := range []byte(string(r)) {
			fmt.Fprintf(&escaped, `\0%03o`, b)
		}
	}
	return `"$(printf %b '` + escaped.String() + `')"`
}

// outsideQuotes takes a backslash out of the quotes, too, because it is an escape there in fish.
var outsideQuotes = strings.NewReplacer(`'`, `'\''`, `\`, `'\\'`)

// ShellQuote returns text as one word for a POSIX shell, zsh and fish.
func ShellQuote(text string) string {
	const harmless = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./:@%+,="
	isExpanded := strings.HasPrefix(text, "=") || text == "%self" // by zsh, and by fish
	if text != "" && strings.Trim(text, harmless) == "" && !isExpanded {
		return text
	}
	return "'" + outsideQuotes.Replace(text) + "'"
}
