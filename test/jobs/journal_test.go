package jobs

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// A trace is what one job has written.
type trace struct {
	// first and last are numbers of lines.
	first, last int
	// signals has an entry for each worker, by pid.
	signals map[string][]string
	// done counts the workers that were not killed.
	done int
}

// readJournal returns the trace of each job. A line has a job, a pid, and "step", "done" or a signal.
func readJournal(text string) map[string]*trace {
	traces := make(map[string]*trace)
	for number, line := range strings.Split(text, "\n") {
		fields := strings.Fields(line)
		if len(fields) != 3 {
			continue
		}
		job, pid, what := fields[0], fields[1], fields[2]
		if traces[job] == nil {
			traces[job] = &trace{first: number, signals: make(map[string][]string)}
		}
		t := traces[job]
		t.last = number
		signals := t.signals[pid]
		switch what {
		case "step":
		case "done":
			t.done++
		default:
			signals = append(signals, what)
		}
		t.signals[pid] = signals
	}
	return traces
}

// violations judges the journal of one scene. All its jobs conflict, except for two readers. Only a hotfix
// may begin during a freeze.
func violations(traces map[string]*trace) (found []string) {
	for job, t := range traces {
		for _, signals := range t.signals {
			if len(signals) > 1 {
				found = append(found, fmt.Sprintf("a worker of %s got %d signals: %v", job, len(signals), signals))
			}
		}
		for other, o := range traces {
			bothRead := strings.HasPrefix(job, "reader") && strings.HasPrefix(other, "reader")
			passes := job == freezeJob && other == hotfixJob
			if t.first < o.first && o.first < t.last && !bothRead && !passes && other != freezeJob {
				found = append(found, fmt.Sprintf("%s began while %s worked", other, job))
			}
		}
	}
	return found
}

func TestTheCheckerFindsWhatItShould(t *testing.T) {
	for journal, want := range map[string][]string{
		"a 1 step,a 1 terminated,a 2 terminated,a 1 done,b 3 step":    nil,
		"reader1 1 step,reader2 2 step,reader1 1 step":                nil,
		"a 1 step,freeze 0 step,a 1 done,hotfix 2 step,freeze 0 step": nil,
		"freeze 0 step,b 2 step,freeze 0 step":                        {"b began while freeze worked"},
		"a 1 step,b 2 step,a 3 step":                                  {"b began while a worked"},
		"reader1 1 step,b 2 step,reader1 1 done":                      {"b began while reader1 worked"},
		"a 1 interrupt,a 1 step,a 1 terminated":                       {"a worker of a got 2 signals: [interrupt terminated]"},
	} {
		if got := violations(readJournal(strings.ReplaceAll(journal, ",", "\n"))); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", journal, got, want)
		}
	}
}
