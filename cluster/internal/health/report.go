package health

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"lockd/cluster/internal/replica"
	"lockd/cluster/internal/rpc"
	"lockd/gate"

	"github.com/hashicorp/raft"
)

// Report is a member's response to rpc.KindStatus, in JSON.
type Report struct {
	ClientURL string `json:"client_url"`
	Version   string `json:"version"`
	Level     uint32 `json:"level"`
	MaxLevel  uint32 `json:"max_level"`
	Applied   uint64 `json:"applied"`
	Commit    uint64 `json:"commit"`
	Role      string `json:"role"`
	Term      uint64 `json:"term"`
	// ContactMS is how long ago the member heard from a leader; nil if it never did.
	ContactMS *int64         `json:"contact_ms,omitempty"`
	Disk      *replica.Space `json:"disk,omitempty"`

	Sync     time.Duration `json:"sync_ns,omitempty"`
	Stalled  time.Duration `json:"stalled_ns,omitempty"`
	NotReady string        `json:"not_ready,omitempty"`

	Setup
	// Time is the member's wall clock.
	Time time.Time `json:"time,omitzero"`
	// ClockOffset is how far that clock is ahead of this node's at least, or behind if it is negative.
	// Collect sets it.
	ClockOffset time.Duration `json:"-"`
}

// Setup is the part of a Report that comes from the member's configuration and files.
type Setup struct {
	TimingMultiplier float64 `json:"timing_multiplier,omitempty"`
	// KeyIDs has the public ids of the cluster keys, separated by commas.
	KeyIDs string `json:"key_ids,omitempty"`
	// ValidFrom and ValidUntil are those of the certificate of the client port.
	ValidFrom  time.Time `json:"valid_from,omitzero"`
	ValidUntil time.Time `json:"valid_until,omitzero"`
}

// Reporter describes this node, and asks the others for their descriptions.
type Reporter struct {
	monitor            *Monitor
	clientURL, version string
	setup              func() Setup
}

// NewReporter returns a Reporter, and has server send its reports to the nodes that ask.
func NewReporter(m *Monitor, server *rpc.Server, clientURL, version string, setup func() Setup) *Reporter {
	r := &Reporter{m, clientURL, version, setup}
	server.Handle(rpc.KindStatus, func(context.Context, []byte) []byte {
		text, err := json.Marshal(r.own())
		if err != nil {
			panic(errors.Join(errors.New("cluster: status has no JSON form"), err))
		}
		return text
	})
	return r
}

// Collect returns this node's report, and those of the servers that arrive in time.
func (r *Reporter) Collect(ctx context.Context, servers []raft.Server) map[raft.ServerID]Report {
	own := r.own()
	reports := map[raft.ServerID]Report{r.monitor.env.ID: own}
	responses := r.monitor.peers.AskAll(ctx, servers, rpc.KindStatus, nil)
	ended := r.monitor.env.Clock()
	for id, text := range responses {
		var report Report
		if json.Unmarshal(text, &report) != nil {
			continue
		}
		if !report.Time.IsZero() {
			// The member read its clock at some moment while this node waited.
			report.ClockOffset = min(0, report.Time.Sub(own.Time)) + max(0, report.Time.Sub(ended))
		}
		reports[id] = report
	}
	return reports
}

func (r *Reporter) own() Report {
	local := r.monitor.replica
	report := Report{
		ClientURL: r.clientURL, Version: r.version, Level: local.Level(), MaxLevel: gate.MaxLevel,
		Applied: local.Applied(), Commit: local.CommitIndex(),
		Role: local.Role(), Term: local.RaftTerm(),
		Disk: local.Space(), NotReady: r.monitor.NotReady(), Setup: r.setup(), Time: r.monitor.env.Clock(),
	}
	if heard := local.Contact().Heard; report.Role != "leader" && !heard.IsZero() {
		// The detector reads the real clock, not Env.Clock.
		report.ContactMS = new(max(0, time.Since(heard).Milliseconds()))
	}
	report.Sync, report.Stalled = local.DiskTimes()
	return report
}
