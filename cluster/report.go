package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"math"
	"strings"
	"time"

	"lockd/cluster/internal/env"
	"lockd/cluster/internal/replica"
	"lockd/cluster/internal/rpc"
	"lockd/gate"

	"github.com/hashicorp/raft"
)

// memberReport is a member's response to rpc.KindStatus, in JSON.
type memberReport struct {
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

	Obstacles []Obstacle `json:"obstacles,omitempty"`
	Trying    bool       `json:"trying,omitempty"`

	memberSetup
	// Time is the member's wall clock.
	Time time.Time `json:"time,omitzero"`
	// ClockOffset is how far that clock is ahead of this node's at least, or behind if it is negative.
	// collect sets it.
	ClockOffset time.Duration `json:"-"`
}

// memberSetup is the part of a memberReport that comes from the member's configuration and files.
type memberSetup struct {
	TimingMultiplier float64 `json:"timing_multiplier,omitempty"`
	// KeyIDs has the public ids of the cluster keys, separated by commas.
	KeyIDs string `json:"key_ids,omitempty"`
	// ValidFrom and ValidUntil are those of the certificate of the client port.
	ValidFrom  time.Time `json:"valid_from,omitzero"`
	ValidUntil time.Time `json:"valid_until,omitzero"`
}

// reporter describes this node, and asks the others for their descriptions.
type reporter struct {
	env     *env.Env
	replica *replica.Replica
	peers   *rpc.Client
	monitor *monitor
	config  *Config
}

// serve responds to rpc.KindStatus.
func (r *reporter) serve(_ context.Context, request []byte) []byte {
	text, err := json.Marshal(r.own(len(request) > 0))
	if err != nil {
		panic(errors.Join(errors.New("cluster: status has no JSON form"), err))
	}
	return text
}

// collect returns this node's report, and those of the servers that arrive in time.
func (r *reporter) collect(ctx context.Context, servers []raft.Server) map[raft.ServerID]memberReport {
	own := r.own(true)
	reports := map[raft.ServerID]memberReport{r.env.ID: own}
	responses := r.peers.AskAll(ctx, servers, rpc.KindStatus, []byte{1})
	ended := r.env.Clock()
	for id, text := range responses {
		var report memberReport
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

func (r *reporter) own(withObstacles bool) memberReport {
	local := r.replica
	report := memberReport{
		ClientURL: r.config.ClientURL, Version: r.config.Version, Level: local.Level(), MaxLevel: gate.MaxLevel,
		Applied: local.Applied(), Commit: local.CommitIndex(),
		Role: local.Role(), Term: local.RaftTerm(),
		Disk: local.Space(), NotReady: r.monitor.notReady(),
		memberSetup: r.setup(), Time: r.env.Clock(),
	}
	if heard := local.Contact().Heard; report.Role != "leader" && !heard.IsZero() {
		// The detector reads the real clock, not Env.Clock.
		report.ContactMS = new(max(0, time.Since(heard).Milliseconds()))
	}
	report.Sync, report.Stalled = local.DiskTimes()
	if withObstacles && r.config.Obstacles != nil {
		report.Obstacles, report.Trying = r.config.Obstacles()
	}
	return report
}

// setup describes this node's configuration for its reports.
func (r *reporter) setup() memberSetup {
	factor := float64(r.config.Timing.Heartbeat) / float64(DefaultTiming().Heartbeat)
	s := memberSetup{TimingMultiplier: math.Round(factor*1e6) / 1e6}
	if r.config.KeyIDs != nil {
		s.KeyIDs = strings.Join(r.config.KeyIDs(), ",")
	}
	if r.config.CertificateValidity != nil {
		s.ValidFrom, s.ValidUntil = r.config.CertificateValidity()
	}
	return s
}
