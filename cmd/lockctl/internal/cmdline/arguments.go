package cmdline

import (
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"lockd/cmd/lockctl/internal/advice"
	"lockd/internal/textfile"
)

// Package cli accepts flags only directly behind the command that has them. Therefore
// every command has the common flags, and arrange moves all flags to that place.

// arrange returns the command with its flags, and the other arguments. args must not
// contain "--".
func arrange(root *cli.App, args []string) (command, others []string) {
	var flags []string
	commands, known := root.Commands, root.Flags
	command = args[:1:1]
	for i := 1; i < len(args); i++ {
		if split := splitShort(known, args[i]); split != nil {
			args = slices.Concat(args[:i], split, args[i+1:])
		}
		word := args[i]
		name, value, hasValue := strings.Cut(strings.TrimLeft(word, "-"), "=")
		if strings.HasPrefix(word, "-") && name != "" {
			if f := findFlag(known, name); f != nil {
				name = f.Names()[0] // package cli refuses "-w 1s --wait 2s"
				if f.TakesValue() && !hasValue {
					if i++; i == len(args) {
						return slices.Concat(command, flags, []string{word}), nil // package cli reports the missing value
					}
					value, hasValue = args[i], true
				}
				value = usualValue(f, value)
			}
			if word = "--" + name; hasValue {
				word += "=" + value
			}
			flags = append(flags, word)
			continue
		}
		at := slices.IndexFunc(commands, func(c *cli.Command) bool { return c.Name == word })
		if at < 0 || len(others) > 0 {
			others = append(others, word)
			continue
		}
		command = append(command, word)
		commands, known = commands[at].Subcommands, commands[at].Flags
	}
	return append(command, flags...), others
}

// startOfForeign returns where the arguments of another program begin, or -1 unless args name a command whose Tail is
// Foreign. They follow lockctl's long flags, since ssh has none of that kind.
func (l *Line) startOfForeign(root *cli.App, args []string) int {
	skipFlags := func(at int, known []cli.Flag, prefix string) int {
		for at < len(args) && args[at] != "--" {
			if !strings.HasPrefix(args[at], prefix) && args[at] != "-h" {
				break
			}
			if TakesValue(known, args[at]) {
				at++
			}
			at++
		}
		return min(at, len(args))
	}
	at := skipFlags(1, root.Flags, "-")
	if at == len(args) || l.grammars[root.Command(args[at])].Tail != Foreign {
		return -1
	}
	return skipFlags(at+1, root.Command(args[at]).Flags, "--")
}

// splitShort splits one-letter flags that are written together, as getopt(3) allows: "-nE0"
// means "-n -E 0". It returns nil for every other word.
func splitShort(known []cli.Flag, word string) (split []string) {
	letters, isFlag := strings.CutPrefix(word, "-")
	name, _, _ := strings.Cut(letters, "=")
	if !isFlag || strings.HasPrefix(letters, "-") || findFlag(known, name) != nil || advice.IsForeignFlag(name) {
		return nil
	}
	for i := 1; i < len(word); i++ {
		f := findFlag(known, word[i:i+1])
		if f == nil {
			return nil
		}
		split = append(split, "-"+word[i:i+1])
		if f.TakesValue() && i+1 < len(word) {
			return append(split, word[i+1:])
		}
	}
	return split
}

// usualValue returns the value of a flag as package cli reads it. A boolean may be yes, no, on or off.
func usualValue(f cli.DocGenerationFlag, value string) string {
	if isDurationFlag(f) {
		return usualDuration(value)
	}
	if boolean, ok := textfile.ParseBool(value); ok && !f.TakesValue() {
		return strconv.FormatBool(boolean)
	}
	return value
}

// findCommand returns the command that the first words name, or nil.
func findCommand(commands []*cli.Command, words []string) (found *cli.Command) {
	for _, word := range words {
		at := slices.IndexFunc(commands, func(c *cli.Command) bool { return c.Name == word })
		if at < 0 {
			break
		}
		found, commands = commands[at], commands[at].Subcommands
	}
	return found
}

// findFlag returns nil if there is no flag with that name.
func findFlag(flags []cli.Flag, name string) cli.DocGenerationFlag {
	for _, f := range flags {
		if documented, ok := f.(cli.DocGenerationFlag); ok && slices.Contains(f.Names(), name) {
			return documented
		}
	}
	return nil
}

// usualWords translates "help COMMAND" and "version", which most tools understand.
func usualWords(args []string) []string {
	switch {
	case len(args) > 1 && args[1] == "help":
		return append(slices.Concat(args[:1], args[2:]), "--help")
	case len(args) == 2 && args[1] == "version":
		return []string{args[0], "--version"}
	}
	return args
}

// TakesValue reports whether word is one of flags, and needs a value.
func TakesValue(flags []cli.Flag, word string) bool {
	name := strings.TrimLeft(word, "-")
	f := findFlag(flags, name)
	return name != word && f != nil && f.TakesValue()
}
