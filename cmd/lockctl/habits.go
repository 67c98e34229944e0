package main

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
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
	"lockctl endpoint":   "status",
	"lockctl exec":       "run",
	"lockctl get":        "why",
	"lockctl member add": "member invite",
	"lockctl unlock":     "release",
}

// suggestion returns the question whether likely was meant, or "" if it does not look like word.
// Package cli suggests something for each word.
func suggestion(word, likely string) string {
	name := strings.TrimLeft(likely, "-")
	if len(word) < 2 || len(name) < 2 || !strings.HasPrefix(word, name[:1]) && !strings.Contains(name, word) {
		return ""
	}
	return fmt.Sprintf(" Did you mean %q?", likely)
}

// startHints explains why the system does not start a file that is there.
var startHints = map[syscall.Errno]string{
	syscall.ENOENT: "The file is there, but not what runs it: for a script, the program that its first line names, " +
		"which must not end with a carriage return; for a program, its C library",
	syscall.ENOEXEC: "The first line of a script must name its interpreter, such as #!/bin/sh",
}

// shellWords are commands that only a shell knows.
var shellWords = strings.Fields(". : alias case cd eval exec export for if set source trap ulimit umask until wait while")

// needsShell reports whether a command that was not found was meant for a shell.
func needsShell(command string) bool {
	return strings.ContainsAny(command, " \t\n;&|<>$()=") || slices.Contains(shellWords, command)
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
