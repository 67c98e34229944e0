package levels

import (
	"fmt"
	"strings"
	"time"

	"lockd/gate"
)

// longHistory grows past each bound of the long history, and ends jobs on a resource in each way.
func longHistory(l *log) {
	session, reason := l.openSession(), strings.Repeat("r", gate.MaxReasonBytes)
	cycle := func(op *gate.Acquire, release gate.Release) {
		op.Run, op.Reason, release.Run = "job", reason, "job"
		for _, w := range op.Wants {
			release.Gives = append(release.Gives, gate.Give{Name: w.Name})
		}
		l.entry(&gate.Command{Session: session, Op: op}, &gate.Command{Session: session, Op: &release})
	}
	backup := ref("jobs/backup")
	l.do(&gate.SetResource{Resource: gate.Resource{Name: backup}, Merge: true, SetsExpect: true, Expect: time.Hour})
	for _, release := range []gate.Release{{Failure: "exit 1"}, {Unfinished: true}, {}, {}} {
		op := &gate.Acquire{Wants: []gate.Want{{Name: backup}}, MinHold: time.Hour}
		op.UntilSuccess = true
		cycle(op, release)
	}

	failure := gate.Release{Failure: strings.Repeat("f", gate.MaxFailureBytes)}
	const bytesOfCycle = gate.MaxWants * (gate.MaxReasonBytes + gate.MaxFailureBytes)
	for i := range gate.MaxSpanBytes / bytesOfCycle {
		tree := fmt.Sprintf("busy%c", 'a'+i*bytesOfCycle/gate.MaxSpanBytesOfTree)
		cycle(&gate.Acquire{Wants: below(tree, gate.MaxWants)}, failure)
	}
	for i := range 300 {
		word := fmt.Sprintf("%c%c", 'a'+i/26, 'a'+i%26)
		long := strings.Repeat(word, 15)[:1+i%30]
		for _, base := range []string{word, "jobs/" + word, fmt.Sprint("tenant-", i), "ids/" + long + "1"} {
			cycle(&gate.Acquire{Wants: below(base, 1)}, gate.Release{})
		}
	}
	l.do(&gate.TrimHistory{Bytes: 1 << 20, Names: 100})
}
