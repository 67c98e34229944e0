package jobs

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"lockd/test/real"
	"lockd/test/testenv"
)

// hostTime is how long a host of a rollout takes. It is less than a runner waits for one process.
const hostTime = 4 * time.Second

// rollout has no "set -e". So it begins one more host if a runner kills the current step first, as under flock(1).
// The first host takes until the cancellation.
const rollout = `for seconds in 120 %[1]v %[1]v %[1]v; do %[2]s "echo host >>$PWD/journal; exec sleep $seconds"; done`

// A pipeline runs the manual's recipe for one runner. Its journal has a line for each host that was deployed.
type pipeline struct {
	*scene
	runner
	ref string
	// build is the number of the last push.
	build int
}

func TestCIJobsDeployOnlyWhatTheyReport(t *testing.T) {
	site := newSite(t)
	local := fmt.Sprintf(rollout, hostTime.Seconds(), "sh -c")
	remote := fmt.Sprintf(rollout, hostTime.Seconds(), "lockctl ssh web1")
	stories := map[string]func(*pipeline){
		"waiting":  (*pipeline).cancelWhileWaiting,
		"rollout":  func(p *pipeline) { p.cancelWhileRunning(local) },
		"ssh":      func(p *pipeline) { p.cancelWhileRunning(remote) },
		"exit-0":   func(p *pipeline) { p.cancelWhileRunning(p.trap() + local) },
		"finished": (*pipeline).finish,
	}
	number := 0
	for _, r := range runners {
		var playing sync.WaitGroup
		for name, story := range stories {
			number++
			own := number
			playing.Go(func() {
				t.Run(r.name+"/"+name, func(t *testing.T) { story(newPipeline(site.newScene(t, own), r)) })
			})
		}
		playing.Wait()
	}
}

func newPipeline(s *scene, r runner) *pipeline {
	p := &pipeline{scene: s, runner: r, ref: fmt.Sprintf("jobs/%d/shop", s.number)}
	page, err := os.ReadFile(filepath.Join(real.Root(), "docs/lockctl/deploys.md"))
	s.check(err)
	step := regexp.MustCompile(r.recipe).FindStringSubmatch(string(page))
	if step == nil {
		s.t.Fatalf("the manual has no recipe that matches %s", r.recipe)
	}
	script := regexp.MustCompile(`(?m)^ +- `).ReplaceAllString(step[1], "") // GitLab's is a YAML list
	p.writeScript("step.sh", strings.ReplaceAll(script, "prod/shop", p.ref))
	p.writeScript("deploy.sh", "echo host >>journal")
	s.operate("resource", "set", p.ref)
	return p
}

func (p *pipeline) writeScript(name, text string) {
	p.check(testenv.WriteProgram(filepath.Join(filepath.Dir(p.journal), name), "#!/bin/sh\n"+text+"\n"))
}

// push starts a job. All have the same user, as --latest requires.
func (p *pipeline) push(name string) *job {
	const variables = `LOCKD_CREDENTIALS=%s SECRET="$(cat %[1]s)" RUNNER_TEMP=$(mktemp -d -p .) ` +
		`CI_PIPELINE_IID=%[2]d GITHUB_RUN_NUMBER=%[2]d BUILD_NUMBER=%[2]d`
	p.build++
	return p.startLine(name, brief, fmt.Sprintf("cd %s && export %s && exec %s",
		filepath.Dir(p.journal), fmt.Sprintf(variables, p.users[0], p.build), p.shell))
}

// trap hides the cancellation from the exit code, where lockctl has another way to learn of it.
func (p *pipeline) trap() string {
	if p.signalsScriptFirst {
		return "trap 'exit 1' TERM; "
	}
	return "trap 'exit 0' TERM INT; "
}

// cancelWhileWaiting also has an older push give up for the one that is cancelled.
func (p *pipeline) cancelWhileWaiting() {
	p.operate("freeze", p.ref, "--reason", "test")
	older := p.push("older")
	real.Await(p.t, patience, "the older job waits", p.isInUse)
	newer := p.push("newer")
	if code := p.exitCode(older); code != 75 {
		p.t.Errorf("the job that gave up exited with %d, want 75", code)
	}
	var cancelling sync.WaitGroup
	defer cancelling.Wait()
	cancelling.Go(func() { p.cancel(newer) })
	real.Poll(p.hidesFor+hostTime, func() bool { return !p.isInUse() })
	p.operate("unfreeze", p.ref)
	if code := p.exitCode(newer); code == 0 {
		p.t.Error("the cancelled job exited with 0")
	}
	if hosts, hasSucceeded := p.result(); hosts != 0 || hasSucceeded {
		p.t.Errorf("%d hosts were deployed; recorded as a success: %v", hosts, hasSucceeded)
	}
}

func (p *pipeline) cancelWhileRunning(script string) {
	p.writeScript("deploy.sh", script)
	j := p.push("job")
	real.Await(p.t, patience, "the first host is deployed", func() bool { return p.hosts() == 1 && p.isInUse() })
	p.cancel(j)
	if p.exitCode(j) == 0 && !strings.Contains(j.output(), "no success is recorded") {
		p.t.Error("the cancelled job exited with 0, and lockctl did not comment on it")
	}
	if hosts, hasSucceeded := p.result(); hosts > 2 || hasSucceeded {
		p.t.Errorf("%d more hosts were deployed; recorded as a success: %v", hosts-1, hasSucceeded)
	}
}

func (p *pipeline) finish() {
	p.build = 41
	code := p.exitCode(p.push("job"))
	p.build = 40
	if code := p.exitCode(p.push("slow")); code != 75 {
		p.t.Errorf("an older build exited with %d, want 75", code)
	}
	if hosts, hasSucceeded := p.result(); code != 0 || hosts != 1 || !hasSucceeded {
		p.t.Errorf("exit code %d, %d hosts were deployed; recorded as a success: %v", code, hosts, hasSucceeded)
	}
}

func (p *pipeline) exitCode(j *job) int {
	real.Await(p.t, patience, j.name+" exits", j.hasExited)
	return j.cmd.ProcessState.ExitCode()
}

// result waits until no job holds the lock or waits for it.
func (p *pipeline) result() (hosts int, hasSucceeded bool) {
	real.Await(p.t, patience, "the lock is free", func() bool { return !p.isInUse() })
	return p.hosts(), strings.Contains(p.operate("resource", "list", p.ref, "-o", "json"), "succeeded_at")
}

func (p *pipeline) isInUse() bool {
	real.Pause(p.t.Context(), 10*stepTime) // each look starts a lockctl
	return strings.Contains(p.operate("lock", "get", p.ref, "-o", "json"), `"session"`)
}

func (p *pipeline) hosts() int {
	text, err := os.ReadFile(p.journal)
	p.check(err)
	return strings.Count(string(text), "\n")
}
