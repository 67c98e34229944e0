package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/render"
)

func (a *app) leaderShow() *cli.Command {
	return &cli.Command{
		Name: "show", Usage: "show which node is the leader", Description: `  lockctl leader show`,
		Action: a.request(0, 0, a.printLeader),
	}
}

func (a *app) leaderTransfer() *cli.Command {
	return &cli.Command{
		Name: "transfer", Usage: "make another node the leader", ArgsUsage: "[NODE]",
		Description:  `  lockctl leader transfer n2`,
		BashComplete: a.complete(completeNodes),
		Action: a.request(0, 1, func(ctx context.Context, r *request) error {
			to := ""
			if len(r.args) == 1 {
				to = r.args[0]
			}
			if err := r.cluster.LeaderTransfer(ctx, to); err != nil {
				return err
			}
			return a.printLeader(ctx, r)
		}),
	}
}

func (a *app) printLeader(ctx context.Context, r *request) error {
	got, err := r.cluster.Leader(ctx)
	if err != nil {
		return err
	}
	return a.out.Print(got, leaderTable(got))
}

func (a *app) statusCommand() *cli.Command {
	return &cli.Command{
		Name: "status", Usage: "show the cluster as one node sees it; exit code 69 without a quorum",
		Description: `One line for each node: its role, its term, how many log entries it has yet to apply, how
long ago it heard from its leader, how full its disk is, how long an fsync and a round trip
take, and whether it can acknowledge the next log entry. Timing, cluster keys and clocks have
columns if the nodes differ in them. On stderr lockctl says whether the cluster is well and
what to do next. For monitoring there is "lockctl check".

  lockctl status
  lockctl status -o plain | awk -F'\t' '$2 == "down" {print $1}'
  lockctl status -o json | jq -r .leader.id`,
		Action: a.request(0, 0, func(ctx context.Context, r *request) error {
			s, err := statusAfterElection(ctx, r.cluster)
			if err != nil {
				return err
			}
			if err := a.out.Print(s, statusTable(s)); err != nil {
				return err
			}
			healthy, voters := countVoters(s, api.Member.IsReady)
			if !hasQuorum(s) {
				return noLeader(s)
			}
			problems := append(findProblems(s, defaultThresholds), a.findAddressProblems(ctx, r.cluster, s)...)
			for _, p := range problems {
				a.sayProblem(p)
			}
			verdict := ""
			if len(problems) == 0 {
				verdict = a.out.ErrScreen.Paint(render.Green, "ok") + ": "
			}
			leader, term := leaderOf(s)
			a.out.Say("%sleader %s in term %d; %d of %d voters are healthy", verdict, leader, term, healthy, voters)
			if len(s.Members) == 1 {
				a.out.Say("this is a cluster of one, which stops if its node fails")
			}
			return nil
		}),
	}
}

func (a *app) sayProblem(p problem) {
	a.out.Say("%s: %s; %s", a.out.ErrScreen.Paint(p.level.colour(), strings.ToLower(p.level.String())), p.what, p.remedy)
}

const (
	// An election may take electionTime and electionSyncs fsyncs, until all nodes know the leader. The
	// candidate and then its voters store a vote, and the winner commits two entries.
	electionTime  = 3 * time.Second
	electionSyncs = 12
	electionPoll  = 100 * time.Millisecond
)

// statusAfterElection gives an election time to end before it reports that there is
// no leader, and as much time to a node that catches up after its start.
func statusAfterElection(ctx context.Context, cluster *client.Client) (*api.Status, error) {
	begin := time.Now()
	s, err := cluster.Status(ctx)
	for err == nil && (!hasQuorum(s) || s.CatchingUp) && time.Since(begin) <= longestElection(s) {
		select {
		case <-time.After(electionPoll):
		case <-ctx.Done():
			return s, nil
		}
		last := s
		if s, err = cluster.Status(ctx); err != nil && ctx.Err() != nil {
			return last, nil
		}
	}
	return s, err
}

// longestElection returns how long an election may take with the disks of these members.
func longestElection(s *api.Status) time.Duration {
	slowest := 0.0
	for _, m := range s.Members {
		slowest = max(slowest, m.FsyncMS)
	}
	return electionTime + time.Duration(electionSyncs*slowest)*time.Millisecond
}

// hasQuorum reports whether there is a leader and a majority of the voters answers. An idle
// leader notices only after a while that it has lost its followers.
func hasQuorum(s *api.Status) bool {
	leader, _ := leaderOf(s)
	return leader != "" && isMajority(s, answers)
}

// leaderOf returns "" if there is no leader. A node whose disk stands still cannot store a new term,
// and so knows no leader, although the others have one. Their reports count then.
func leaderOf(s *api.Status) (name string, term uint64) {
	if s.Leader != nil {
		return s.Leader.ID, s.Term
	}
	isStalled := slices.ContainsFunc(s.Members, func(m api.Member) bool { return m.ID == s.Node && m.StalledMS > 0 })
	for _, m := range s.Members {
		follows := func(voter api.Member) bool { return voter.IsReady() && voter.Term == m.Term }
		if isStalled && m.Role == "leader" && isMajority(s, follows) {
			return m.ID, m.Term
		}
	}
	return "", 0
}

func noLeader(s *api.Status) error {
	healthy, voters := countVoters(s, answers)
	state := "knows no leader"
	if s.Leader != nil {
		state = "has no quorum"
	}
	text := fmt.Sprintf("%s %s. It reaches %d of %d voters, and needs more than half", s.Node, state, healthy, voters)
	if 2*healthy > voters {
		text += ": wait for the election to end"
	}
	for _, m := range s.Members {
		if m.Suffrage == "voter" && !m.Healthy {
			text += "; " + unansweredText(m)
		} else if m.StalledMS > 0 {
			text += "; " + stalledText(m)
		}
	}
	if s.CatchingUp {
		text += "; " + catchingUp(s).what
	}
	return exit.With(exit.NoQuorum, errors.New(text))
}

// catchingUp is the problem of a status with CatchingUp. Only the node that was asked reports it.
func catchingUp(s *api.Status) problem {
	return problem{
		level:  levelWarning,
		what:   s.Node + " has not caught up since it started, so it serves no lock data and its report may be old",
		remedy: "stop no other node, and read its log if that lasts",
	}
}

// unansweredText says why a member has not answered.
func unansweredText(m api.Member) string {
	if m.Trouble == "" {
		return m.ID + " does not answer"
	}
	return fmt.Sprintf("%s does not answer (%s)", m.ID, m.Trouble)
}

func stalledText(m api.Member) string {
	return fmt.Sprintf("the disk of %s has stood still for %s", m.ID, render.Span(m.StalledMS))
}

func answers(m api.Member) bool { return m.Healthy }

// countVoters returns how many voters meet the condition, and how many there are.
func countVoters(s *api.Status, condition func(api.Member) bool) (meet, all int) {
	for _, m := range s.Members {
		if m.Suffrage == "voter" {
			all++
			if condition(m) {
				meet++
			}
		}
	}
	return meet, all
}

// isMajority reports whether more than half of the voters meet the condition.
func isMajority(s *api.Status, condition func(api.Member) bool) bool {
	meet, all := countVoters(s, condition)
	return 2*meet > all
}

// roleText says what a member does, as far as it is known.
func roleText(m api.Member) string {
	switch {
	case m.State == api.MemberJoining:
		return string(m.State)
	case !m.Healthy:
		return "down"
	case m.State == api.MemberLeaving:
		return string(m.State)
	case m.Suffrage != "voter":
		return m.Suffrage
	}
	return m.Role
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

func (l level) String() string { return [...]string{"OK", "WARNING", "CRITICAL", "UNKNOWN"}[l] }

func (l level) colour() string {
	return [...]string{render.Green, render.Yellow, render.Red, render.Yellow}[l]
}

// problem is something wrong with the cluster, and what to do about it.
type problem struct {
	level        level
	what, remedy string
}

// threshold has the values beyond which a measurement is a warning, and critical.
type threshold struct{ warning, critical int64 }

func (t threshold) level(value int64) level {
	switch {
	case value > t.critical:
		return levelCritical
	case value > t.warning:
		return levelWarning
	}
	return levelOK
}

type thresholds struct {
	// lag is in log entries, and disk in percent that must be free.
	lag, disk threshold
	// These are in milliseconds.
	contact, read, fsync, roundTrip threshold
	// backup is how old the last backup may be. Zero asks for none.
	backup time.Duration
	// clock is how far a member's clock may be from the others, and voters how many must vote at least.
	clock  time.Duration
	voters int
}

var defaultThresholds = thresholds{
	lag: threshold{1000, 100_000}, disk: threshold{20, 10}, read: threshold{500, 3000},
	contact: threshold{1250, 5000}, // a follower waits 1.25 s for its leader
	fsync:   threshold{100, 3000}, roundTrip: threshold{100, 1000},
	clock: 5 * time.Second,
}

// wholeMS rounds up, so that a measurement reaches a threshold as soon as it is above it.
func wholeMS(ms float64) int64 { return int64(math.Ceil(ms)) }

func thresholdFlags() []cli.Flag {
	d := defaultThresholds
	numbers := func(name string, t threshold, usage string) []cli.Flag {
		return []cli.Flag{
			&cli.Int64Flag{Name: name + "-warning", Value: t.warning, Usage: usage},
			&cli.Int64Flag{Name: name + "-critical", Value: t.critical, Usage: usage},
		}
	}
	duration := func(ms int64) time.Duration { return time.Duration(ms) * time.Millisecond }
	durations := func(name string, t threshold, usage string) []cli.Flag {
		return []cli.Flag{
			&cli.DurationFlag{Name: name + "-warning", Value: duration(t.warning), Usage: usage},
			&cli.DurationFlag{Name: name + "-critical", Value: duration(t.critical), Usage: usage},
		}
	}
	return slices.Concat(
		numbers("lag", d.lag, "`N` log entries not applied"),
		durations("contact", d.contact, "a node heard nothing from the leader for `DURATION`"),
		durations("read", d.read, "a read takes `DURATION`"),
		numbers("disk", d.disk, "less than `PERCENT` of a node's disk is free"),
		durations("fsync", d.fsync, "an fsync takes `DURATION`"),
		durations("round-trip", d.roundTrip, "a round trip to another node takes `DURATION`"),
	)
}

func readThresholds(c *cli.Context) thresholds {
	numbers := func(name string) threshold { return threshold{c.Int64(name + "-warning"), c.Int64(name + "-critical")} }
	durations := func(name string) threshold {
		return threshold{c.Duration(name + "-warning").Milliseconds(), c.Duration(name + "-critical").Milliseconds()}
	}
	return thresholds{
		lag: numbers("lag"), disk: numbers("disk"), contact: durations("contact"), read: durations("read"),
		fsync: durations("fsync"), roundTrip: durations("round-trip"), backup: c.Duration("backup-age"),
		clock: c.Duration("clock-warning"), voters: c.Int("voters"),
	}
}

func (a *app) checkCommand() *cli.Command {
	return &cli.Command{
		Name: "check", Usage: "say in one line whether the cluster is well, for monitoring",
		Description: `The exit codes are those of Nagios plugins: 0 OK, 1 WARNING, 2 CRITICAL, 3 UNKNOWN.

CRITICAL: no node answers, there is no leader, no majority can acknowledge the next log
entry, a read that needs a quorum fails, no certificate is valid, or the cluster is frozen.
WARNING: a node does not answer or cannot acknowledge the next log entry, for example because
its disk stands still; a member has no vote, is joining or leaving, or is to be replaced; the
nodes differ in version, timing, cluster keys or clock; clients cannot use a node; your
addresses are out of date; an upgrade is not finished; the last backup is too old; or the node
that was asked has not caught up since it started.
A cluster of one member is OK, unless you ask for more with --voters.
Either, by thresholds: how far a node lags behind, how long ago it heard from the leader,
how much of its disk is free, and how long an fsync, a round trip and the read take. A slow
fsync is only a warning while a majority is faster than --fsync-critical.
UNKNOWN: lockctl has no access, or wrong flags.

  lockctl check
  lockctl check --disk-warning 30 --disk-critical 15 --timeout 8s`,
		Flags: append([]cli.Flag{
			&cli.BoolFlag{Name: "serving", Usage: "for a container's health check: " +
				"exit with 0 if the node has caught up and a read that needs a quorum succeeds, else with 1"},
			&cli.DurationFlag{Name: "backup-age", DefaultText: "any", Usage: "the last backup is older than `DURATION`"},
			&cli.IntFlag{Name: "voters", DefaultText: "any", Usage: "fewer than `N` members vote"},
			&cli.DurationFlag{
				Name: "clock-warning", Value: defaultThresholds.clock, Usage: "a node's clock is off by `DURATION`",
			},
		}, thresholdFlags()...),
		OnUsageError: func(_ *cli.Context, err error, _ bool) error {
			return exit.With(int(levelUnknown), err)
		},
		Action: func(c *cli.Context) error {
			limits := readThresholds(c)
			h := &health{Problems: []string{}, DiskFree: 100}
			err := a.request(0, 0, func(ctx context.Context, r *request) error {
				s, err := statusAfterElection(ctx, r.cluster)
				if err == nil {
					err = h.measure(ctx, r.cluster, s, limits)
				}
				if err == nil && !c.Bool("serving") {
					h.add(a.findAddressProblems(ctx, r.cluster, s)...)
				}
				return err
			})(c)
			if err != nil {
				p := problem{level: levelUnknown, what: err.Error()}
				if exit.Code(c.Context, err) == exit.NoQuorum {
					p.level = levelCritical
				}
				h.add(p)
			}
			h.State, h.Exit = h.level.String(), int(h.level)
			if c.Bool("serving") {
				h.Exit = 0
				if err != nil || h.catchingUp {
					h.Exit = 1
				}
			}
			if err := a.printHealth(h, limits); err != nil || h.Exit == 0 {
				return err
			}
			return exit.Silent(h.Exit)
		},
	}
}

// health is the JSON form of "check".
type health struct {
	State    string   `json:"state"`
	Exit     int      `json:"exit"`
	Problems []string `json:"problems"`
	Leader   string   `json:"leader,omitempty"`
	Term     uint64   `json:"term,omitempty"`
	Voters   int      `json:"voters"`
	// Healthy counts the voters that can acknowledge the next log entry.
	Healthy int `json:"healthy"`
	// DiskFree is the smallest of all nodes. The other figures of nodes are the largest.
	Lag         int64  `json:"lag"`
	ContactMS   int64  `json:"contact_ms"`
	DiskFree    uint64 `json:"disk_free_percent"`
	ReadMS      int64  `json:"read_ms"`
	FsyncMS     int64  `json:"fsync_ms"`
	RoundTripMS int64  `json:"round_trip_ms"`
	StalledMS   int64  `json:"stalled_ms"`

	level      level
	catchingUp bool
}

// add keeps the worst level. What is critical stays so if something else is unknown.
func (h *health) add(problems ...problem) {
	for _, p := range problems {
		h.Problems = append(h.Problems, p.what)
		if h.level != levelCritical {
			h.level = max(h.level, p.level)
		}
	}
}

// measure judges the status, and then reads something that needs a quorum.
func (h *health) measure(ctx context.Context, cluster *client.Client, s *api.Status, limits thresholds) error {
	h.Healthy, h.Voters = countVoters(s, api.Member.IsReady)
	h.catchingUp = s.CatchingUp
	if h.Leader, h.Term = leaderOf(s); h.Leader == "" {
		return noLeader(s)
	}
	for _, m := range s.Members {
		h.Lag, h.StalledMS = max(h.Lag, int64(m.AppliedLag)), max(h.StalledMS, m.StalledMS)
		h.FsyncMS, h.RoundTripMS = max(h.FsyncMS, wholeMS(m.FsyncMS)), max(h.RoundTripMS, wholeMS(m.RoundTripMS))
		if m.LastContactMS != nil {
			h.ContactMS = max(h.ContactMS, *m.LastContactMS)
		}
		if free, known := freePercent(m.Disk); known {
			h.DiskFree = min(h.DiskFree, free)
		}
	}
	h.add(findProblems(s, limits)...)
	begin := time.Now()
	if _, err := cluster.KeyList(ctx, client.Page{Limit: 1}); err != nil {
		return fmt.Errorf("a read that needs a quorum failed: %w", err)
	}
	h.ReadMS = time.Since(begin).Milliseconds() + 1 // a read takes longer than a limit of 0
	if l := limits.read.level(h.ReadMS); l != levelOK {
		h.add(problem{level: l, what: fmt.Sprintf("a read took %s", render.Span(h.ReadMS))})
	}
	return nil
}

// findProblems looks at the members of a cluster that has a leader.
func findProblems(s *api.Status, limits thresholds) []problem {
	var found []problem
	add := func(l level, remedy, format string, args ...any) {
		if l != levelOK {
			found = append(found, problem{l, fmt.Sprintf(format, args...), remedy})
		}
	}
	if s.CatchingUp {
		found = append(found, catchingUp(s))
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
			add(levelWarning, "repair that before another one fails, or put a new machine in its place: lockctl member replace "+m.ID, "%s", unansweredText(m))
			continue
		}
		found = append(found, findDelays(s, m, limits)...)
		add(limits.lag.level(int64(m.AppliedLag)), "look at its load and its disk", "%s is %d log entries behind", m.ID, m.AppliedLag)
		if m.LastContactMS != nil {
			add(limits.contact.level(*m.LastContactMS), "look at the network between the nodes", "%s has not heard from the leader for %s", m.ID, render.Span(*m.LastContactMS))
		}
		if free, known := freePercent(m.Disk); known {
			// Less is worse here, so compare the negative numbers.
			l := threshold{-limits.disk.warning, -limits.disk.critical}.level(-int64(free))
			add(l, "free some space: a node with a full disk stops", "the disk of %s is %d%% full, %s are free", m.ID, 100-free, byteText(m.Disk.FreeBytes))
		}
	}
	if ready, voters := countVoters(s, api.Member.IsReady); 2*ready <= voters {
		add(levelCritical, "stop no other node",
			"commands wait: %d of %d voters can acknowledge them, which is no majority", ready, voters)
	}
	if len(differ) > 0 {
		add(levelCritical, "see the nodes' logs, then name the wrong one with `lockctl member replace NAME`",
			"the lock table of %s is not that of %s", s.Node, strings.Join(differ, ", "))
	}
	found = slices.Concat(found, findMissingVotes(s, limits.voters), findDifferences(s),
		findWrongClocks(s, limits.clock, time.Now()), findInvalidCertificates(s, time.Now()))
	if s.CatchingUp { // findDelays has reported that, and the rest would describe the node's last snapshot
		return found
	}
	if slices.ContainsFunc(s.Members, func(m api.Member) bool { return m.MaxLevel > s.Level }) {
		add(levelWarning, "until then you can go back to the old build", "the cluster is still at level %d: when all nodes are upgraded, run `lockctl upgrade finish`", s.Level)
	}
	if s.Thawing {
		add(levelCritical, "grants begin when the longest TTL is over", "the cluster is still frozen")
	} else if s.Frozen {
		add(levelCritical, "run: lockctl thaw", "the cluster is frozen after a restore")
	}
	if age := time.Since(s.BackupAt); limits.backup > 0 && s.BackupAt.IsZero() {
		add(levelWarning, "run: lockctl snapshot save FILE", "there is no backup")
	} else if limits.backup > 0 && age > limits.backup {
		add(levelWarning, "run: lockctl snapshot save FILE", "the last backup is %s old", render.Span(age.Milliseconds()))
	} else if limits.backup > 0 && -age > max(limits.clock, ownClockSlack) {
		add(levelWarning, "correct the clocks, then run: lockctl snapshot save FILE",
			"the age of the last backup is unknown: its time is %s", offsetText(-age))
	}
	return found
}

// findDelays looks at the disk, the link and the readiness of a member that has answered.
func findDelays(s *api.Status, m api.Member, limits thresholds) (found []problem) {
	if m.StalledMS > 0 {
		found = append(found, problem{levelWarning, stalledText(m), "look at its storage: a restart does not help"})
	} else if m.NotReady != "" {
		what := fmt.Sprintf("%s cannot acknowledge the next log entry: %s", m.ID, m.NotReady)
		found = append(found, problem{levelWarning, what, "stop no other node, and read its log if that lasts"})
	}
	if l := limits.fsync.level(wholeMS(m.FsyncMS)); l != levelOK {
		if isMajority(s, func(m api.Member) bool {
			return m.IsReady() &&
				wholeMS(m.FsyncMS) <= limits.fsync.critical
		}) {
			l = levelWarning // commands need not wait for this disk
		}
		what := fmt.Sprintf("the disk of %s is slow: an fsync takes %s", m.ID, measuredSpan(m.FsyncMS))
		found = append(found, problem{l, what, "find what else writes to it, or give lockd a faster one"})
	}
	if l := limits.roundTrip.level(wholeMS(m.RoundTripMS)); l != levelOK {
		what := fmt.Sprintf("a round trip from %s to %s takes %s", s.Node, m.ID, measuredSpan(m.RoundTripMS))
		found = append(found, problem{l, what, "look at the network between them, and at their load"})
	}
	return found
}

// printHealth writes one line in the format of Nagios plugins. Behind the bar comes
// what Nagios calls performance data.
func (a *app) printHealth(h *health, limits thresholds) error {
	text := render.Printable(strings.Join(h.Problems, "; "))
	if text == "" {
		text = fmt.Sprintf("leader %s in term %d, %d of %d voters healthy", h.Leader, h.Term, h.Healthy, h.Voters)
	}
	switch a.out.Format {
	case render.FormatJSON:
		return a.out.PrintJSON(h)
	case render.FormatPlain:
		_, err := fmt.Fprintf(a.out.Stdout, "%s\t%s\n", h.level, text)
		return err
	}
	line := "LOCKD " + a.out.Screen.Paint(h.level.colour(), h.level.String()) + ": " + strings.ReplaceAll(text, "|", "/")
	if h.Leader != "" {
		line += fmt.Sprintf(" | read=%dms;%d;%d healthy=%d;;;0;%d lag=%d;%d;%d contact=%dms;%d;%d disk_free=%d%%;%d:;%d:",
			h.ReadMS, limits.read.warning, limits.read.critical, h.Healthy, h.Voters, h.Lag, limits.lag.warning, limits.lag.critical,
			h.ContactMS, limits.contact.warning, limits.contact.critical, h.DiskFree, limits.disk.warning, limits.disk.critical)
		line += fmt.Sprintf(" fsync=%dms;%d;%d round_trip=%dms;%d;%d stalled=%dms",
			h.FsyncMS, limits.fsync.warning, limits.fsync.critical,
			h.RoundTripMS, limits.roundTrip.warning, limits.roundTrip.critical, h.StalledMS)
	}
	_, err := io.WriteString(a.out.Stdout, line+"\n")
	return err
}
