package supervise

import (
	"syscall"
	"time"

	"lockd/internal/chans"
)

// receiveReports handles the supervisor's reports until no process is left or the supervisor has exited.
func (p *Process) receiveReports() {
	for !isClosed(p.finished) {
		r, err := receive[report](p.link)
		if err != nil {
			if !p.closing.Load() {
				p.replaceSupervisor()
			}
			return
		}
		p.outcome.Store(&r.Outcome)
		p.handle(r)
	}
}

func (p *Process) handle(r report) {
	say, program, code := p.config.Say, p.config.Args[0], r.Outcome.ExitCode()
	switch r.Kind {
	case reportExited:
		if r.Outcome.Status.Signal() == syscall.SIGKILL {
			p.restoreTerminal()
		}
	case reportRefused:
		say("these do not get the signal, because they belong to another user: %s. Stop them as that user", r.Processes)
	case reportWaiting:
		const text = "%s exited with %d. lockctl keeps %s until these have exited: %s"
		switch {
		case !p.config.WaitAll:
			say(text+". To leave a daemon running, start it with setsid -f", program, code, p.config.Holds, r.Processes)
		case code != 0 || p.config.Verbose:
			say(text, program, code, p.config.Holds, r.Processes)
		}
	case reportStopping:
		say("%s was cancelled; stopping its remaining processes: %s", program, r.Processes)
	case reportClearing:
		say("%s exited with %d; stopping its remaining processes: %s", program, code, r.Processes)
	case reportDetached:
		p.rest, p.mustStay = r.Processes, r.MustStay
		close(p.done)
	case reportKilled:
		if r.Outcome.Overdue || p.aborted.Load() {
			say("killed %s", r.Processes)
		} else {
			say("killed what had not stopped within %v: %s. For a longer clean-up, raise --kill-after",
				p.config.KillAfter, r.Processes)
		}
	case reportProbe:
		chans.TrySend(p.probes, struct{}{})
	case reportSurvivors:
		p.noteSurvivors(r.Processes)
	case reportFinished:
		close(p.finished)
		if !isClosed(p.done) {
			close(p.done)
		}
	}
}

// Rest waits until the job is over, and names the processes that were allowed to stay. It returns "" if there are none.
func (p *Process) Rest() string {
	<-p.done
	return p.rest
}

// SayRestOfFailure names the Rest of a command that has failed. It is for a caller that does not stop them.
func (p *Process) SayRestOfFailure() {
	if p.Outcome().ExitCode() != 0 {
		p.SayRest()
	}
}

// SayRest warns that the Rest, if there is any, may overlap the next job.
func (p *Process) SayRest() {
	if rest := p.Rest(); rest != "" {
		p.config.Say("%s exited with %d, and these still run: %s. The next job may start while they run. "+
			"To wait for them, add --wait-all", p.config.Args[0], p.Outcome().ExitCode(), rest)
	}
}

func (p *Process) noteSurvivors(names string) {
	if isClosed(p.stuck) {
		return
	}
	if !p.aborted.Load() {
		p.config.Say("these cannot be killed, so lockctl keeps %s until they have exited: %s", p.config.Holds, names)
	}
	p.survivors = names
	close(p.stuck)
}

// replaceSupervisor kills the job of a supervisor that was killed itself. The job counts as killed, also if its
// command had succeeded.
func (p *Process) replaceSupervisor() {
	job := newTree(p.command.PID, p.command.Group)
	last := p.outcome.Load()
	hasExited := last != nil && last.EndedAt != 0
	if hasExited || adopts { // a system that adopts has killed the command with its parent
		job.command = 0
	}
	p.killOrphans(job)
	p.config.Say("%s was killed, because its supervisor process was killed", p.config.Args[0])
	p.restoreTerminal()
	p.outcome.Store(&Outcome{Status: syscall.WaitStatus(syscall.SIGKILL), EndedAt: uptime(), Killed: true})
	p.handle(report{Kind: reportFinished})
}

// killOrphans returns when no process of job is left.
func (p *Process) killOrphans(job *tree) {
	if !adopts {
		job.list() // the command's children cannot be found once it is dead
	}
	var k killer
	for {
		k.round(job)
		job.command = 0
		if isClosed(p.childless) && (adopts || job.isEmpty()) {
			return
		}
		if k.survivors != "" {
			p.noteSurvivors(k.survivors)
		}
		time.Sleep(k.pause())
	}
}
