package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"lockd/api"
	"lockd/client"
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
	return a.print(got, leaderTable(got))
}

func (a *app) statusCommand() *cli.Command {
	return &cli.Command{
		Name: "status", Usage: "show the cluster as one node sees it; exit code 69 without a quorum",
		Description: `One line for each node: its role, its term, how many log entries it has yet to apply, how
long ago it heard from its leader, and how full its disk is. On stderr lockctl says
whether the cluster is well and what to do next. For monitoring there is "lockctl check".

  lockctl status
  lockctl status -o plain | awk -F'\t' '$2 == "down" {print $1}'
  lockctl status -o json | jq -r .leader.id`,
		Action: a.request(0, 0, func(ctx context.Context, r *request) error {
			s, err := statusAfterElection(ctx, r.cluster)
			if err != nil {
				return err
			}
			if err := a.print(s, statusTable(s)); err != nil {
				return err
			}
			healthy, voters := countVoters(s)
			if !hasQuorum(s) {
				return noLeader(s)
			}
			problems := findProblems(s, defaultThresholds)
			for _, p := range problems {
				a.say("%s: %s; %s", a.errScreen.paint(p.level.colour(), strings.ToLower(p.level.String())), p.what, p.remedy)
			}
			verdict := ""
			if len(problems) == 0 {
				verdict = a.errScreen.paint(green, "ok") + ": "
			}
			a.say("%sleader %s in term %d; %d of %d voters are healthy", verdict, s.Leader.ID, s.Term, healthy, voters)
			if voters == 1 && len(s.Members) == 2 {
				a.say("no node may fail until a third one has joined")
			}
			return nil
		}),
	}
}

// electionTime is how long an election may take until all nodes know the leader.
const electionTime = 2 * time.Second

// statusAfterElection gives an election time to end before it reports that there is
// no leader.
func statusAfterElection(ctx context.Context, cluster *client.Client) (*api.Status, error) {
	for begin := time.Now(); ; {
		s, err := cluster.Status(ctx)
		if err != nil || hasQuorum(s) || time.Since(begin) > electionTime {
			return s, err
		}
		select {
		case <-time.After(electionTime / 20):
		case <-ctx.Done():
			return s, nil
		}
	}
}

// hasQuorum reports whether there is a leader and a majority of the voters answers. An idle
// leader notices only after a while that it has lost its followers.
func hasQuorum(s *api.Status) bool {
	healthy, voters := countVoters(s)
	return s.Leader != nil && 2*healthy > voters
}

func noLeader(s *api.Status) error {
	healthy, voters := countVoters(s)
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
		}
	}
	return &exitError{exitNoQuorum, errors.New(text)}
}

// unansweredText says why a member has not answered.
func unansweredText(m api.Member) string {
	if m.Trouble == "" {
		return m.ID + " does not answer"
	}
	return fmt.Sprintf("%s does not answer (%s)", m.ID, m.Trouble)
}

func countVoters(s *api.Status) (healthy, all int) {
	for _, m := range s.Members {
		if m.Suffrage == "voter" {
			all++
			if m.Healthy {
				healthy++
			}
		}
	}
	return healthy, all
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

func (l level) colour() string { return [...]string{green, yellow, red, yellow}[l] }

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

// thresholds are in log entries, milliseconds, milliseconds, and percent that must be free.
type thresholds struct {
	lag, contact, read, disk threshold
	// backup is how old the last backup may be. Zero asks for none.
	backup time.Duration
}

var defaultThresholds = thresholds{
	lag: threshold{1000, 100_000}, contact: threshold{1000, 5000}, read: threshold{500, 3000}, disk: threshold{20, 10},
}

func (a *app) checkCommand() *cli.Command {
	d := defaultThresholds
	duration := func(ms int64) time.Duration { return time.Duration(ms) * time.Millisecond }
	return &cli.Command{
		Name: "check", Usage: "say in one line whether the cluster is well, for monitoring",
		Description: `The exit codes are those of Nagios plugins: 0 OK, 1 WARNING, 2 CRITICAL, 3 UNKNOWN.

CRITICAL: no node answers, there is no leader, a read that needs a quorum fails, or the
cluster is frozen.
WARNING: a voter does not answer, an upgrade is not finished, or the last backup is too old.
Either, by thresholds: how far a node lags behind, how long ago it heard from the leader,
how much of its disk is free, and how long the read takes.
UNKNOWN: lockctl has no access, or wrong flags.

  lockctl check
  lockctl check --disk-warning 30 --disk-critical 15 --timeout 8s`,
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "serving", Usage: "for a container's health check: exit with 0 if a read that needs a quorum succeeds, else with 1"},
			&cli.DurationFlag{Name: "backup-age", DefaultText: "any", Usage: "the last backup is older than `DURATION`"},
			&cli.Int64Flag{Name: "lag-warning", Value: d.lag.warning, Usage: "`N` log entries not applied"},
			&cli.Int64Flag{Name: "lag-critical", Value: d.lag.critical, Usage: "`N` log entries not applied"},
			&cli.DurationFlag{Name: "contact-warning", Value: duration(d.contact.warning), Usage: "a node heard nothing from the leader for `DURATION`"},
			&cli.DurationFlag{Name: "contact-critical", Value: duration(d.contact.critical), Usage: "a node heard nothing from the leader for `DURATION`"},
			&cli.DurationFlag{Name: "read-warning", Value: duration(d.read.warning), Usage: "a read takes `DURATION`"},
			&cli.DurationFlag{Name: "read-critical", Value: duration(d.read.critical), Usage: "a read takes `DURATION`"},
			&cli.Int64Flag{Name: "disk-warning", Value: d.disk.warning, Usage: "less than `PERCENT` of a node's disk is free"},
			&cli.Int64Flag{Name: "disk-critical", Value: d.disk.critical, Usage: "less than `PERCENT` of a node's disk is free"},
		},
		OnUsageError: func(_ *cli.Context, err error, _ bool) error {
			return &exitError{int(levelUnknown), err}
		},
		Action: func(c *cli.Context) error {
			limits := thresholds{
				lag:     threshold{c.Int64("lag-warning"), c.Int64("lag-critical")},
				contact: threshold{c.Duration("contact-warning").Milliseconds(), c.Duration("contact-critical").Milliseconds()},
				read:    threshold{c.Duration("read-warning").Milliseconds(), c.Duration("read-critical").Milliseconds()},
				disk:    threshold{c.Int64("disk-warning"), c.Int64("disk-critical")},
				backup:  c.Duration("backup-age"),
			}
			h := &health{Problems: []string{}, DiskFree: 100}
			err := a.request(0, 0, func(ctx context.Context, r *request) error { return h.measure(ctx, r.cluster, limits) })(c)
			if err != nil {
				p := problem{level: levelUnknown, what: err.Error()}
				if exitCode(c.Context, err) == exitNoQuorum {
					p.level = levelCritical
				}
				h.add(p)
			}
			h.State, h.Exit = h.level.String(), int(h.level)
			if c.Bool("serving") {
				h.Exit = 0
				if err != nil {
					h.Exit = 1
				}
			}
			if err := a.printHealth(h, limits); err != nil || h.Exit == 0 {
				return err
			}
			return &exitError{code: h.Exit}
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
	Healthy  int      `json:"healthy"`
	// Lag and ContactMS are the largest of all nodes, DiskFree is the smallest.
	Lag       int64  `json:"lag"`
	ContactMS int64  `json:"contact_ms"`
	DiskFree  uint64 `json:"disk_free_percent"`
	ReadMS    int64  `json:"read_ms"`

	level level
}

// add keeps the worst level. What is critical stays so if something else is unknown.
func (h *health) add(p problem) {
	h.Problems = append(h.Problems, p.what)
	if h.level != levelCritical {
		h.level = max(h.level, p.level)
	}
}

// measure asks one node for the state of all, and then reads something that needs a
// quorum.
func (h *health) measure(ctx context.Context, cluster *client.Client, limits thresholds) error {
	s, err := statusAfterElection(ctx, cluster)
	if err != nil {
		return err
	}
	h.Healthy, h.Voters = countVoters(s)
	if s.Leader == nil {
		return noLeader(s)
	}
	h.Leader, h.Term = s.Leader.ID, s.Term
	for _, m := range s.Members {
		h.Lag = max(h.Lag, int64(m.AppliedLag))
		if m.LastContactMS != nil {
			h.ContactMS = max(h.ContactMS, *m.LastContactMS)
		}
		if free, known := freePercent(m.Disk); known {
			h.DiskFree = min(h.DiskFree, free)
		}
	}
	for _, p := range findProblems(s, limits) {
		h.add(p)
	}
	begin := time.Now()
	if _, err := cluster.KeyList(ctx, client.Page{Limit: 1}); err != nil {
		return fmt.Errorf("a read that needs a quorum failed: %w", err)
	}
	h.ReadMS = time.Since(begin).Milliseconds() + 1 // a read takes longer than a limit of 0
	if l := limits.read.level(h.ReadMS); l != levelOK {
		h.add(problem{level: l, what: fmt.Sprintf("a read took %s", span(h.ReadMS))})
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
	versions := make(map[string]bool)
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
		versions[m.Version] = true
		add(limits.lag.level(int64(m.AppliedLag)), "look at its load and its disk", "%s is %d log entries behind", m.ID, m.AppliedLag)
		if m.LastContactMS != nil {
			add(limits.contact.level(*m.LastContactMS), "look at the network between the nodes", "%s has not heard from the leader for %s", m.ID, span(*m.LastContactMS))
		}
		if free, known := freePercent(m.Disk); known {
			// Less is worse here, so compare the negative numbers.
			l := threshold{-limits.disk.warning, -limits.disk.critical}.level(-int64(free))
			add(l, "free some space: a node with a full disk stops", "the disk of %s is %d%% full, %s are free", m.ID, 100-free, byteText(m.Disk.FreeBytes))
		}
	}
	if len(differ) > 0 {
		add(levelCritical, "see the nodes' logs, then name the wrong one with `lockctl member replace NAME`",
			"the lock table of %s is not that of %s", s.Node, strings.Join(differ, ", "))
	}
	if len(versions) > 1 {
		add(levelWarning, "upgrade the others", "the nodes run %d different versions", len(versions))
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
		add(levelWarning, "run: lockctl snapshot save FILE", "the last backup is %s old", span(age.Milliseconds()))
	}
	return found
}

// printHealth writes one line in the format of Nagios plugins. Behind the bar comes
// what Nagios calls performance data.
func (a *app) printHealth(h *health, limits thresholds) error {
	text := printable(strings.Join(h.Problems, "; "))
	if text == "" {
		text = fmt.Sprintf("leader %s in term %d, %d of %d voters healthy", h.Leader, h.Term, h.Healthy, h.Voters)
	}
	switch a.output {
	case outputJSON:
		return a.printJSON(h)
	case outputPlain:
		_, err := fmt.Fprintf(a.stdout, "%s\t%s\n", h.level, text)
		return err
	}
	line := "LOCKD " + a.screen.paint(h.level.colour(), h.level.String()) + ": " + strings.ReplaceAll(text, "|", "/")
	if h.Leader != "" {
		line += fmt.Sprintf(" | read=%dms;%d;%d healthy=%d;;;0;%d lag=%d;%d;%d contact=%dms;%d;%d disk_free=%d%%;%d:;%d:",
			h.ReadMS, limits.read.warning, limits.read.critical, h.Healthy, h.Voters, h.Lag, limits.lag.warning, limits.lag.critical,
			h.ContactMS, limits.contact.warning, limits.contact.critical, h.DiskFree, limits.disk.warning, limits.disk.critical)
	}
	_, err := io.WriteString(a.stdout, line+"\n")
	return err
}
