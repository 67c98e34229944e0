package lockctl

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"lockd/api"
	"lockd/test/real"
)

// An obstacle is two shell scripts. begin puts it in the way of $NAME, and end removes it as time or its owner would.
// $KIND is "lock" or "key", and $FLAG is what other commands need for that kind.
type obstacle struct{ begin, end string }

const (
	acquires = `lockctl $KIND acquire --run-id $RUN `
	releases = `lockctl $KIND release --run-id $RUN `
	unblocks = `lockctl break $FLAG --reason time --token $(lockctl $KIND get -o json -- "$NAME" | ` +
		`sed -n 's/.*"token": \([0-9]*\).*/\1/p' | head -n 1) -- "$NAME"`
)

var obstacles = map[string]obstacle{
	"running":    {acquires + `--ttl 1h -- "$NAME"`, releases + `-- "$NAME"`},
	"once":       {acquires + `--ttl 1h --min-hold 1h -- "$NAME"`, releases + `-- "$NAME"`},
	"persistent": {acquires + `--persistent -- "$NAME"`, releases + `-- "$NAME"`},
	"blocked":    {acquires + `--ttl 1h --min-hold 1h -- "$NAME" && ` + releases + `-- "$NAME"`, unblocks},
	"kept": {
		`! lockctl run --run-id $RUN --keep-on-failure 1h $FLAG "$(echo "$NAME" | sed 's|^-|/-|')" -- false`,
		acquires + `--ttl 1h -- "$NAME"`, // its retry is running
	},
	"frozen": {`lockctl freeze --reason test -- "$NAME"`, `lockctl unfreeze -- "$NAME"`},
	"queued": {
		`lockctl $KIND acquire --persistent --run-id first-$RUN -- "$NAME"
		for run in a b; do
			lockctl $KIND acquire --run-id $run-$RUN --ttl 1h --wait 1h -- "$NAME" >/dev/null 2>&1 &
			echo $! >>waiters
			until lockctl $KIND get -- "$NAME" | grep -q $run-$RUN; do :; done
		done`,
		`for run in a b first; do lockctl $KIND release --run-id $run-$RUN -- "$NAME"; done`,
	},
}

// suggestion finds the commands in a message that would change something.
var suggestion = regexp.MustCompile(`(?m)lockctl (?:break|promote|unfreeze|(?:lock |key )?release) .*?(?:\s+#.*)?$`)

// A paste is one name, which begins with a dash, and the commands that lockctl has suggested for it.
type paste struct {
	*testing.T
	dir          string
	env          []string
	refusal, why []string
	lastWords    []string
}

var pastes atomic.Int32

func newPaste(t *testing.T, addr, kind string, o obstacle) *paste {
	number, name := pastes.Add(1), "-job "
	if kind == "key" && strings.Contains(o.begin, "lockctl run") { // it cannot name such a key
		name = "job "
	}
	p := &paste{T: t, dir: t.TempDir(), env: []string{
		"PATH=" + filepath.Dir(binaries.Lockctl()) + ":" + os.Getenv("PATH"), "LOCKD_ADDR=" + addr, "KIND=" + kind,
		"FLAG=" + map[string]string{"key": "--key"}[kind], fmt.Sprint("NAME=", name, number),
		fmt.Sprint("RUN=r", number),
	}}
	t.Cleanup(func() { p.sh(`kill -KILL $(cat waiters)`) })
	p.lastWords = suggestion.FindAllString(p.must(o.begin), -1)
	refusal, _ := p.sh(`lockctl $KIND acquire --persistent --run-id other -- "$NAME"`)
	p.refusal = suggested(refusal)
	if _, why, isRoutine := strings.Cut(refusal, "This shows more: "); isRoutine {
		if len(p.refusal) > 0 {
			t.Errorf("the refusal behind a running job suggests %q", p.refusal)
		}
		p.refusal = suggested(p.must(why))
	}
	p.why = suggested(p.must(`lockctl why $FLAG -- "$NAME"`))
	return p
}

func suggested(message string) (commands []string) {
	for _, line := range suggestion.FindAllString(message, -1) {
		command, _, _ := strings.Cut(line, "  #")
		commands = append(commands, strings.TrimSpace(command))
	}
	return commands
}

func (p *paste) sh(script string) (output string, code int) {
	cmd := exec.Command("sh", "-c", script)
	cmd.Dir, cmd.Env = p.dir, p.env
	out, _ := cmd.CombinedOutput()
	return string(out), cmd.ProcessState.ExitCode()
}

func (p *paste) must(script string) string {
	p.Helper()
	output, code := p.sh(script)
	if code != 0 {
		p.Fatalf("%s: exit code %d: %s", script, code, output)
	}
	return output
}

// state describes the holds, the queue and the freezes of the name.
func (p *paste) state() (text string) {
	var state api.LockState
	if err := json.Unmarshal([]byte(p.must(`lockctl $KIND get -o json -- "$NAME" 2>/dev/null`)), &state); err != nil {
		p.Fatal(err)
	}
	for _, h := range state.Holders {
		text += fmt.Sprintf("hold %q %d; ", h.RunID, h.Token)
	}
	for _, w := range state.Waiters {
		text += "waiter " + w.RunID + "; "
	}
	return text + strings.Repeat("freeze; ", len(state.Freezes))
}

func (p *paste) atOnce(command string) {
	before := p.state()
	output, code := p.sh(command)
	after := p.state()
	asks := code == 64 && strings.Contains(output, "no terminal to ask") && after == before
	if asks && strings.Contains(output, "--reason WHY") {
		p.Errorf("%s suggests a command that would unblock the name later: %s", command, output)
	}
	if !asks && (code != 0 || after == before) {
		p.Errorf("%s: exit code %d, and %q became %q: %s", command, code, before, after, output)
	}
}

func (p *paste) late(moment, command string) {
	before := p.state()
	output, _ := p.sh(command)
	if after := p.state(); after != before {
		p.Errorf("%s, %s has changed %q into %q: %s", moment, command, before, after, output)
	}
}

func TestASuggestedCommandDoesWhatItSaysOrNothing(t *testing.T) {
	t.Parallel()
	addr := real.Start(t, binaries, 1).URLs()
	for name, o := range obstacles {
		for _, kind := range []string{"lock", "key"} {
			if kind == "key" && name == "frozen" {
				continue
			}
			t.Run(name+"/"+kind, func(t *testing.T) { tryThreeMoments(t, addr, kind, o) })
		}
	}
}

func tryThreeMoments(t *testing.T, addr, kind string, o obstacle) {
	p := newPaste(t, addr, kind, o)
	isNotInWhy := func(command string) bool { return !slices.Contains(p.why, command) }
	hasSameFirstStep := len(p.refusal) > 0 && len(p.why) > 0 && p.refusal[0] == p.why[0]
	if !hasSameFirstStep || slices.ContainsFunc(slices.Concat(p.refusal, p.lastWords), isNotInWhy) {
		t.Fatalf("the advice differs:\nwhy: %q\nrefusal: %q\nlast words: %q", p.why, p.refusal, p.lastWords)
	}
	if strings.Contains(o.begin, "keep-on-failure") && len(p.lastWords) == 0 {
		t.Error("the failed job does not say how to release its lock")
	}
	for i := range p.why {
		fresh := newPaste(t, addr, kind, o)
		fresh.atOnce(fresh.why[i])
	}
	p.must(o.end)
	for _, command := range p.why {
		p.late("after the end", command)
	}
	p.sh(unblocks)  // there may be nothing to unblock
	p.must(o.begin) // with the same run id, as a retry or a nightly job may have
	for _, command := range p.why {
		p.late("in the next run", command)
	}
	p.sh(unblocks)
	p.sh(`lockctl $KIND acquire --persistent --run-id other -- "$NAME"
		` + acquires + `--ttl 1h --wait 1h -- "$NAME" >/dev/null 2>&1 &
		echo $! >>waiters
		until lockctl $KIND get -- "$NAME" | grep -v " $RUN stops" | grep -q " $RUN "; do :; done`)
	for _, command := range p.why {
		p.late("while the next run waits", command)
	}
}

func TestWhysOtherStepsWorkForANameThatLooksLikeAFlag(t *testing.T) {
	t.Parallel()
	p := newPaste(t, real.Start(t, binaries, 1).URLs(), "lock", obstacles["persistent"])
	text := p.must(`lockctl why -- "$NAME"`)
	p.must(p.why[0])
	for _, command := range []string{"run", "history"} {
		line := regexp.MustCompile(`lockctl ` + command + ` .*`).FindString(text)
		p.must(strings.Replace(line, "CMD", "printenv LOCKD_REF", 1) + "\n")
	}
	p.must(`lockctl history -- "$NAME" | grep lockctl-`)
}
