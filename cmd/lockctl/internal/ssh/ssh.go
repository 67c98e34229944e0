package ssh

import (
	"fmt"
	"slices"
	"strings"

	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/lockenv"
	"lockd/cmd/lockctl/internal/render"
)

const (
	// lettersWithValue are the options of ssh(1) that take a value.
	lettersWithValue = "BDEFIJLOPQRSWbceilmopw"
	// unsafeLetters are those with which ssh exits with 0 although the command has not run to its end.
	unsafeLetters = "GNOQVWfs"

	// findLockctl runs in sh, because the account's shell may have another syntax.
	findLockctl = `command -v lockctl >/dev/null || { echo "lockctl ssh: nothing was run, because lockctl is not ` +
		`installed on $(uname -n), or not in its PATH ($PATH)" >&2; exit 127; }`

	// lineVariable carries the line through the fences. In their arguments, "pgrep -f" would find its words.
	lineVariable = "LOCKD_SSH_LINE"
	// runLine runs it in the account's shell. The dot keeps a final newline.
	runLine = `set -- "$(printf %b. "$` + lineVariable + `")"; unset ` + lineVariable + `; exec "$SHELL" -c "${1%.}"`
)

// escapes are those of printf's %b. csh ends a command at a newline, even within quotes.
var escapes = strings.NewReplacer(`\`, `\\`, "\n", `\n`)

// unsafeSettings are the values of -o that equal one of unsafeLetters.
var unsafeSettings = []string{"forkafterauthentication=yes", "sessiontype=none", "sessiontype=subsystem"}

// A Call is a command line of ssh.
type Call struct {
	options           []string
	destination, line string
}

// Parse reads args as ssh does, which accepts options before and after the destination. It returns a usage error
// unless they run a command and wait for it.
func Parse(args []string) (*Call, error) {
	call, optionsEnded := new(Call), false
	for len(args) > 0 {
		used := 1
		switch word := args[0]; {
		case word == "--" && !optionsEnded:
			optionsEnded = true
		case len(word) > 1 && word[0] == '-' && !optionsEnded:
			var err error
			if used, err = optionLength(args); err != nil {
				return nil, err
			}
			call.options = append(call.options, args[:used]...)
		case call.destination != "":
			call.line, used = strings.Join(args, " "), len(args)
		case word == "":
			return nil, exit.Usagef("HOST is empty")
		default:
			call.destination = word
		}
		args = args[used:]
	}
	if strings.TrimSpace(call.line) == "" {
		return nil, exit.Usagef("name a host and a command: lockctl ssh HOST CMD. " +
			"For a script on stdin, use the command bash; for an interactive shell, also add -t")
	}
	return call, nil
}

// optionLength returns how many of args belong to the option with which they begin.
func optionLength(args []string) (int, error) {
	word := args[0]
	if strings.HasPrefix(word, "--") {
		return 0, exit.Usagef("%s is not an option of ssh. Put lockctl's own flags first", word)
	}
	at := strings.IndexAny(word, lettersWithValue+unsafeLetters)
	if at < 0 {
		return 1, nil
	}
	letter, value, length := word[at:at+1], word[at+1:], 1
	if strings.Contains(unsafeLetters, letter) {
		return 0, unsafe("-" + letter)
	}
	if value == "" {
		if len(args) == 1 {
			return 0, exit.Usagef("-%s needs a value", letter)
		}
		value, length = args[1], 2
	}
	setting := strings.Join(strings.Fields(strings.ReplaceAll(strings.ToLower(value), "=", " ")), "=")
	if letter == "o" && slices.Contains(unsafeSettings, setting) {
		return 0, unsafe("-o " + value)
	}
	return length, nil
}

func unsafe(option string) error {
	return exit.Usagef("%s is not supported: ssh must run a command and wait for it", option)
}

// Fenced returns the arguments with which ssh runs the line under one fence for each lock, the first outermost. Each
// fence gets fenceFlags. Readers are left out, because they would stop each other.
func (c *Call) Fenced(locks []lockenv.Lock, fenceFlags []string) ([]string, error) {
	var words []string
	for _, l := range locks {
		if l.IsReader {
			continue
		}
		if strings.HasPrefix(l.Name, "-") {
			return nil, exit.Usagef("%s cannot be fenced, because its name begins with a dash", render.Name(l.Name))
		}
		words = slices.Concat(words, []string{"lockctl", "fence"}, fenceFlags)
		if l.Slot != nil {
			words = append(words, fmt.Sprint("--slot=", *l.Slot))
		}
		words = append(words, l.Name, fmt.Sprint(l.Token), "--")
	}
	if words == nil {
		return nil, exit.Usagef("a --shared lock cannot be fenced, because its holders would stop each other. " +
			"Use --limit instead, or plain ssh")
	}
	remote := fmt.Sprintf(`/bin/sh -c %s && exec env %s %s /bin/sh -c %s`, quote(findLockctl),
		quote(lineVariable+"="+escapes.Replace(c.line)), render.JoinFunc(words, " ", quote), quote(runLine))
	// The last -S wins, also over ControlPath. A shared connection would die with the job that opened it.
	return slices.Concat(c.options, []string{"-S", "none", "--", c.destination, remote}), nil
}

// quote returns text as one word for the remote shell. Even within single quotes, fish interprets \ and csh !.
func quote(text string) string {
	return "'" + strings.NewReplacer(`'`, `'\''`, `\`, `'\\'`, `!`, `'\!'`).Replace(text) + "'"
}
