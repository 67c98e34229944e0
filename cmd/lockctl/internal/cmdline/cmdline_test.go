package cmdline

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/urfave/cli/v2"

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
		{Name: "lock", Subcommands: []*cli.Command{command("acquire")}},
	}}}, func() []cli.Flag { return []cli.Flag{&cli.StringFlag{Name: "output", Aliases: []string{"o"}}} })
	return root
}

func TestMistakesAreToldFromRightCommandLines(t *testing.T) {
	// "_" stands for a space within a word. The result is a part of the refusal, or empty for a right line.
	for line, want := range map[string]string{
		"run db kubectl exec pod -- hostname":        "kubectl looks like a program",
		"-o json run -nE0 db kubectl -n x -- ls":     "kubectl looks like a program",
		"run db ./deploy.sh -- prod":                 "./deploy.sh looks like a program",
		"run kubectl exec pod -- ls":                 "kubectl looks like a program",
		"run db docker -- docker ps":                 "docker looks like a program",
		"run db lockctl run db2 -- ls":               "lockctl looks like a program",
		"run db /usr/bin/kubectl exec pod -- ls":     "/usr/bin/kubectl looks like a program",
		"run db /sbin/x -- ls":                       "/sbin/x looks like a program",
		"run db usr/bin/x /cabin/x -- ls":            "",
		"run docker db --literal=true -- ls":         "",
		"run db date -u":                             "put -- before CMD",
		"run db cache web -- make":                   "",
		"run db sh env test -- make":                 "",
		"run docker -- ls":                           "",
		"run ./db other -- ls":                       "",
		"run db /docker -- ls":                       "",
		"run db --run-id git -- kubectl -- ls":       "",
		"run --literal db ./deploy.sh -- prod":       "",
		"hold db kubectl --reason x":                 "",
		"hold a --tree --reason test before prod":    "--reason is only test, so before would be a name",
		"hold a --reason=see OPS/12 --tree":          "--reason is only see, so OPS/12 would",
		"run a --reason new disks -- ls":             "--reason is only new, so disks would",
		"hold --reason new disks prod/db":            "",
		"hold --reason new disks --tree prod":        "",
		"hold --reason disks prod":                   "",
		"hold --reason disks prod/a prod/b":          "",
		"hold a --reason new_disks b":                "",
		"hold a b --reason disks":                    "",
		"hold --reason disks -- a b":                 "",
		"hold --reason disks --tree a b":             "",
		"hold a --shared false --reason x":           `--shared takes a value only after "=", so false would`,
		"run a -n false -- ls":                       "--nonblock takes a value only after",
		"list --shared false":                        "--shared takes a value only after",
		"lock acquire a --ttl 5 minutes --run-id me": "--ttl is only 5s, so minutes would",
		"hold a --ttl 500 ms":                        "so ms would",
		"hold a --ttl 1h 30m":                        "so 30m would",
		"hold a --ttl 2 Weeks":                       "so Weeks would",
		"hold a h --ttl 2":                           "",
		"run -w 5 d -- ls":                           "",
		"hold --tree on --reason x":                  "",
		"run --wait 5s a m -- ls":                    "",
	} {
		args := strings.Fields("lockctl " + line)
		for i := range args {
			args[i] = strings.ReplaceAll(args[i], "_", " ")
		}
		root := exampleRoot()
		command, _ := arrange(root, args)
		named, grammar := findCommand(root.Commands, command[1:]), Grammar{TakesNames: true}
		if named.Name == "run" {
			grammar.Tail = Program
		}
		err := checkWords(named, grammar, args)
		if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %q", line, err, want)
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
	command, _ := arrange(exampleRoot(), strings.Fields("lockctl run r --shared=Yes -n=off --reason=no --tree"))
	const want = "lockctl run --shared=true --nonblock=false --reason=no --tree"
	if got := strings.Join(command, " "); got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
