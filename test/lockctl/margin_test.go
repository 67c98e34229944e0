package lockctl

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"lockd/test/real"
)

const (
	// parallelLosses is how many lockctl lose their locks at the same time.
	parallelLosses = 4
	marginTTL      = 3 * time.Second
)

// lossCause makes one lockctl lose its lease while the cluster goes on.
type lossCause struct {
	name  string
	force func(lockctl *exec.Cmd, p *real.Proxy)
	// ignoresTerm is a property of the command that lockctl runs.
	ignoresTerm bool
	// silent says that lockctl cannot tell when the command ended.
	silent bool
}

// killed is the cause after which lockctl has no exit code of its own.
const killed = "killed"

var lossCauses = []lossCause{
	{name: "cut off", force: func(_ *exec.Cmd, p *real.Proxy) { p.Drop() }},
	{name: "cut off, TERM ignored", force: func(_ *exec.Cmd, p *real.Proxy) { p.Drop() }, ignoresTerm: true},
	{name: "stopped", force: func(lockctl *exec.Cmd, _ *real.Proxy) { _ = lockctl.Process.Signal(syscall.SIGSTOP) }},
	{name: killed, force: func(lockctl *exec.Cmd, _ *real.Proxy) { _ = lockctl.Process.Kill() }, silent: true},
}

// loss says when the last process that the lock protected ended, and when the next
// holder got the lock.
type loss struct {
	cause       string
	ended, next time.Time
	// reported is the margin in milliseconds that lockctl reports; 0 if it is silent.
	reported float64
}

func TestWhatALostLockProtectedHasEndedBeforeTheNextGrant(t *testing.T) {
	losses := real.ByLength(100, 12)
	c := real.Start(t, binaries, 3)
	results := make([]loss, losses)
	slots := make(chan struct{}, parallelLosses)
	var all sync.WaitGroup
	for i := range results {
		slots <- struct{}{}
		p := real.StartProxy(t, strings.TrimPrefix(c.Nodes[0].URL, "http://"))
		all.Go(func() {
			defer func() { <-slots }()
			defer p.Close()
			cause := lossCauses[i%len(lossCauses)]
			var err error
			if results[i], err = forceLoss(t.TempDir(), c, p, cause, fmt.Sprint("margin/", i)); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	if !t.Failed() {
		checkMargins(t, results)
	}
}

// checkMargins wants every margin positive and logs them.
func checkMargins(t *testing.T, results []loss) {
	t.Helper()
	for _, cause := range lossCauses {
		var seen, reported []float64
		for _, r := range results {
			if r.cause == cause.name {
				seen = append(seen, float64(r.next.Sub(r.ended).Microseconds())/1000)
				reported = append(reported, r.reported)
			}
		}
		slices.Sort(seen)
		slices.Sort(reported)
		t.Logf("%-22s %3d losses: next grant after the end: min %.0f ms, median %.0f ms", cause.name, len(seen), seen[0], seen[len(seen)/2])
		if !cause.silent {
			t.Logf("%-22s reported margin: min %.0f ms, median %.0f ms", "", reported[0], reported[len(reported)/2])
		}
		if seen[0] <= 0 || !cause.silent && reported[0] <= 0 {
			t.Errorf("%s: another run could have held the lock before the end of what it protects", cause.name)
		}
	}
}

// forceLoss makes one lockctl lose its lock while another one waits for it. The first reaches
// the cluster through p.
func forceLoss(dir string, c *real.Cluster, p *real.Proxy, cause lossCause, name string) (loss, error) {
	status := filepath.Join(dir, "status")
	first, output, err := startHolder(dir, "http://"+p.Addr(), name, status, cause.ignoresTerm)
	if err != nil {
		return loss{}, err
	}
	defer output.Close()
	second := lockctlRun(c.URLs(), "-w", "1m", name, "--", "date", "+%s.%N")
	granted := make(chan error, 1)
	var out bytes.Buffer
	second.Stdout = &out
	go func() { granted <- second.Run() }()
	cause.force(first, p)
	_, err = io.Copy(io.Discard, output)
	result := loss{cause: cause.name, ended: time.Now()}
	err = errors.Join(err, <-granted)
	_ = first.Process.Signal(syscall.SIGCONT) // it may have ended
	_ = first.Wait()                          // how is in ProcessState
	if err != nil {
		return loss{}, fmt.Errorf("%s, %s: processes that the lock protected go on: %w", name, cause.name, err)
	}
	if result.next, err = parseUnixTime(strings.TrimSpace(out.String())); err != nil || cause.name == killed {
		return result, err
	}
	if code := exitCode(first.ProcessState); code != 79 {
		return loss{}, fmt.Errorf("%s, %s: exit code %d", name, cause.name, code)
	}
	if !cause.silent {
		result.reported, err = reportedMargin(status)
	}
	return result, err
}

func lockctlRun(urls string, args ...string) *exec.Cmd {
	cmd := exec.Command(binaries.Lockctl(), append([]string{"run"}, args...)...)
	cmd.Env = append(os.Environ(), "LOCKD_ADDR="+urls)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return cmd
}

// startHolder starts a lockctl. Only the command that it runs, and what that has
// started, can write to output: it ends when the last of them does.
func startHolder(dir, url, name, status string, ignoreTerm bool) (first *exec.Cmd, output *os.File, err error) {
	fifo := filepath.Join(dir, "output")
	if err := syscall.Mkfifo(fifo, 0o600); err != nil {
		return nil, nil, err
	}
	trap := "exit"
	if ignoreTerm {
		trap = ""
	}
	script := fmt.Sprintf(`trap '%s' TERM; exec >%s; sleep 600 & echo begun; while :; do sleep 600 & wait; done`, trap, fifo)
	first = lockctlRun(url, "--ttl", marginTTL.String(), "--status-file", status, name, "--", "sh", "-c", script)
	first.SysProcAttr.Setsid = true // Linux shares the processors between sessions, and other tests crowd this one
	if err := first.Start(); err != nil {
		return nil, nil, err
	}
	if output, err = os.Open(fifo); err != nil {
		return nil, nil, err
	}
	err = errors.Join(output.SetReadDeadline(time.Now().Add(2*waitTime)), awaitPID(status))
	if err == nil {
		_, err = io.ReadFull(output, make([]byte, len("begun\n")))
	}
	return first, output, err
}

// awaitPID waits until the status file has the command's pid.
func awaitPID(status string) error {
	ticker := time.NewTicker(waitPause)
	defer ticker.Stop()
	for deadline := time.Now().Add(waitTime); time.Now().Before(deadline); <-ticker.C {
		text, err := os.ReadFile(status)
		if err != nil {
			return err
		}
		if bytes.Contains(text, []byte(`"pid"`)) {
			return nil
		}
	}
	return fmt.Errorf("no pid in %s", status)
}

// parseUnixTime reads the output of date +%s.%N.
func parseUnixTime(text string) (time.Time, error) {
	seconds, nanos, _ := strings.Cut(text, ".")
	s, err := strconv.ParseInt(seconds, 10, 64)
	if err != nil {
		return time.Time{}, err
	}
	n, err := strconv.ParseInt(nanos, 10, 64)
	return time.Unix(s, n), err
}

// reportedMargin reads the margin from a status file.
func reportedMargin(file string) (float64, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return 0, err
	}
	var status struct {
		State    string   `json:"state"`
		MarginMS *float64 `json:"margin_ms"`
	}
	if err := json.Unmarshal(text, &status); err != nil {
		return 0, err
	}
	if status.State != "lost" || status.MarginMS == nil {
		return 0, fmt.Errorf("no loss with a margin in %s", text)
	}
	return *status.MarginMS, nil
}
