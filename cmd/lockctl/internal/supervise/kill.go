package supervise

import (
	"errors"
	"syscall"
	"time"
)

// A killer sends SIGKILL in rounds, because a process may start another one while they are listed.
type killer struct {
	// rounds counts them, and beganAt is the uptime at the first.
	rounds  int
	beganAt time.Duration
	// survivors names the processes that SIGKILL does not stop. It is set once.
	survivors string
}

// round kills all processes of job, and returns those that were alive.
func (k *killer) round(job *tree) (killed []process) {
	if k.rounds == 0 {
		k.beganAt = uptime()
	}
	k.rounds++
	var refused []process // they belong to another user
	kill := func(p process) {
		switch err := p.signal(syscall.SIGKILL); {
		case p.isZombie: // it needs the signal only if it has other threads
		case err == nil:
			killed = append(killed, p)
		case errors.Is(err, syscall.EPERM):
			refused = append(refused, p)
		}
	}
	// To list all processes takes time, so the command comes first. Without adoption, that would hide its children.
	first := 0
	if adopts && job.command != 0 {
		first = job.command
		command, _ := lookUp(first)
		kill(command)
	}
	all := job.list()
	for _, p := range all {
		if p.pid != first {
			kill(p)
		}
	}
	if len(all) == 0 && k.rounds%roundsBeforeSearch == 0 {
		job.hidden.searchForChild()
	}
	switch {
	case k.survivors != "", k.rounds == 1:
	case len(refused) > 0:
		k.survivors = describe(refused)
	case k.rounds >= minKillRounds && uptime()-k.beganAt > killTimeout:
		k.survivors = describe(all)
	}
	return killed
}

// pause returns the time until the next round.
func (k *killer) pause() time.Duration {
	if k.survivors != "" {
		return wakeInterval
	}
	return min(time.Duration(k.rounds)*minPause, maxPause)
}
