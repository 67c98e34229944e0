package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
)

// README.md explains the verdicts.
type verdict string

const (
	caught   verdict = "caught"
	stale    verdict = "STALE"
	unsound  verdict = "UNSOUND"
	broken   verdict = "BROKEN"
	timedOut verdict = "TIMEOUT"
	survived verdict = "SURVIVED"
)

// A runner tries mutants. It is safe for concurrent use.
type runner struct {
	source    string   // a tree that does not change during the run
	baselines sync.Map // for each test command, a func() testRun that runs it once without edits
}

// try tests m in a copy of the source. It returns the verdict and the output that led to it.
func (r *runner) try(ctx context.Context, m mutant) (verdict, string) {
	files, err := m.editedFiles(os.DirFS(r.source))
	if err != nil {
		return stale, err.Error()
	}
	once := sync.OnceValue(func() testRun { return r.test(ctx, m, nil) })
	shared, _ := r.baselines.LoadOrStore(fmt.Sprint(m.env, m.args, m.timeout), once)
	baseline := shared.(func() testRun)()
	if !baseline.passed(m.subtestDepth()) {
		return unsound, baseline.String()
	}
	mutated := r.test(ctx, m, files)
	return mutated.verdict(), mutated.String()
}

// test runs m's test in a fresh copy of the source, in which files replace the originals.
func (r *runner) test(ctx context.Context, m mutant, files map[string]string) testRun {
	dir, err := os.MkdirTemp("", "mutant")
	if err != nil {
		return testRun{err: err}
	}
	defer os.RemoveAll(dir)
	if err := os.CopyFS(dir, os.DirFS(r.source)); err != nil {
		return testRun{err: err}
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			return testRun{err: err}
		}
	}
	// With -trimpath, all copies share Go's build cache.
	args := []string{"test", "-v", "-count=1", "-vet=off", "-trimpath", "-timeout", m.timeout.String()}
	cmd := exec.CommandContext(ctx, "go", append(args, m.args...)...)
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), m.env...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	output, err := cmd.CombinedOutput()
	if cmd.Process != nil {
		_ = cmd.Cancel() // a test that panics or times out leaves its child processes running
	}
	return testRun{output: string(output), err: err}
}

// A testRun is the result of "go test -v".
type testRun struct {
	output string
	err    error
}

var (
	passLine    = regexp.MustCompile(`(?m)^ *--- PASS: (\S+)`)
	timeoutLine = regexp.MustCompile(`(?m)^(panic: test timed out|\*\*\* Test killed)`)
	// A panic in a background goroutine fails the running test without a FAIL line.
	testFailure = regexp.MustCompile(`(?ms)^=== RUN .*^(--- FAIL|panic): `)
	// Some tests build programs, and report a compiler error as their own failure.
	compilerError = regexp.MustCompile(`# \S+\n\s*\S+\.go:\d+:\d+: `)
)

func (t testRun) String() string {
	if t.err == nil {
		return t.output
	}
	return t.output + t.err.Error()
}

// passed reports whether a test nested at least depth levels deep really ran and passed. "go test"
// also succeeds if the test does not exist, or if it or all its subtests are skipped.
func (t testRun) passed(depth int) bool {
	if t.err != nil {
		return false
	}
	for _, match := range passLine.FindAllStringSubmatch(t.output, -1) {
		hasSubtests := strings.Contains(t.output, "=== RUN   "+match[1]+"/")
		if !hasSubtests && strings.Count(match[1], "/") >= depth {
			return true
		}
	}
	return false
}

// verdict judges a run with the mutant's edits.
func (t testRun) verdict() verdict {
	switch {
	case t.err == nil:
		return survived
	case timeoutLine.MatchString(t.output):
		return timedOut
	case testFailure.MatchString(t.output) && !compilerError.MatchString(t.output):
		return caught
	default:
		return broken
	}
}
