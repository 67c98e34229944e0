package compat

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"lockd/internal/usertoken"
	"lockd/test/real"
)

// unlisted are the commands and flags that users may rely on although no help shows them.
var unlisted = []string{
	"lockd man", "lockctl man", "lockctl help", "lockctl run --exclusive", "lockctl run -x", "lockctl run -e",
}

const (
	// invalid is no valid value of any setting: no name, number, address or path.
	invalid = "/dev/null/!invalid"
	// runTimeout stops a node that has started because it ignores an invalid setting.
	runTimeout = 20 * time.Second
)

var (
	commandsSection = regexp.MustCompile(`(?s)\nCOMMANDS:\n.*?(\n\n[A-Z]|$)`)
	commandEntry    = regexp.MustCompile(`(?m)^ {3,5}([a-z][\w-]*(?:, [\w-]+)*)(?:  |$)`)
	optionsSection  = regexp.MustCompile(`(?s)\n((GLOBAL )?OPTIONS:\n|[A-Z][^a-z\n]*:\n {3}-).*`)
	description     = regexp.MustCompile(`\nDESCRIPTION:\n(( .*)?\n)*`)
	flagEntry       = regexp.MustCompile(`(?m)^ {3}(-\S+(?: \S+)*)`)
	flagName        = regexp.MustCompile(`(?:^|, )(--?[\w-]+)( \w)?`)
	knownKeys       = regexp.MustCompile(`the keys are (.*)`)
	assignment      = regexp.MustCompile(`(LOCKD_\w+)=`)
)

// run runs a program with no other variables than env. It returns the output and the exit code.
func run(t *testing.T, env []string, command ...string) (string, int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), runTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Dir = t.TempDir()
	cmd.Env = append([]string{"HOME=" + cmd.Dir, "PATH=/usr/bin:/bin"}, env...)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

// commandLines returns all commands and flags of both programs, with their aliases.
func commandLines(t *testing.T, binaries real.Binaries) (names []string) {
	programs := map[string]string{"lockd": binaries.Lockd(), "lockctl": binaries.Lockctl()}
	help := func(line string) (string, int) {
		words := strings.Fields(line + " --help")
		words[0] = programs[words[0]]
		return run(t, nil, words...)
	}
	rootHelp, _ := help("lockctl")
	for queue := []string{"lockd", "lockctl"}; len(queue) > 0; queue = queue[1:] {
		command := queue[0]
		text, code := help(command)
		if code != 0 {
			t.Fatalf("%s --help: exit code %d\n%s", command, code, text)
		}
		names = append(names, "command "+command)
		flags := flagsIn(text)
		for _, global := range flagsIn(rootHelp) { // the help of a command does not repeat them
			isGlobal := strings.HasPrefix(command, "lockctl ") && strings.HasSuffix(global, "=")
			if !isGlobal || slices.Contains(flags, global) {
				continue
			}
			if _, code := help(command + " " + global + "1"); code == 0 {
				flags = append(flags, global)
			}
		}
		for _, flag := range flags {
			names = append(names, "flag "+command+" "+flag)
		}
		for _, entry := range commandEntry.FindAllStringSubmatch(commandsSection.FindString(text), -1) {
			for name := range strings.SplitSeq(entry[1], ", ") {
				queue = append(queue, command+" "+name)
			}
		}
	}
	for _, line := range unlisted {
		if _, code := help(line); code == 0 {
			names = append(names, "unlisted "+line)
		}
	}
	if _, code := run(t, nil, binaries.Lockctl(), "version"); code == 0 {
		names = append(names, "unlisted lockctl version")
	}
	return names
}

// flagsIn returns the flags in a help text. "=" follows a flag that takes a value.
func flagsIn(help string) (flags []string) {
	help = description.ReplaceAllString(help, "\n")
	for _, entry := range flagEntry.FindAllStringSubmatch(optionsSection.FindString(help), -1) {
		for _, flag := range flagName.FindAllStringSubmatch(entry[1], -1) {
			if flag[2] != "" {
				flag[1] += "="
			}
			flags = append(flags, flag[1])
		}
	}
	return flags
}

// serverSettings returns the configuration keys and variables of lockd. lockd lists the keys when
// it meets an unknown one. It reads a variable if an invalid value makes it fail.
func serverSettings(t *testing.T, binaries real.Binaries) (names []string) {
	lockd, port := binaries.Lockd(), real.Ports(t, 2)
	// A node that starts by mistake keeps to its own ports and its own working directory.
	own := []string{
		"--data-dir=data", "--socket=lockd.sock",
		fmt.Sprint("--listen=127.0.0.1:", port), fmt.Sprint("--peer-listen=127.0.0.1:", port+1),
	}
	valid, unknown := filepath.Join(t.TempDir(), "valid.yaml"), filepath.Join(t.TempDir(), "unknown.yaml")
	write(t, valid, strings.NewReplacer("--", "", "=", ": ").Replace(strings.Join(own, "\n")))
	write(t, unknown, "no-such-key: 1")
	// reads runs lockd with an invalid variable. lockd must fail and name the value or the flag.
	reads := func(command, variable, flag string, args ...string) {
		words := slices.Concat([]string{lockd}, strings.Fields(command)[1:], args)
		out, code := run(t, []string{variable + "=" + invalid}, words...)
		if code > 0 && (strings.Contains(out, invalid) || regexp.MustCompile("--"+flag+"[ :]").MatchString(out)) {
			names = append(names, "variable "+command+" reads "+variable)
		}
	}
	for _, command := range []string{"lockd", "lockd init", "lockd join", "lockd restart", "lockd recover"} {
		args := append([]string{"--config=" + unknown}, own...)
		out, _ := run(t, nil, slices.Concat([]string{lockd}, strings.Fields(command)[1:], args)...)
		list := knownKeys.FindStringSubmatch(out)
		if list == nil {
			t.Errorf("%s lists no configuration keys:\n%s", command, out)
			continue
		}
		for key := range strings.SplitSeq(list[1], ", ") {
			names = append(names, "key "+command+" "+key)
			if command == "lockd" {
				reads(command, "LOCKD_"+strings.ToUpper(strings.ReplaceAll(key, "-", "_")), key, "--config="+valid)
			}
		}
		// A subcommand gets no valid file, so it cannot act. One variable stands for the others.
		reads(command, "LOCKD_SNAPSHOT_ENTRIES", "snapshot-entries", args...)
	}
	// lockd refuses an empty data directory before it opens these files, unless the node is a throw-away one.
	throwAway := slices.Concat([]string{"--dev", own[0]}, own[2:])
	reads("lockd", "LOCKD_AUDIT_LOG", "audit-log", throwAway...)
	reads("lockd", "LOCKD_CLUSTER_KEY", "cluster-key", throwAway...)
	reads("lockd", "LOCKD_SOCKET", "socket", throwAway...)
	reads("lockd", "LOCKD_CONFIG", "config", own...)
	// The relative paths in the valid file would cause warnings, which differ in each run.
	join := append([]string{lockd, "join", "--config=" + os.DevNull}, own...)
	if matters(t, nil, "LOCKD_JOIN_TOKEN", append(join, fmt.Sprint("127.0.0.1:", port+1))...) {
		names = append(names, "variable lockd join reads LOCKD_JOIN_TOKEN")
	}
	return names
}

// matters reports whether an invalid value of variable changes what a command prints.
func matters(t *testing.T, env []string, variable string, command ...string) bool {
	usual, _ := run(t, env, command...)
	if again, _ := run(t, env, command...); again != usual {
		t.Errorf("%q cannot show whether %s matters, because its output varies:\n%s\n%s",
			command, variable, usual, again)
	}
	changed, _ := run(t, append(slices.Clip(env), variable+"="+invalid), command...)
	return changed != usual
}

// clientVariables returns the variables that lockctl reads, and those that it sets for others.
func clientVariables(t *testing.T, binaries real.Binaries, node *real.Node) (names []string) {
	lockctl, address := binaries.Lockctl(), "--addr="+node.URL
	for _, variable := range []string{"CREDENTIALS", "TOKEN_FILE", "CACERT", "CLIENT_CERT", "CLIENT_KEY"} {
		if matters(t, nil, "LOCKD_"+variable, lockctl, address, "session", "list") {
			names = append(names, "variable lockctl reads LOCKD_"+variable)
		}
	}
	// With these credentials, a lockctl that ignores LOCKD_ADDR does not look for a local cluster.
	token, err := usertoken.New(rand.Reader)
	must(t, err)
	credentials := fmt.Sprintf(`LOCKD_CREDENTIALS={"user":"u","token":%q,"addresses":[%q]}`, token, node.URL)
	if matters(t, []string{credentials}, "LOCKD_ADDR", lockctl, "session", "list") {
		names = append(names, "variable lockctl reads LOCKD_ADDR")
	}
	for command, args := range map[string]string{
		"run":       "a -- env",
		"run --key": "b -- env",
	} {
		out, code := run(t, nil, append([]string{lockctl, address}, strings.Fields(command+" "+args)...)...)
		if code != 0 {
			t.Errorf("lockctl %s %s: exit code %d\n%s", command, args, code, out)
		}
		for _, variable := range assignment.FindAllStringSubmatch(out, -1) {
			names = append(names, "variable lockctl "+command+" sets "+variable[1])
		}
	}
	return names
}
