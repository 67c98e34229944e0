package cmdline

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/urfave/cli/v2"

	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/render"
)

// A Line is the command line of one execution of lockctl. Set Stdin and Out, call Prepare,
// then Run.
type Line struct {
	// Stdin has the answers to questions.
	Stdin io.Reader
	Out   *render.Printer

	// Args are all arguments, AfterDashes those that follow "--" or are Foreign. Run sets both.
	Args, AfterDashes []string

	// name is the HelpName of the command.
	name string
	// grammar is that of the command, and grammars has those of all.
	grammar  Grammar
	grammars map[*cli.Command]Grammar
}

// CompletionFlag is the last argument when a shell asks for candidates. Package
// cli then calls BashComplete instead of the command's action.
const CompletionFlag = "--generate-shell-completion"

// Run runs the command that args name, or completes args.
func (l *Line) Run(ctx context.Context, root *cli.App, args []string) error {
	l.Args = args
	if last := len(args) - 1; last > 1 && args[last] == CompletionFlag {
		if strings.HasPrefix(args[last-1], "-") {
			last-- // a flag that may be unfinished
		}
		if slices.Contains(args[:last], "--") {
			return nil
		}
		command, others := arrange(root, args[:last])
		return root.RunContext(ctx, slices.Concat(command, others, []string{"--generate-bash-completion"}))
	}
	if at := l.startOfForeign(root, args); at >= 0 {
		args, l.AfterDashes = args[:at], args[at:]
	} else if at := slices.Index(args, "--"); at >= 0 {
		args, l.AfterDashes = args[:at], args[at+1:]
	}
	if slices.ContainsFunc(args, isExportFlag) {
		fmt.Fprintln(l.Out.Stdout, "exit", exit.Usage) // eval "$(lockctl ...)" ignores lockctl's exit code
		return exit.Usagef(`there is no flag "export": nothing could stop a shell that has lost its lock. ` +
			`Let the script lock itself with the line in "lockctl run --help"`)
	}
	for _, word := range args {
		if !utf8.ValidString(word) {
			return exit.Usagef("%q is not UTF-8", word)
		}
	}
	command, others := arrange(root, usualWords(args))
	if named := findCommand(root.Commands, command[1:]); named != nil {
		l.name, l.grammar = named.HelpName, l.grammars[named]
		if err := checkWords(named, l.grammar, l.Args); err != nil && !slices.Contains(command, "--help") {
			return err
		}
	}
	if len(others) > 0 {
		command = append(command, "--")
	}
	return root.RunContext(ctx, append(command, others...))
}

func isExportFlag(word string) bool {
	name, _, _ := strings.Cut(word, "=")
	return name == "--export" || name == "-export"
}

// checkCommandLine runs before every command, and before the groups above it.
func (l *Line) checkCommandLine(c *cli.Context) error {
	err := checkValues(c)
	formats := l.grammar.Formats
	if formats == nil {
		formats = render.Formats
	}
	if !slices.Contains(formats, l.Out.Format) {
		err = fmt.Errorf("--output %q: choose %s", l.Out.Format, strings.Join(formats, ", "))
	}
	if err != nil {
		return c.Command.OnUsageError(c, err, false)
	}
	return nil
}

// CheckCount returns a usage error unless there are least to most args. A negative most means any number.
func (l *Line) CheckCount(args []string, least, most int) error {
	if len(args) >= least && (most < 0 || len(args) <= most) {
		return nil
	}
	want := fmt.Sprintf("%d to %d", least, most)
	switch most {
	case least:
		want = fmt.Sprint(least)
	case -1:
		want = fmt.Sprintf("at least %d", least)
	}
	return exit.Usagef("%s: wrong number of arguments: expected %s, got %d", l.name, want, len(args))
}

// Command returns the command that the line names, such as "lockctl key get", or else "lockctl".
func (l *Line) Command() string { return cmp.Or(l.name, "lockctl") }

// String returns the line for a shell.
func (l *Line) String() string {
	return render.JoinFunc(append([]string{"lockctl"}, l.Args[1:]...), " ", render.ShellQuote)
}
