package health

import (
	"context"
	"fmt"
	"strings"
	"time"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/render"
)

// Report is the JSON form of "check".
type Report struct {
	Verdict
	Leader string `json:"leader,omitempty"`
	Term   uint64 `json:"term,omitempty"`
	Voters int    `json:"voters"`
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

	// doubt is a warning that leaves the state as it is, because its cause may be intended.
	doubt      string
	catchingUp bool
	limits     Thresholds
	serving    bool
}

// NewReport returns an empty report. With serving, its exit code says only whether the node serves.
func NewReport(limits Thresholds, serving bool) *Report {
	return &Report{DiskFree: 100, limits: limits, serving: serving}
}

// Check fills the report. config is that of cluster. Pass the error on to Finish.
func (h *Report) Check(ctx context.Context, cluster *client.Client, config client.Config) error {
	s, err := StatusAfterElection(ctx, cluster)
	if err == nil {
		err = h.measure(ctx, cluster, s)
	}
	if err == nil && !h.serving {
		h.add(findAddressProblems(ctx, cluster, config, s)...)
		h.doubt = findLoopback(cluster.Addrs(), s)
		if h.doubt == "" && h.level == levelOK {
			h.doubt = findClosedPort(ctx, cluster.Addrs(), s)
		}
	}
	return err
}

// Finish prints the report, and returns an error with its exit code unless that is 0. failure, if not
// nil, is why Check has failed or was not called.
func (h *Report) Finish(ctx context.Context, out *render.Printer, failure error) error {
	h.conclude(ctx, failure)
	if h.serving {
		h.Exit = 0
		if failure != nil || h.catchingUp {
			h.Exit = 1
		}
	}
	text := strings.Join(h.Problems, "; ")
	if text == "" {
		text = fmt.Sprintf("leader %s in term %d, %d of %d voters healthy", h.Leader, h.Term, h.Healthy, h.Voters)
	}
	if h.doubt != "" && out.Format == render.FormatJSON {
		out.Say("%s", h.doubt)
	} else if h.doubt != "" {
		text += "; " + h.doubt
	}
	return h.print(out, h, text, h.figures())
}

// measure judges the status, and then reads something that needs a quorum.
func (h *Report) measure(ctx context.Context, cluster *client.Client, s *api.Status) error {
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
	h.add(findProblems(s, h.limits)...)
	begin := time.Now()
	if _, err := cluster.KeyList(ctx, client.Page{Limit: 1}); err != nil {
		return fmt.Errorf("a read that needs a quorum failed: %w", err)
	}
	h.ReadMS = time.Since(begin).Milliseconds() + 1 // a read takes longer than a limit of 0
	if l := h.limits.Read.level(h.ReadMS); l != levelOK {
		h.add(Problem{level: l, what: fmt.Sprintf("a read took %s", render.Span(h.ReadMS))})
	}
	return nil
}

// figures returns the performance data for Verdict.print.
func (h *Report) figures() (line string) {
	if limits := h.limits; h.Leader != "" {
		line += fmt.Sprintf(" | read=%dms;%d;%d healthy=%d;;;0;%d lag=%d;%d;%d contact=%dms;%d;%d disk_free=%d%%;%d:;%d:",
			h.ReadMS, limits.Read.Warning, limits.Read.Critical, h.Healthy, h.Voters, h.Lag, limits.Lag.Warning, limits.Lag.Critical,
			h.ContactMS, limits.Contact.Warning, limits.Contact.Critical, h.DiskFree, limits.Disk.Warning, limits.Disk.Critical)
		line += fmt.Sprintf(" fsync=%dms;%d;%d round_trip=%dms;%d;%d stalled=%dms",
			h.FsyncMS, limits.Fsync.Warning, limits.Fsync.Critical,
			h.RoundTripMS, limits.RoundTrip.Warning, limits.RoundTrip.Critical, h.StalledMS)
	}
	return line
}
