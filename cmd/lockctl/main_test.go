package main

import (
	"cmp"
	"context"
	"flag"
	"io"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"lockd/cmd/lockctl/internal/cmd/job"
	"lockd/cmd/lockctl/internal/cmdline"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/test/testenv"
)

var update = flag.Bool("update", false, "write the golden files and docs/lockctl/commands.md anew")

func TestMain(m *testing.M) {
	testenv.UnsetLockdVariables()
	m.Run()
}

// golden compares text with a file.
func golden(t *testing.T, file, got string) {
	t.Helper()
	if *update {
		if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if got != string(want) {
		t.Errorf("%s has changed. If that is right, run: go test ./cmd/lockctl -update\n%s", file, got)
	}
}

// parse returns the command that a command line would run, and its arguments.
func parse(t *testing.T, words []string) (command string, args []string, err error) {
	t.Helper()
	a := testApp(io.Discard)
	root := a.root()
	for _, c := range cmdline.DocumentedCommands(root)[1:] {
		c.Action = func(c *cli.Context) error {
			command = c.Command.HelpName
			args = slices.Concat(c.Args().Slice(), a.Line.AfterDashes)
			return nil
		}
	}
	err = a.Line.Run(t.Context(), root, words)
	return command, args, err
}

func TestFlagsMayStandAnywhere(t *testing.T) {
	for line, want := range map[string]string{
		"-o json status":                      "lockctl status",
		"lock acquire a --wait 5s --shared b": "lockctl lock acquire a b",
		"lock acquire --wait=5s a":            "lockctl lock acquire a",
		"key get -o plain -- -odd":            "lockctl key get -odd",
		"run a -n":                            "lockctl run a",
	} {
		command, args, err := parse(t, append([]string{"lockctl"}, strings.Fields(line)...))
		if got := strings.Join(append([]string{command}, args...), " "); err != nil || got != want {
			t.Errorf("%s: %q, %v", line, got, err)
		}
	}
}

func TestAMistypedWordGetsASuggestion(t *testing.T) {
	for line, want := range map[string]string{
		"statsu":               `there is no command "statsu". Did you mean "status"?`,
		"backup":               `there is no command "backup". Write lockctl snapshot save FILE`,
		"brief":                `there is no command "brief". There are`,
		"key aquire k":         `Did you mean "acquire"?`,
		"list --holder":        `Did you mean "--holders"?`,
		"status --ouptut json": `Did you mean "--output"?`,
		"run r --shard":        `Did you mean "--shared"?`,
		"unlock r":             `there is no command "unlock". Write lockctl release`,
		"run --close r":        `there is no flag "close". Leave it out`,
		"run --key=k r":        `--key takes no value. For the key of your certificate`,
		"run -o r":             `--output "r": choose table, json, plain`,
	} {
		_, _, err := parse(t, append([]string{"lockctl"}, strings.Fields(line)...))
		if err == nil || exit.Code(t.Context(), err) != exit.Usage || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", line, err)
		}
	}
}

func TestEveryCommandHasAnExampleThatIsRight(t *testing.T) {
	for _, c := range cmdline.DocumentedCommands(testApp(io.Discard).root())[1:] {
		found := false
		for line := range strings.SplitSeq(c.Description, "\n") {
			at := strings.Index(line, "lockctl ")
			if !strings.HasPrefix(line, "  ") || at < 0 {
				continue
			}
			words := regexp.MustCompile(`"[^"$]*"|\S+`).FindAllString(line[at:], -1)
			if end := slices.IndexFunc(words, func(w string) bool { return w == "--" || strings.ContainsAny(w[:1], "|&>#") }); end >= 0 {
				words = words[:end]
			}
			for i := range words {
				words[i] = strings.Trim(words[i], `)"`) // of "$(lockctl ...)"
			}
			command, _, err := parse(t, words)
			if err != nil {
				t.Errorf("%s: %v", line, err)
			}
			found = found || command == c.HelpName
		}
		if !found {
			t.Errorf("%s has no example", c.HelpName)
		}
	}
}

// A flag that several commands describe in the same words stands once, in the last section. A command
// with groups of flags lists all of its own.
func TestTheCommandReferenceIsWhatHelpSays(t *testing.T) {
	a := testApp(io.Discard)
	all := cmdline.DocumentedCommands(a.root())
	const heading = "Flags:"
	uses := make(map[string]int)
	for _, c := range all {
		if a.Line.Groups(c) != nil {
			continue
		}
		_, flags, _ := strings.Cut(markdown(c, heading), heading+"\n\n")
		for line := range strings.Lines(flags) {
			uses[line]++
		}
	}
	page := "# Commands\n\nThis page says what `lockctl COMMAND --help` says, and more about `run`. " +
		"Every command also takes the flags of [lockctl](#lockctl) itself.\n\n"
	var links []string
	for _, c := range all[1:] {
		links = append(links, "["+strings.TrimPrefix(c.HelpName, "lockctl ")+"](#"+cmdline.PageName(c)+")")
	}
	page += strings.Join(links, ",\n") + "\n"
	common := make(map[string]string) // by name, so that a name has one meaning there
	for i, c := range all {
		summary := strings.ToUpper(c.Usage[:1]) + c.Usage[1:] + "."
		page += "\n## " + cmdline.PageName(c) + "\n\n" + summary + "\n"
		if groups := a.Line.Groups(c); groups != nil {
			page += "\n" + groupedMarkdown(c, groups)
			continue
		}
		text, flags, _ := strings.Cut(markdown(c, heading), heading+"\n\n")
		var own string
		var shared []string
		for line := range strings.Lines(flags) {
			name := strings.Split(line, "**")[1]
			switch {
			case name == "--help" && i > 0:
			case name != "--help" && uses[line] > 1 && cmp.Or(common[name], line) == line:
				common[name] = line
				shared = append(shared, "`"+name+"`")
			default:
				own += line
			}
		}
		if len(shared) > 0 {
			own += "- " + strings.Join(shared, ", ") + ": see [below](#common-flags)\n"
		}
		synopsis, text, _ := strings.Cut(strings.Replace(text, " [flags]", "", 1), "\n\n")
		if strings.TrimPrefix(strings.TrimSpace(text), "sudo ") == strings.TrimSpace(synopsis) {
			synopsis = "" // the example says the same
		}
		for _, part := range []string{synopsis, text, own} {
			if part = strings.Trim(part, "\n"); part != "" {
				page += "\n" + part + "\n"
			}
		}
	}
	page += "\n## Common flags\n\n"
	for _, name := range slices.Sorted(maps.Keys(common)) {
		page += common[name]
	}
	golden(t, filepath.Join("..", "..", "docs", "lockctl", "commands.md"), page)
}

func TestManualPagesKeepWhatRoffWouldTakeForItsOwn(t *testing.T) {
	dir := t.TempDir()
	app := &cli.App{
		Name: "tool", Usage: "do it", Description: ".so is text,\n'and' so is \\n.\n\n  tool --now",
		Flags: []cli.Flag{&cli.StringFlag{Name: "in", Usage: ".env or another `FILE`"}},
	}
	if err := new(cmdline.Line).WriteManual(app, "1.0", dir); err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile(filepath.Join(dir, "tool.1"))
	for _, want := range []string{
		"\n\\&.so is text,\n\\&\\(aqand\\(aq so is \\en.\n.PP\n",
		"\n.EX\n  tool \\-\\-now\n.EE\n",
		"\n.TP\n\\fB\\-\\-in FILE\\fP\n\\&.env or another FILE\n",
	} {
		if !strings.Contains(string(page), want) {
			t.Errorf("the page lacks %q (%v):\n%s", want, err, page)
		}
	}
}

func TestCompletion(t *testing.T) {
	for line, want := range map[string]string{
		"st":                     "status",
		"key ":                   "acquire get list release",
		"key rel":                "release",
		"list --ho":              "--holders",
		"key release --t":        "--timeout --token --token-file",
		"leader show --":         "--addr --cacert --client-cert --client-key --credentials --help --output --timeout --token-file",
		"-o ":                    "json plain table",
		"status --output p":      "plain",
		"watch --kind session_c": "session_closed",
		"completion ":            "bash fish zsh",
		"status --cacert /et":    "", // the shell offers files
		"why prod":               "", // no message about the cluster
		"key get -- --":          "",
	} {
		var out strings.Builder
		a := testApp(&out, "LOCKD_ADDR=http://127.0.0.1:1")
		args := slices.Concat([]string{"lockctl"}, strings.Split(line, " "), []string{cmdline.CompletionFlag})
		if code := a.run(t.Context(), args); code != 0 {
			t.Errorf("%q: exit code %d", line, code)
		}
		var words []string
		for l := range strings.Lines(out.String()) {
			word, _, _ := strings.Cut(l, "\t")
			words = append(words, word)
		}
		if got := strings.Join(words, " "); got != want {
			t.Errorf("%q: %q, want %q", line, got, want)
		}
	}
}

// An app is one execution of lockctl.
type app struct{ *cmdutil.Host }

// testApp returns an app that writes everything to w.
func testApp(w io.Writer, env ...string) app { return app{cmdutil.NewHost(nil, w, w, env)} }

func (a app) root() *cli.App { return newRoot(a.Host) }

func (a app) run(ctx context.Context, args []string) int {
	code, _ := execute(ctx, a.Host, args)
	return code
}

func TestTheHelpListsEachCommandOnceBelowAHeading(t *testing.T) {
	for _, args := range [][]string{{"lockctl", "--help"}, {"lockctl"}} {
		var help strings.Builder
		a := testApp(&help)
		a.run(t.Context(), args)
		if !strings.Contains(help.String(), "COMMANDS:\n   Take locks:\n     run ") {
			t.Errorf("%q:\n%s", args, &help)
		}
		for _, c := range a.root().VisibleCommands() {
			if n := strings.Count(help.String(), "\n     "+c.Name+"  "); n != 1 {
				t.Errorf("%q lists %s %d times", args, c.Name, n)
			}
		}
	}
}

func TestTheHelpBeginsWithEverydayTasksAndEndsWithExitCodes(t *testing.T) {
	var help strings.Builder
	testApp(&help).run(t.Context(), []string{"lockctl", "--help"})
	wantInOrder(t, help.String(),
		"lockctl run prod/shop", "\nCOMMANDS:\n", "\nGLOBAL OPTIONS:\n", "LOCKD_ADDR names", "Exit codes:")
}

func TestAWrongFlagPointsToTheHelpOfItsCommand(t *testing.T) {
	for _, c := range cmdline.DocumentedCommands(testApp(io.Discard).root()) {
		var out strings.Builder
		testApp(&out).run(t.Context(), strings.Fields(c.HelpName+" --wrong"))
		if want := "Try: " + c.HelpName + " --help\n"; !strings.HasSuffix(out.String(), want) {
			t.Errorf("%q does not end with %q", &out, want)
		}
	}
}

func TestTheHelpOfRunBeginsWithTheCommonUseAndGroupsItsFlags(t *testing.T) {
	var help strings.Builder
	testApp(&help).run(t.Context(), []string{"lockctl", "run", "--help"})
	wantInOrder(t, help.String(),
		"lockctl run prod/db -- ./migrate.sh",
		"\nCOMMON OPTIONS:\n   --nonblock", "\n   --wait ", "\n   --reason ",
		"\nWHAT TO LOCK:\n   --shared", "\nTHE QUEUE:\n", "\nHOW LONG THE LOCK LASTS:\n",
		"\nSTOPPING CMD:\n", "\nOUTPUT:\n", "\nDESCRIPTION:\n")
}

func TestTheManualPageOfRunHasTheOrderOfItsHelp(t *testing.T) {
	dir := t.TempDir()
	if code := testApp(io.Discard).run(t.Context(), []string{"lockctl", "man", dir}); code != 0 {
		t.Fatalf("exit code %d", code)
	}
	page, err := os.ReadFile(filepath.Join(dir, "lockctl-run.1"))
	if err != nil {
		t.Fatal(err)
	}
	wantInOrder(t, string(page),
		`lockctl run prod/db \-\- ./migrate.sh`,
		"\n.SS COMMON OPTIONS\n", `\fB\-\-reason `, "\n.SS WHAT TO LOCK\n", "\n.SS OUTPUT\n", "\n.SH DESCRIPTION\n")
}

// wantInOrder checks that text contains the parts, one after the other.
func wantInOrder(t *testing.T, text string, parts ...string) {
	t.Helper()
	rest := text
	for _, part := range parts {
		_, after, found := strings.Cut(rest, part)
		if !found {
			t.Fatalf("%q is missing or too early:\n%s", part, text)
		}
		rest = after
	}
}

func TestTheHelpOfRunFitsTwoScreens(t *testing.T) {
	const rows, columns = 2 * 35, 110
	var help strings.Builder
	testApp(&help).run(t.Context(), []string{"lockctl", "run", "--help"})
	lines := strings.Split(help.String(), "\n")
	isWide := func(line string) bool { return len(line) > columns }
	if len(lines) > rows || slices.ContainsFunc(lines, isWide) || strings.Contains(help.String(), "--cacert") {
		t.Errorf("the help has %d lines, a line above %d columns, or the global options:\n%s",
			len(lines), columns, &help)
	}
}

// The script run_self in test/lockctl tries the line of the help.
func TestTheManualHasTheSelfLockingLineOfTheHelp(t *testing.T) {
	joined := regexp.MustCompile(`\\\n +`).ReplaceAllString(job.Run().Layout.Summary, "")
	line := regexp.MustCompile(`\[ .*unset LOCKED`).FindString(joined)
	for _, page := range []string{"../../README.md", "../../docs/lockctl/script.md"} {
		if text, err := os.ReadFile(page); line == "" || !strings.Contains(string(text), line) {
			t.Errorf("%s lacks %q: %v", page, line, err)
		}
	}
}

func TestEveryFlagReachesItsOption(t *testing.T) {
	root := testApp(io.Discard).root()
	var check func(commands []*cli.Command)
	check = func(commands []*cli.Command) {
		for _, c := range commands {
			check(c.Subcommands)
			for _, flag := range c.Flags {
				f, name := reflect.ValueOf(flag), flag.Names()[0]
				for f.Kind() != reflect.Struct || f.Type().Field(0).Anonymous { // it may be wrapped for the help
					if f.Kind() == reflect.Struct {
						f = f.Field(0)
					} else {
						f = f.Elem()
					}
				}
				has := func(field string) bool { return f.FieldByName(field).IsValid() && !f.FieldByName(field).IsZero() }
				isGlobal := slices.ContainsFunc(root.Flags, func(o cli.Flag) bool { return o.Names()[0] == name })
				isGeneric := f.Type() == reflect.TypeFor[cli.GenericFlag]() // its Value is the option
				if !isGlobal && !isGeneric && !has("Destination") && (!has("Action") || has("Value")) {
					t.Errorf("%s: --%s or its default is bound to nothing", c.HelpName, name)
				}
			}
		}
	}
	check(root.Commands)
}
