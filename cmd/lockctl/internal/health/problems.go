package health

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"lockd/api"
	"lockd/cmd/lockctl/internal/render"
)

// CatchingUp is the problem of a status with CatchingUp. Only the node that was asked reports it.
func CatchingUp(s *api.Status) Problem {
	return Problem{
		level:  levelWarning,
		what:   s.Node + " has not caught up since it started, so it serves no lock data and its report may be old",
		remedy: "stop no other node, and read its log if that persists",
	}
}

// ThawObstacle returns a member's report of another cluster, if this one grants nothing yet. Otherwise it returns nil.
func ThawObstacle(s *api.Status) *api.Obstacle {
	for _, o := range s.Obstacles {
		if s.Frozen && o.Kind == api.ObstacleOtherCluster {
			return &o
		}
	}
	return nil
}

// unansweredText says why a member has not answered.
func unansweredText(m api.Member) string {
	if m.Trouble == "" {
		return m.ID + " does not answer"
	}
	return fmt.Sprintf("%s does not answer (%s)", m.ID, m.Trouble)
}

func unansweredRemedy(m api.Member) string {
	return "look at its process, its address and its firewall before another one fails. " +
		"Only if its machine or its data are lost: lockctl member replace " + m.ID
}

func stalledText(m api.Member) string {
	return fmt.Sprintf("the disk of %s has been stalled for %s", m.ID, render.Span(m.StalledMS))
}

// freePercent rounds down. It is unknown for a node that does not report its disk.
func freePercent(d *api.Disk) (percent uint64, known bool) {
	if d == nil || d.TotalBytes == 0 {
		return 0, false
	}
	return uint64(float64(d.FreeBytes) / float64(d.TotalBytes) * 100), true
}

// level is how bad a problem is. It is the exit code of "check", which is that of a
// Nagios plugin.
type level int

const (
	levelOK level = iota
	levelWarning
	levelCritical
	levelUnknown
)

// ExitUnknown is the exit code of a check that could not judge the cluster.
const ExitUnknown = int(levelUnknown)

func (l level) String() string { return [...]string{"OK", "WARNING", "CRITICAL", "UNKNOWN"}[l] }

// Problem is something wrong with the cluster, and what to do about it.
type Problem struct {
	level        level
	what, remedy string
}

// Say tells the person the problem and its remedy.
func (p Problem) Say(out *render.Printer) {
	out.Say("%s: %s; %s", strings.ToLower(p.level.String()), p.what, p.remedy)
}

// Threshold has the values beyond which a measurement is a warning, and critical.
type Threshold struct{ Warning, Critical int64 }

func (t Threshold) level(value int64) level {
	switch {
	case value > t.Critical:
		return levelCritical
	case value > t.Warning:
		return levelWarning
	}
	return levelOK
}

// Thresholds says when a measurement is a problem.
type Thresholds struct {
	// Lag is in log entries, and Disk in percent that must be free.
	Lag, Disk Threshold
	// These are in milliseconds.
	Contact, Read, Fsync, RoundTrip Threshold
	// Backup is how old the last backup may be. Zero asks for none.
	Backup time.Duration
	// Clock is how far a member's clock may be from the others, and Voters how many must vote at least.
	Clock  time.Duration
	Voters int
	// Certificate is how long a certificate must still be valid.
	Certificate time.Duration
}

// DefaultThresholds are those of "status", and of "check" without flags.
var DefaultThresholds = Thresholds{
	Lag: Threshold{1000, 100_000}, Disk: Threshold{20, 10}, Read: Threshold{500, 3000},
	Contact: Threshold{1250, 5000}, // a follower waits 1.25 s for its leader
	Fsync:   Threshold{100, 3000}, RoundTrip: Threshold{100, 1000},
	Clock: 5 * time.Second, Certificate: 14 * 24 * time.Hour,
}

// wholeMS rounds up, so that a measurement reaches a threshold as soon as it is above it.
func wholeMS(ms float64) int64 { return int64(math.Ceil(ms)) }

// findProblems looks at the members of a cluster that has a leader.
func findProblems(s *api.Status, limits Thresholds) []Problem {
	var found []Problem
	add := func(l level, remedy, format string, args ...any) {
		if l != levelOK {
			found = append(found, Problem{l, fmt.Sprintf(format, args...), remedy})
		}
	}
	if s.CatchingUp {
		found = append(found, CatchingUp(s))
	}
	var differ []string
	for _, m := range s.Members {
		if m.Table == "differs" {
			differ = append(differ, m.ID)
		}
		if m.State == api.MemberJoining {
			continue
		}
		if !m.Healthy {
			add(levelWarning, unansweredRemedy(m), "%s", unansweredText(m))
			continue
		}
		found = append(found, findDelays(s, m, limits)...)
		add(limits.Lag.level(int64(m.AppliedLag)), "look at its load and its disk", "%s is %d log entries behind", m.ID, m.AppliedLag)
		if m.LastContactMS != nil {
			add(limits.Contact.level(*m.LastContactMS), "look at the network between the nodes", "%s has not heard from the leader for %s", m.ID, render.Span(*m.LastContactMS))
		}
		if free, known := freePercent(m.Disk); known {
			// Less is worse here, so compare the negative numbers.
			l := Threshold{-limits.Disk.Warning, -limits.Disk.Critical}.level(-int64(free))
			add(l, "free some space: a node with a full disk stops", "the disk of %s is %d%% full, %s are free", m.ID, 100-free, byteText(m.Disk.FreeBytes))
		}
	}
	if ready, voters := countVoters(s, api.Member.IsReady); 2*ready <= voters {
		add(levelCritical, "stop no other node",
			"commands wait: %d of %d voters can acknowledge them, which is not a majority", ready, voters)
	}
	if len(differ) > 0 {
		add(levelCritical, "see the nodes' logs, then name the wrong one with `lockctl member replace NAME`",
			"the lock table of %s differs from that of %s", s.Node, strings.Join(differ, ", "))
	}
	found = slices.Concat(found, findMissingVotes(s, limits.Voters), findDifferences(s),
		findWrongClocks(s, limits.Clock, time.Now()), findInvalidCertificates(s, time.Now()),
		findObstacles(s, limits.Certificate, time.Now()), findExpiringTokens(s))
	if s.CatchingUp { // findDelays has reported that, and the rest would describe the node's last snapshot
		return found
	}
	if slices.ContainsFunc(s.Members, func(m api.Member) bool { return m.MaxLevel > s.Level }) {
		add(levelWarning, "until then its new protections are off, and you can go back to the last release",
			"the cluster is still at level %d: when all nodes are upgraded, run `lockctl upgrade finish`", s.Level)
	}
	if s.Thawing {
		add(levelCritical, "grants begin when the longest TTL has expired. "+render.ThawNow,
			"the cluster is still thawing")
	} else if ThawObstacle(s) != nil {
		add(levelCritical, "first decide which cluster to keep", "the cluster is restored and not yet thawed")
	} else if s.Frozen {
		add(levelCritical, "run: lockctl thaw", "the cluster is restored and not yet thawed")
	}
	if age := time.Since(s.BackupAt); limits.Backup > 0 && s.BackupAt.IsZero() {
		add(levelWarning, "run: lockctl snapshot save FILE", "there is no backup")
	} else if limits.Backup > 0 && age > limits.Backup {
		add(levelWarning, "run: lockctl snapshot save FILE", "the last backup is %s old",
			render.Span(age.Milliseconds()))
	} else if limits.Backup > 0 && -age > max(limits.Clock, ownClockSlack) {
		add(levelWarning, "correct the clocks, then run: lockctl snapshot save FILE",
			"the age of the last backup is unknown: its time is %s", offsetText(-age))
	}
	return found
}

// findDelays looks at the disk, the link and the readiness of a member that has answered.
func findDelays(s *api.Status, m api.Member, limits Thresholds) (found []Problem) {
	if m.StalledMS > 0 {
		found = append(found, Problem{levelWarning, stalledText(m), "look at its storage: a restart does not help"})
	} else if m.NotReady != "" {
		what := fmt.Sprintf("%s cannot acknowledge the next log entry: %s", m.ID, m.NotReady)
		found = append(found, Problem{levelWarning, what, "stop no other node, and read its log if that persists"})
	}
	if l := limits.Fsync.level(wholeMS(m.FsyncMS)); l != levelOK {
		if isMajority(s, func(m api.Member) bool {
			return m.IsReady() &&
				wholeMS(m.FsyncMS) <= limits.Fsync.Critical
		}) {
			l = levelWarning // commands need not wait for this disk
		}
		what := fmt.Sprintf("the disk of %s is slow: an fsync takes %s", m.ID, measuredSpan(m.FsyncMS))
		found = append(found, Problem{l, what, "find what else writes to it, or give lockd a faster one"})
	}
	if l := limits.RoundTrip.level(wholeMS(m.RoundTripMS)); l != levelOK {
		what := fmt.Sprintf("a round trip from %s to %s takes %s", s.Node, m.ID, measuredSpan(m.RoundTripMS))
		found = append(found, Problem{l, what, "look at the network between them, and at their load"})
	}
	return found
}
