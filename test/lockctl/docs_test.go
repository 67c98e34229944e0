package lockctl

import (
	"bufio"
	"fmt"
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

// pageHelpers are the shell functions for hidden lines. "await CONDITION" polls. After "stall", the
// program sleep returns only at "wake", so that a page can write "sleep 30" for a job that takes a while.
const pageHelpers = `
await() { until eval "$1" >/dev/null 2>&1; do /bin/sleep 0.1; done; }
stall() {
	mkdir stalled && PATH=$PWD/stalled:$PATH
	printf '#!/bin/sh\nuntil test -e woken; do /bin/sleep 0.1; done\n' >stalled/sleep
	chmod +x stalled/sleep
}
wake() { touch woken; }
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
		case "crontab":
			b.Text = regexp.MustCompile(`(?m)^(\S+ +){5}`).ReplaceAllString(b.Text, "")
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

// matches compares output with the text of a page: … stands for any text in a line or, alone
// in its line, for any lines. The width of gaps does not matter.
func matches(page, got string) bool {
	pattern := regexp.QuoteMeta(strings.TrimSpace(page))
	pattern = strings.ReplaceAll(pattern, "\n…", "\n(?s:.*)")
	pattern = strings.ReplaceAll(pattern, "…", ".*")
	pattern = regexp.MustCompile(` +`).ReplaceAllString(pattern, `[ \t]+`)
	return regexp.MustCompile("^" + strings.ReplaceAll(pattern, `.*[ \t]+`, ".*") + "$").MatchString(strings.TrimSpace(got))
}

// mark separates the outputs of the steps.
const mark = "~~~ end of step ~~~"

func TestTheDocumentationShowsRealOutput(t *testing.T) {
	pages, err := filepath.Glob(filepath.Join(real.Root(), "docs", "lockctl", "*.md"))
	if err != nil || len(pages) == 0 {
		t.Fatalf("no pages: %v", err)
	}
	cluster := real.Start(t, binaries, 3)
	for _, page := range pages {
		t.Run(filepath.Base(page), func(t *testing.T) { runSteps(t, cluster, readSteps(t, page)) })
	}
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
		if _, err := exec.LookPath("jq"); err != nil && strings.Contains(s.Text, "jq ") {
			t.Skip("jq is not installed")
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
		case s.output != nil && !matches(s.output.Text, outputs[i]):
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
		{"token …, ok\n", "token 12, ok\n", true},
		{"[a] (b)\n", "[a] (b)\n", true},
		{"", "a\n", false},
	} {
		if got := matches(c.page, c.got); got != c.want {
			t.Errorf("%q for %q: %v", c.got, c.page, got)
		}
	}
}

// runAlone runs cmd in a process group of its own and returns its output. A timeout ends
// the whole group.
func runAlone(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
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
	lines := bufio.NewScanner(pipe)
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
