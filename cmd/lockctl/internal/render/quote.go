package render

import (
	"slices"
	"strconv"
	"strings"

	"lockd/internal/refusal"
)

// Name returns a name as people see it. It is quoted if it would look like another
// name, or could steer the terminal.
func Name(name string) string { return refusal.Name(name) }

// Printable escapes characters that steer the terminal, turn text around or cannot be seen.
func Printable(text string) string {
	var b strings.Builder
	for _, r := range text {
		if strconv.IsPrint(r) {
			b.WriteRune(r)
		} else {
			b.WriteString(strings.Trim(strconv.QuoteRune(r), "'"))
		}
	}
	return b.String()
}

// QuotedWords returns words as part of a POSIX shell's command line.
func QuotedWords(words []string) string { return JoinFunc(words, " ", Pasteable) }

// Command returns a line of lockctl for one name, such as "lockctl break NAME --token 7". A name that looks like a
// flag comes last, after "--".
func Command(words, name string, flags ...string) string {
	args := append([]string{name}, flags...)
	if strings.HasPrefix(name, "-") {
		args = slices.Concat(flags, []string{"--", name})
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

// Pasteable is ShellQuote for a command line that a person reads before pasting it.
func Pasteable(text string) string {
	if Printable(text) == text {
		return ShellQuote(text)
	}
	return "$" + strings.ReplaceAll(ShellQuote(Printable(strings.ReplaceAll(text, `\`, `\\`))), `'\''`, `\'`) // bash, zsh and ksh
}

// ShellQuote returns text as one word of a POSIX shell's command line.
func ShellQuote(text string) string {
	const harmless = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./:@%+,="
	if text != "" && strings.Trim(text, harmless) == "" {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
