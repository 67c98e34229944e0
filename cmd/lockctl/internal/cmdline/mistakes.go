package cmdline

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/render"
	"lockd/internal/duration"
	"lockd/internal/textfile"
)

// Almost every word is a valid name, so a forgotten "--" or quote would make lockctl lock words that were meant as
// something else. The rules here depend on the line alone, and docs/lockctl/mistakes.md lists them all.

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

// checkWords returns a usage error if args, a command line for command, break one of the rules.
func checkWords(command *cli.Command, g Grammar, args []string) error {
	if g.Tail == Foreign {
		return nil // its arguments are not lockctl's
	}
	if err := checkFlagValues(command, args); err != nil {
		return err
	}
	operands := operandsOf(command, args)
	if g.Tail == Program && g.TakesNames && len(operands) > 1 {
		if err := checkDashes(operands, args); err != nil {
			return err
		}
	}
	if needsName := command.ArgsUsage != "" && command.ArgsUsage[0] != '['; needsName && len(operands) == 1 {
		return checkTime(args, operands[0])
	}
	for i, o := range operands {
		if err := cmp.Or(checkText(o, i), checkTime(args, o), checkDetached(args, o)); err != nil {
			return err
		}
	}
	return nil
}

// checkFlagValues refuses a flag in the place of a value, as "--run-id $EMPTY --tree" leaves it.
func checkFlagValues(command *cli.Command, args []string) error {
	for i := 1; i+1 < len(args) && args[i] != "--"; i++ {
		if !TakesValue(command.Flags, args[i]) {
			continue
		}
		flag, value := args[i], args[i+1]
		name, _, _ := strings.Cut(strings.TrimLeft(value, "-"), "=")
		isFlag := strings.HasPrefix(value, "-") && findFlag(command.Flags, name) != nil
		switch {
		case value == "--":
			return exit.Usagef("%s has no value, because -- ends the flags", flag)
		case isFlag, splitShort(command.Flags, value) != nil:
			return exit.Usagef("%s has no value, because %s is a flag. If that is the value, write %[1]s=%[2]s",
				flag, render.Pasteable(value))
		}
		i++
	}
	return nil
}

// dashedPrograms are often called with a "--" of their own.
var dashedPrograms = strings.Fields(`aws-vault bundle cargo docker dotnet flock git helm kubectl lockctl npm npx oc
	pnpm podman runuser ssh sudo uv yarn`)

var programPath = regexp.MustCompile(`^(\./|/(.*/)?s?bin/)`)

// checkDashes refuses several operands among which CMD may have begun.
func checkDashes(operands []operand, args []string) error {
	dashes := slices.Index(args, "--")
	if o := operands[1]; dashes < 0 && o.flag == nil && strings.HasPrefix(args[o.at-1], "-") {
		return nil // it may be the value of an unknown flag, whose refusal says more
	}
	if dashes < 0 {
		return exit.Usagef("put -- before CMD: lockctl run REF... -- CMD [ARG...]")
	}
	if slices.Contains(args[:dashes], "--literal") || slices.Contains(args[:dashes], "--literal=true") {
		return nil
	}
	for i, o := range operands {
		if slices.Contains(dashedPrograms, o.word) || i > 0 && programPath.MatchString(o.word) {
			return exit.Usagef("%s looks like a program, but CMD begins only after the first \"--\".\n"+
				"If that is a name, add --literal.", render.Pasteable(o.word))
		}
	}
	return nil
}

var (
	textFlags = []string{"reason", "client-name", "failure", "search"}
	timeFlags = []string{"since", "until"}
)

// checkText refuses the operand with index i as the second word of a flag's text. The names may all follow the flags.
func checkText(o operand, i int) error {
	if i == 0 || o.flag == nil || !slices.Contains(textFlags, o.flag.Names()[0]) || len(strings.Fields(o.value)) != 1 {
		return nil
	}
	return o.refuse("without quotes, --%s is only %s", o.flag.Names()[0], render.Pasteable(o.value))
}

// checkTime refuses o as the second word of a time, as in "--since 2 hours ago".
func checkTime(args []string, o operand) error {
	if o.flag == nil || !slices.Contains(timeFlags, o.flag.Names()[0]) {
		return nil
	}
	for end := len(args); end > o.at; end-- {
		if _, isTime := parsePeriod(o.value+" "+strings.Join(args[o.at:end], " "), time.Now(), past); isTime {
			return o.refuse("without quotes, --%s is only %s", o.flag.Names()[0], render.Pasteable(o.value))
		}
	}
	return nil
}

// checkDetached refuses o as a part of the flag before it, as in "--shared false" or "--wait 5 m".
func checkDetached(args []string, o operand) error {
	if o.flag == nil {
		return nil
	}
	_, isBoolean := textfile.ParseBool(o.word)
	_, isDuration := duration.ParseSum(strings.ToLower(o.value + " " + o.word))
	switch {
	case !o.flag.TakesValue() && isBoolean && !strings.Contains(args[o.at-1], "="):
		return o.refuse(`--%s takes a value only after "="`, o.flag.Names()[0])
	case isDurationFlag(o.flag) && isDuration:
		return o.refuse("--%s is only %s", o.flag.Names()[0], usualDuration(o.value))
	}
	return nil
}

// refuse says why o, which follows a flag, is no part of it.
func (o operand) refuse(format string, args ...any) error {
	return exit.Usagef("%s, so %s would be a name.\nIf it is one, put all names before --%s.",
		fmt.Sprintf(format, args...), render.Pasteable(o.word), o.flag.Names()[0])
}
