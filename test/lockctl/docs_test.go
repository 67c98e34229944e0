package lockctl

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"lockd/test/real"
)

// stepTime is how long a step of a page may take before it counts as hung.
const stepTime = 90 * time.Second

// step is a block of commands with the output that the page shows, if any.
type step struct {
	real.Block
	output *real.Block
}

// hiddenLine matches a line of a page that the test runs and readers do not see.
var hiddenLine = regexp.MustCompile(`^<!-- test: (.*) -->$`)

// transcript is a file in the directory of a page's shell, with all that the shell has printed so far.
const transcript = ".transcript"

// pageHelpers are the shell functions for hidden lines:
//   - "await CONDITION" polls.
//   - After "stall", the program sleep returns only at "wake", so that a page can write "sleep 30" for a job
//     that takes a while.
//   - "wake_after TEXT" wakes, in the background, once the page has printed TEXT.
//   - After "repeat_until TEXT", lockctl repeats each command until it prints TEXT, as a reader would while
//     the cluster settles.
const pageHelpers = `
await() { until eval "$1" >/dev/null 2>&1; do /bin/sleep 0.1; done; }
stall() {
	mkdir stalled && PATH=$PWD/stalled:$PATH
	printf '#!/bin/sh\nuntil test -e woken; do /bin/sleep 0.1; done\n' >stalled/sleep
	chmod +x stalled/sleep
}
wake() { touch woken; }
wake_after() { { await "grep -F '$1' ` + transcript + `"; wake; } & }
repeat_until() {
	awaited=$1
	lockctl() {
		until printed=$(command lockctl "$@" 2>&1); [[ $printed = *"$awaited"* ]]; do /bin/sleep 0.1; done
		echo "$printed"
	}
}
`

// readBlocks returns the fenced blocks of a page and, with the language "hidden", its hidden lines.
func readBlocks(t *testing.T, page string) []real.Block {
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	blocks := real.Blocks(string(text))
	for i, line := range strings.Split(string(text), "\n") {
		if match := hiddenLine.FindStringSubmatch(line); match != nil {
			blocks = append(blocks, real.Block{Line: i + 1, Language: "hidden", Text: match[1]})
		}
	}
	slices.SortFunc(blocks, func(a, b real.Block) int { return a.Line - b.Line })
	return blocks
}

// readSteps returns the blocks of commands of a page. Every other block must show the output
// of the one before, or a file with its name in the first line.
func readSteps(t *testing.T, page string) []step {
	var all []step
	for _, b := range readBlocks(t, page) {
		switch b.Language {
		case "sh", "hidden":
			all = append(all, step{Block: b})
		case "console":
			all = append(all, readConsole(t, b)...)
		case "crontab":
			// This leaves only the commands. packaging/cron_test.go gives the whole block to cron.
			b.Text = regexp.MustCompile(`(?m)^(\w+=.*|(\S+ +){5})`).ReplaceAllString(b.Text, "")
			all = append(all, step{Block: b})
		case "yaml", "ini", "hcl", "toml", "groovy", "bash":
			b.Text = fmt.Sprintf("cat >%s <<'EOF'\n%s\nEOF", filepath.Base(strings.Fields(b.Text)[1]), b.Text)
			all = append(all, step{Block: b})
		case "text":
			if len(all) == 0 || all[len(all)-1].output != nil {
				t.Fatalf("line %d: output without commands", b.Line)
			}
			all[len(all)-1].output = &b
		default:
			t.Fatalf("line %d: a block of %q cannot be run", b.Line, b.Language)
		}
	}
	return all
}

// readConsole returns a step for each line with the prompt "$ ". The lines up to the next prompt are its output.
func readConsole(t *testing.T, b real.Block) []step {
	var all []step
	number := b.Line
	for line := range strings.Lines(b.Text) {
		number++
		command, isCommand := strings.CutPrefix(line, "$ ")
		switch {
		case isCommand:
			all = append(all, step{Block: real.Block{Line: number, Text: command}, output: &real.Block{}})
		case len(all) == 0:
			t.Fatalf("line %d: output without a command", number)
		default:
			all[len(all)-1].output.Text += line
		}
	}
	return all
}

// mark separates the outputs of the steps.
const mark = "~~~ end of step ~~~"

func TestTheDocumentationShowsRealOutput(t *testing.T) {
	pages, err := filepath.Glob(filepath.Join(real.Root(), "docs", "lockctl", "*.md"))
	if err != nil || len(pages) == 0 {
		t.Fatalf("no pages: %v", err)
	}
	for _, page := range pages {
		steps := readSteps(t, page)
		if len(steps) == 0 {
			continue
		}
		// A page has a cluster of its own, so that it can show and use fencing tokens.
		t.Run(filepath.Base(page), func(t *testing.T) {
			nodes := 1
			if filepath.Base(page) == "monitoring.md" {
				nodes = 3
			}
			runSteps(t, real.Start(t, binaries, nodes), steps)
		})
	}
}

// The test leaves out the blocks that need a clone or several machines.
func TestTheReadmeShowsRealOutput(t *testing.T) {
	var steps []step
	for _, b := range readBlocks(t, filepath.Join(real.Root(), "README.md")) {
		if strings.HasPrefix(b.Text, "$ lockctl ") && !strings.Contains(b.Text, "scripts/") {
			steps = append(steps, readConsole(t, b)...)
		}
	}
	if len(steps) == 0 {
		t.Fatal("the README shows no command")
	}
	tasks := readmeTasks(t)
	freeze := shellCheck(tasks[len(tasks)-1]+" >/dev/null 2>&1 && echo frozen", "frozen")
	runSteps(t, real.Start(t, binaries, 1), slices.Concat(steps[:1], freeze, steps[1:]))
}

// readmeTasks returns the command lines in the README's table.
func readmeTasks(t *testing.T) (lines []string) {
	text, err := os.ReadFile(filepath.Join(real.Root(), "README.md"))
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range regexp.MustCompile("(?m)\\| `(lockctl .*)` \\|$").FindAllStringSubmatch(string(text), -1) {
		lines = append(lines, row[1])
	}
	return lines
}

func TestTheReadmesEverydayTasksWork(t *testing.T) {
	script := `printf '#!/bin/sh\necho $LOCKD_REF\n' | tee dump >deploy.sh
		chmod +x dump deploy.sh; PATH=$PWD:$PATH`
	for _, task := range readmeTasks(t) {
		line := strings.Replace(task, "web1 ./", "web1 $web1/", 1) // sshd starts in the account's real home
		script += "\nfor twice in 1 2; do " + line + " || echo failed; done >>out 2>>log"
	}
	script += "\ngrep -e / -e failed out; cat db.sql; grep -c FREEZE out; wc -l <$web1/version"
	check := shellCheck(script, "prod/shop\nprod/shop\njobs/backup\n2\n1")
	runSteps(t, real.Start(t, binaries, 1), slices.Concat(startWeb1(t), check))
}

func TestTheSymptomsShowRealOutput(t *testing.T) {
	page := filepath.Join(real.Root(), "docs", "SYMPTOMS.md")
	oneDown := readSection(t, page, "A node is down")
	twoDown := readSection(t, page, "Exit code 69: no service")
	others := slices.DeleteFunc(readSteps(t, page), func(s step) bool {
		return slices.ContainsFunc(slices.Concat(oneDown, twoDown), func(down step) bool { return down.Line == s.Line })
	})
	runSteps(t, real.Start(t, binaries, 1), others)

	cluster := real.Start(t, binaries, 3)
	cluster.Nodes[2].Kill()
	runSteps(t, cluster, oneDown)
	cluster.Nodes[1].Kill()
	runSteps(t, cluster, twoDown)
}

// diskWarning matches a message of lockctl on a machine with a nearly full disk.
var diskWarning = regexp.MustCompile(`(?m)^lockctl: \w+: the disk of .*\n`)

// runSteps runs all commands of a page in one shell, as its reader would.
func runSteps(t *testing.T, cluster *real.Cluster, all []step) {
	if len(all) == 0 {
		return
	}
	var script strings.Builder
	script.WriteString(pageHelpers)
	for _, s := range all {
		if strings.Contains(s.Text, "jq ") {
			needProgram(t, "jq")
		}
		fmt.Fprintf(&script, "%s\necho '%s'\n", s.Text, mark)
	}
	// On standard input, ssh would read the rest of the script.
	file := filepath.Join(t.TempDir(), "page.sh")
	if err := os.WriteFile(file, []byte(script.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "bash", file)
	cmd.Dir = t.TempDir()
	cmd.Env = append(os.Environ(), "LOCKD_ADDR="+cluster.URLs(), "LOCKD_RUN_ID=", "LOCKD_FENCE_DIR=", "HOME="+cmd.Dir,
		"PATH="+string(binaries)+string(filepath.ListSeparator)+os.Getenv("PATH"))
	out := diskWarning.ReplaceAllString(runAlone(t, cmd), "")
	outputs := strings.Split(out, mark+"\n")
	if len(outputs) != len(all)+1 {
		t.Fatalf("%d of %d steps were run:\n%s", len(outputs)-1, len(all), out)
	}
	for i, s := range all {
		switch {
		case s.output != nil && !real.Shows(s.output.Text, outputs[i]):
			t.Errorf("line %d prints\n%s\nand the page shows\n%s", s.Line, outputs[i], s.output.Text)
		case s.output == nil && strings.TrimSpace(outputs[i]) != "":
			t.Errorf("line %d prints, but the page shows nothing:\n%s", s.Line, outputs[i])
		}
	}
}

func TestOutputMatchesThePage(t *testing.T) {
	for _, c := range []struct {
		page, got string
		want      bool
	}{
		{"a  b\n", "a b\n", true},
		{"a b\n", "a c\n", false},
		{"a …\n", "a x y\n", true},
		{"a …\n", "a\n", false},
		{"a …\n", "a\nb\n", false},
		{"a\n…\nb\n", "a\nx\ny\nb\n", true},
		{"a\n…\nb\n", "a\nx\n", false},
		{"…\na\n…\nb\n…\n", "a\nb\n", true},
		{"…\nb\n", "x\ny\nb\n", true},
		{"…\nb\n", "ab\n", false},
		{"…b\n", "a\nb\n", false},
		{"", "", true},
		{"token …, ok\n", "token 12, ok\n", true},
		{"[a] (b)\n", "[a] (b)\n", true},
		{"", "a\n", false},
	} {
		if got := real.Shows(c.page, c.got); got != c.want {
			t.Errorf("%q for %q: %v", c.got, c.page, got)
		}
	}
}

// runAlone runs cmd in a process group of its own and returns its output. A timeout ends
// the whole group.
func runAlone(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	printed, err := os.Create(filepath.Join(cmd.Dir, transcript))
	if err != nil {
		t.Fatal(err)
	}
	defer printed.Close()
	pipe, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	cmd.Stderr = cmd.Stdout
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	timer := time.AfterFunc(stepTime, func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		_ = pipe.Close() // a process outside the group may keep it open
	})
	defer timer.Stop()
	var out strings.Builder
	lines := bufio.NewScanner(io.TeeReader(pipe, printed))
	for lines.Scan() {
		fmt.Fprintln(&out, lines.Text())
		if strings.HasSuffix(lines.Text(), mark) {
			timer.Reset(stepTime)
		}
	}
	if err := lines.Err(); err != nil {
		t.Errorf("the page's output: %v", err)
	}
	if err := cmd.Wait(); err != nil {
		t.Errorf("the page's shell: %v", err)
	}
	return out.String()
}
