package cmdline

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/render"
	"lockd/internal/duration"
	"lockd/internal/textfile"
)

// Almost every word is a valid name, so a forgotten "--" or quote would make lockctl lock words that
// were meant as something else. lockctl refuses such a line, and shows how to write either meaning.

// mistake says why a command line probably does not mean what it says.
type mistake struct {
	why string
	// meant is the likely command line, without the program's name, or nil if there is none.
	meant []string
	// otherwise says how to write the same command so that lockctl accepts it.
	otherwise string
}

func (m *mistake) String() string {
	if m.meant == nil {
		return m.why + "."
	}
	return fmt.Sprintf("%s. You may have meant:\n  lockctl %s", m.why, render.QuotedWords(m.meant))
}

// operand is a word of the command line that is no flag, no value of a flag and no command.
type operand struct {
	word string
	// at is its index in the arguments.
	at int
	// flag stands directly before it, with its value if it takes one. It is nil otherwise.
	flag  cli.DocGenerationFlag
	value string
}

// operandsOf returns the operands of command that stand before "--".
func operandsOf(command *cli.Command, args []string) (found []operand) {
	var next operand
	commandWords := strings.Count(command.HelpName, " ")
	for i := 1; i < len(args) && args[i] != "--"; i++ {
		word := args[i]
		if split := splitShort(command.Flags, word); split != nil {
			if word = split[len(split)-1]; findFlag(command.Flags, strings.TrimPrefix(word, "-")) == nil {
				next = operand{} // the last part is a value
				continue
			}
		}
		name, value, hasValue := strings.Cut(strings.TrimLeft(word, "-"), "=")
		switch {
		case strings.HasPrefix(word, "-") && name != "":
			next = operand{flag: findFlag(command.Flags, name), value: value}
			if next.flag != nil && next.flag.TakesValue() && !hasValue && i+1 < len(args) {
				i++
				next.value = args[i]
			}
			continue
		case commandWords > 0:
			commandWords--
		default:
			next.word, next.at = word, i
			found = append(found, next)
		}
		next = operand{}
	}
	return found
}

// findMistake returns nil if args, a command line for command, look right.
func findMistake(command *cli.Command, args []string) *mistake {
	operands := operandsOf(command, args)
	isRun, dashes := command.HelpName == "lockctl run", slices.Index(args, "--")
	if isRun && dashes < 0 {
		return nil // "run" refuses that
	}
	if command.HelpName == "lockctl ssh" {
		return nil // its arguments are not lockctl's
	}
	if m := swallowedFlag(command, args); m != nil {
		return m
	}
	takesNames := command.ArgsUsage != ""
	isLiteral := slices.Contains(args[:max(dashes, 0)], "--literal")
	for i := range operands {
		// Several names may all follow the flags.
		if m := unquotedText(args, operands, i, takesNames); m != nil && (i > 0 || !takesManyNames(command)) {
			return m
		}
		if m := unquotedTime(args, operands[i]); m != nil {
			return m
		}
		if m := detachedValue(args, operands[i]); m != nil && (len(operands) > 1 || !needsName(command)) {
			return m
		}
		if isRun && !isLiteral && isProgram(operands, i, args[dashes+1:]) {
			return forgottenDashes(args, operands[i], i == 0)
		}
	}
	return nil
}

// swallowedFlag recognises a flag in the place of a value, as "--run-id $EMPTY --tree" leaves it.
func swallowedFlag(command *cli.Command, args []string) *mistake {
	for i := 1; i+1 < len(args) && args[i] != "--"; i++ {
		if !TakesValue(command.Flags, args[i]) {
			continue
		}
		flag, value := args[i], args[i+1]
		name, _, _ := strings.Cut(strings.TrimLeft(value, "-"), "=")
		m := &mistake{otherwise: "write " + flag + "=" + render.ShellQuote(value)}
		switch {
		case value == "--":
			m.why = flag + " has no value, because -- ends the flags"
			return m
		case strings.HasPrefix(value, "-") && findFlag(command.Flags, name) != nil,
			splitShort(command.Flags, value) != nil:
			m.why = fmt.Sprintf("%s has no value, because %s is a flag", flag, render.Pasteable(value))
			return m
		}
		i++
	}
	return nil
}

// textFlags take free text.
var textFlags = []string{"reason", "client-name", "failure", "search"}

// unquotedText recognises operands[i] as the second word of a flag's text.
func unquotedText(args []string, operands []operand, i int, takesNames bool) *mistake {
	first := operands[i]
	if first.flag == nil || !slices.Contains(textFlags, first.flag.Names()[0]) || first.value == "" ||
		strings.ContainsAny(first.value, " \t") { // that was quoted
		return nil
	}
	words := 1
	for i+words < len(operands) && operands[i+words].at == first.at+words {
		words++
	}
	if takesNames && words == len(operands) {
		words-- // the last one is the name
	}
	if words == 0 || i == 0 && strings.Contains(first.word, "/") { // flags first, then names
		return nil
	}
	flag, end := "--"+first.flag.Names()[0], first.at+words
	text := strings.Join(args[first.at-1:end], " ")
	return &mistake{
		why: fmt.Sprintf("without quotes, %s is only %s, and %s is not part of it",
			flag, render.Pasteable(first.value), render.Pasteable(strings.Join(args[first.at:end], " "))),
		meant:     slices.Concat(args[1:first.at-1], []string{text}, args[end:]),
		otherwise: "put all names before " + flag,
	}
}

// timeFlags take a point in time.
var timeFlags = []string{"since", "until"}

// unquotedTime recognises o as the second word of a time, as in "--since 2 hours ago".
func unquotedTime(args []string, o operand) *mistake {
	if o.flag == nil || !slices.Contains(timeFlags, o.flag.Names()[0]) {
		return nil
	}
	for end := len(args); end > o.at; end-- {
		rest := " " + strings.Join(args[o.at:end], " ")
		if _, isTime := parsePeriod(o.value+rest, time.Now(), past); isTime {
			return &mistake{
				why:       fmt.Sprintf("without quotes, --%s is only %s", o.flag.Names()[0], render.Pasteable(o.value)),
				meant:     slices.Concat(args[1:o.at-1], []string{args[o.at-1] + rest}, args[end:]),
				otherwise: "put the name before --" + o.flag.Names()[0],
			}
		}
	}
	return nil
}

// detachedValue recognises o as a part of the flag before it, as in "--shared false" or "--wait 5 m".
func detachedValue(args []string, o operand) *mistake {
	if o.flag == nil {
		return nil
	}
	flag := "--" + o.flag.Names()[0]
	m := &mistake{otherwise: "put all names before " + flag}
	_, isBoolean := textfile.ParseBool(o.word)
	_, isDuration := duration.ParseSum(strings.ToLower(o.value + " " + o.word))
	var joined string
	switch {
	case !o.flag.TakesValue() && isBoolean && !strings.Contains(args[o.at-1], "="):
		m.why, joined = fmt.Sprintf("%s takes a value only after \"=\", so %s is a name", flag, o.word), "="+o.word
	case isDurationFlag(o.flag) && isDuration:
		m.why = fmt.Sprintf("%s is only %s, and %s is a name", flag, usualDuration(o.value), o.word)
		joined = strings.ToLower(o.word)
	default:
		return nil
	}
	m.meant = slices.Concat(args[1:o.at-1], []string{args[o.at-1] + joined}, args[o.at+1:])
	return m
}

var (
	// dashedPrograms are often called with a "--" of their own. They count even if they are not installed.
	dashedPrograms = strings.Fields(`aws-vault bundle cargo docker dotnet git helm kubectl npm npx oc pnpm podman
		ssh sudo uv yarn`)
	// usualNames are installed programs that are more likely the names of locks.
	usualNames = strings.Fields("groups host install mail sync test users")
)

// isProgram reports whether operands[i] of "run" looks like the beginning of CMD.
func isProgram(operands []operand, i int, command []string) bool {
	word, isLast := operands[i].word, i == len(operands)-1
	isWord := func(w string) bool { return filepath.Base(w) == filepath.Base(word) }
	switch {
	case isLast && (i == 0 || slices.ContainsFunc(command, isWord)): // a lock that is named after its job
		return false
	case slices.Contains(dashedPrograms, word):
		return true
	case i == 0, slices.Contains(usualNames, word):
		return false
	}
	_, err := exec.LookPath(word)
	return err == nil
}

func forgottenDashes(args []string, program operand, lacksName bool) *mistake {
	inserted := []string{"--"}
	if lacksName {
		inserted = []string{"REF", "--"}
	}
	m := &mistake{
		why: fmt.Sprintf("%s is a program, but CMD begins only after the first \"--\"",
			render.Pasteable(program.word)),
		meant: slices.Concat(args[1:program.at], inserted, args[program.at:]),
	}
	if m.otherwise = addLiteral; !strings.Contains(program.word, "/") {
		m.otherwise = "write " + render.Pasteable("/"+program.word) + ", which is the same reference"
	}
	return m
}

// refuseMistake returns a usage error if the line looks like a mistake.
func (l *Line) refuseMistake(c *cli.Context) error {
	m := l.mistake
	l.mistake = nil
	if m == nil {
		m = l.findPattern(c)
	} else if len(l.names(c.Command)) > 1 && (!takesManyNames(c.Command) || c.Bool("key")) {
		return exit.Usagef("%v", m) // the line cannot be right
	}
	if m == nil {
		return nil
	}
	return exit.Usagef("%v\nIf the line is right, %s.", m, m.otherwise)
}

func takesManyNames(command *cli.Command) bool { return strings.Contains(command.ArgsUsage, "REF...") }

// needsName reports whether command cannot do without an operand. Its only operand is then no part of a flag.
func needsName(command *cli.Command) bool {
	return command.ArgsUsage != "" && !strings.HasPrefix(command.ArgsUsage, "[")
}
