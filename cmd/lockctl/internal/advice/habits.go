package advice

import (
	"errors"
	"fmt"
	"io/fs"
	"os/exec"
	"slices"
	"strings"
	"syscall"

	"github.com/xrash/smetrics"

	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/render"
)

// foreignFlags says what to write instead of a flag of flock(1), consul lock or etcdctl, where the
// name alone does not lead to lockctl's own flag. "NAME=" is for a flag that takes no value here.
var foreignFlags = map[string]string{
	"c":                        "Write -- sh -c 'COMMAND'",
	"command":                  "Write -- sh -c 'COMMAND'",
	"close":                    "Leave it out: CMD never inherits the lock",
	"F":                        "Leave it out: lockctl must stay to keep the lock",
	"no-fork":                  "Leave it out: lockctl must stay to keep the lock",
	"u":                        "Write lockctl lock release",
	"unlock":                   "Write lockctl lock release",
	"nb":                       "Write --nonblock",
	"shell":                    "There is no shell unless you write -- sh -c 'COMMAND'",
	"child-exit-code":          "Leave it out: lockctl exits with CMD's exit code",
	"monitor-retry":            "Leave it out: lockctl tries again as long as its lease lasts",
	"pass-stdin":               "Leave it out: CMD gets lockctl's stdin",
	"try":                      "Write --wait DURATION",
	"name":                     "Write --reason TEXT",
	"nonblock=":                "To let N runs in at the same time, write --limit N",
	"http-addr":                "Write --addr URLS",
	"endpoints":                "Write --addr URLS",
	"token":                    "Write --token-file FILE, because everybody can read the arguments of a process",
	"ca-file":                  "Write --cacert FILE",
	"cert":                     "Write --client-cert FILE",
	"key=":                     "For the key of your certificate, write --client-key FILE",
	"insecure-skip-tls-verify": "Write --cacert FILE, with the authority that has signed the nodes' certificates",
	"command-timeout":          "Write --timeout DURATION",
	"write-out":                "Write --output FORMAT",
}

// foreignCommands says which command does what another tool's command does.
var foreignCommands = map[string]string{
	"lockctl acquire":    "lock acquire",
	"lockctl backup":     "snapshot save FILE",
	"lockctl endpoint":   "status",
	"lockctl exec":       "run",
	"lockctl get":        "why",
	"lockctl member add": "member invite",
	"lockctl unlock":     "release",
}

// UnknownCommand refuses word after parent, such as "lockctl key". names are the commands that parent
// has, and likely is the most similar one.
func UnknownCommand(parent, word, likely string, names []string) error {
	hint := suggestion(word, likely) + " There are " + strings.Join(names, ", ")
	if known := foreignCommands[parent+" "+word]; known != "" {
		hint = " Write lockctl " + known
	} else if parent == "lockctl lock" { // as in "etcdctl lock NAME CMD"
		hint += ". To run a command under a lock, write: lockctl run REF -- CMD"
	}
	return exit.Usagef("%s: there is no command %q.%s", parent, word, hint)
}

// IsForeignFlag reports whether UnknownFlag knows name from another tool.
func IsForeignFlag(name string) bool { return foreignFlags[name] != "" }

// UnknownFlag says what to write instead of the flag name. likely is the most similar flag.
func UnknownFlag(name, likely string) string {
	if IsForeignFlag(name) {
		return fmt.Sprintf("there is no flag %q. %s", name, foreignFlags[name])
	}
	return fmt.Sprintf("there is no flag %q.%s", name, suggestion(name, likely))
}

// UnwantedValue says what to write instead of a value for the boolean flag name.
func UnwantedValue(name string) string {
	return fmt.Sprintf("--%s takes no value. %s", name, foreignFlags[name+"="])
}

// suggestion returns the question whether likely was meant, or "" if it does not look like word.
// Package cli suggests something for each word.
func suggestion(word, likely string) string {
	name := strings.TrimLeft(likely, "-")
	if len(word) < 2 || len(name) < 2 {
		return ""
	}
	isSwapped := len(word) == len(name) && isSameWord(word, name)
	isTypo := word[0] == name[0] && (isSwapped || smetrics.WagnerFischer(word, name, 1, 1, 1) <= min(2, len(word)/3))
	// A part of a flag means that flag. A part of a command may be another word, as "free" is.
	if isPartOfFlag := name != likely && strings.Contains(name, word); !isTypo && !isPartOfFlag {
		return ""
	}
	return fmt.Sprintf(" Did you mean %q?", likely)
}

// startHints explains why the system does not start a file that is there.
var startHints = map[syscall.Errno]string{
	syscall.ENOENT: "The file exists, but something that it needs is missing: " +
		"for a script, the program that its first line names, " +
		"which must not end with a carriage return; for a program, its C library",
	syscall.ENOEXEC: "The first line of a script must name its interpreter, such as #!/bin/sh",
}

// shellWords are commands that only a shell knows.
var shellWords = strings.Fields(". : alias case cd eval exec export for if set source trap ulimit umask until wait while")

// needsShell reports whether a command that was not found was meant for a shell.
func needsShell(command string) bool {
	return strings.ContainsAny(command, " \t\n;&|<>$()=") || slices.Contains(shellWords, command)
}

// CannotStart says whether CMD was not found or cannot be executed.
func CannotStart(err error) error {
	errno, _ := errors.AsType[syscall.Errno](err)
	if hint := startHints[errno]; hint != "" && !errors.As(err, new(*exec.Error)) { // the file had been found
		err = fmt.Errorf("%w. %s", err, hint)
	}
	if errors.Is(err, exec.ErrNotFound) || errors.Is(err, fs.ErrNotExist) {
		return exit.With(exit.NotFound, err)
	}
	return exit.With(exit.CannotExec, err)
}

// NotInPath is CannotStart for the error of exec.LookPath. It also recognises a command for a shell.
func NotInPath(err error, command []string) error {
	if !needsShell(command[0]) {
		return CannotStart(err)
	}
	return fmt.Errorf("%w. There is no shell between lockctl and CMD: write -- sh -c %s",
		CannotStart(err), render.Pasteable(strings.Join(command, " ")))
}
