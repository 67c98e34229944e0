package cmdline

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/urfave/cli/v2"

	"lockd/cmd/lockctl/internal/render"
	"lockd/internal/duration"
)

// exampleRoot has a few commands and flags of lockctl.
func exampleRoot() *cli.App {
	flags := []cli.Flag{
		&cli.BoolFlag{Name: "shared"}, &cli.BoolFlag{Name: "tree"}, &cli.StringFlag{Name: "client-name"},
		&cli.StringFlag{Name: "reason"}, &cli.StringFlag{Name: "run-id"}, &cli.DurationFlag{Name: "ttl"},
		&cli.BoolFlag{Name: "nonblock", Aliases: []string{"n"}},
		&cli.DurationFlag{Name: "wait", Aliases: []string{"w"}},
		&cli.IntFlag{Name: "conflict-exit-code", Aliases: []string{"E"}},
	}
	command := func(name string) *cli.Command {
		usage := map[string]string{"run": "REF... -- CMD", "hold": "REF...", "acquire": "REF...", "list": "[PREFIX]"}
		return &cli.Command{Name: name, ArgsUsage: usage[name], Flags: slices.Clone(flags)}
	}
	root := &cli.App{Name: "lockctl"}
	new(Line).Prepare(root, []Section{{Commands: []*cli.Command{
		command("run"), command("hold"), command("list"),
		Group("lock", "", command("acquire")), Group("session", "", command("open")),
	}}}, func() []cli.Flag { return []cli.Flag{&cli.StringFlag{Name: "output", Aliases: []string{"o"}}} })
	return root
}

func TestMistakesAreToldFromRightCommandLines(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("PATH", filepath.Join(os.Getenv("PWD"), "bin"))
	if err := os.Mkdir("bin", 0o700); err != nil {
		t.Fatal(err)
	}
	for _, program := range []string{"bin/make", "bin/test", "deploy.sh"} {
		if err := os.WriteFile(program, nil, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	// "_" stands for a space within a word. An empty result means that the line looks right.
	for line, meant := range map[string]string{
		"run db kubectl exec pod -- hostname":        "run db -- kubectl exec pod -- hostname",
		"-o json run -nE0 db kubectl -n x -- ls":     "-o json run -nE0 db -- kubectl -n x -- ls",
		"run -w 5 a b make -- all":                   "run -w 5 a b -- make -- all",
		"run db ./deploy.sh -- prod":                 "run db -- ./deploy.sh -- prod",
		"run kubectl exec pod -- ls":                 "run REF -- kubectl exec pod -- ls",
		"run db cache web -- make":                   "",
		"run dev test prod -- make":                  "",
		"run make db -- ls":                          "",
		"run docker -- ls":                           "",
		"run db make -- make all":                    "",
		"run db /make -- ls":                         "",
		"run db --run-id make -- kubectl -- ls":      "",
		"hold db kubectl --reason x":                 "",
		"hold a --tree --reason test before prod":    "hold a --tree --reason 'test before prod'",
		"hold a --reason=see OPS/12 --tree":          "hold a '--reason=see OPS/12' --tree",
		"hold --reason new disks prod/db":            "",
		"hold --reason new disks --tree prod":        "",
		"run a --reason new disks -- ls":             "run a --reason 'new disks' -- ls",
		"session open --client-name my app":          "session open --client-name 'my app'",
		"hold --reason disks prod":                   "",
		"hold --reason disks prod/a prod/b":          "",
		"hold a --reason new_disks b":                "",
		"hold a b --reason disks":                    "",
		"hold --reason disks -- a b":                 "",
		"hold --reason disks --tree a b":             "",
		"hold a --shared false --reason x":           "hold a --shared=false --reason x",
		"lock acquire a --ttl 5 minutes --run-id me": "lock acquire a --ttl 5minutes --run-id me",
		"hold a --ttl 500 ms":                        "hold a --ttl 500ms",
		"hold a --ttl 1h 30m":                        "hold a --ttl 1h30m",
		"hold a --ttl 2 Weeks":                       "hold a --ttl 2weeks",
		"hold a h --ttl 2":                           "",
		"run a -n false -- ls":                       "run a -n=false -- ls",
		"run -w 5 d -- ls":                           "",
		"run --literal db ./deploy.sh -- prod":       "",
		"list --shared false":                        "list --shared=false",
		"hold --tree on --reason x":                  "",
		"run --wait 5s a m -- ls":                    "",
	} {
		args := strings.Fields("lockctl " + line)
		for i := range args {
			args[i] = strings.ReplaceAll(args[i], "_", " ")
		}
		root := exampleRoot()
		command, _ := arrange(root, args, true)
		got := ""
		if m := findMistake(findCommand(root.Commands, command[1:]), args); m != nil {
			got = render.QuotedWords(m.meant)
		}
		if got != meant {
			t.Errorf("%s: suggests %q, want %q", line, got, meant)
		}
	}
}

func TestPatternsPointToTheirTree(t *testing.T) {
	for name, want := range map[string]string{
		"prod/*": "prod", "prod/**": "prod", "prod/...": "prod", "prod*": "prod", "prod/db-*": "prod",
		"a/b/*/c": "a/b", "*": "",
	} {
		if root, isPattern := patternRoot(name); root != want || !isPattern {
			t.Errorf("%s: %q, %v", name, root, isPattern)
		}
	}
}

func TestDurationsMayHaveDaysAndWeeks(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"1d": 24 * time.Hour, "1d12h": 36 * time.Hour, ".5d": 12 * time.Hour, "1w1d": 192 * time.Hour,
		"90": 90 * time.Second, "-1": -time.Second, "2h30m": 150 * time.Minute, "2562047h": duration.Max,
	} {
		if got, err := time.ParseDuration(usualDuration(text)); err != nil || got != want {
			t.Errorf("%s: %v, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "d", "1y", "1.2.3d", "NaN", "1e9", "999999999d"} {
		if got := usualDuration(text); got != text {
			t.Errorf("%q became %q", text, got)
		}
	}
}

func TestABooleanFlagTakesYesAndNo(t *testing.T) {
	command, _ := arrange(exampleRoot(), strings.Fields("lockctl run r --shared=Yes -n=off --reason=no --tree"), true)
	const want = "lockctl run --shared=true --nonblock=false --reason=no --tree"
	if got := strings.Join(command, " "); got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
