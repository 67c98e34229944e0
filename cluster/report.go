package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"math"
	"strings"
	"time"

	"lockd/cluster/internal/leader"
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
	Fault    fault         `json:"fault,omitempty"`

	Obstacles []Obstacle `json:"obstacles,omitempty"`
	Trying    bool       `json:"trying,omitempty"`
	Hosts     []string   `json:"hosts,omitempty"`

	memberSetup
	leader.ClockReport
	// ClockOffset is how far its Time is ahead of this node's at least, or behind if it is negative.
	// collectReports sets it.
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

// serveStatus responds to rpc.KindStatus.
func (n *Node) serveStatus(_ context.Context, request []byte) []byte {
	text, err := json.Marshal(n.ownReport(len(request) > 0))
	if err != nil {
		panic(errors.Join(errors.New("cluster: status has no JSON form"), err))
	}
	return text
}

// collectReports returns this node's report, and those of the servers that arrive in time.
func (n *Node) collectReports(ctx context.Context, servers []raft.Server) map[raft.ServerID]memberReport {
	own := n.ownReport(true)
	reports := map[raft.ServerID]memberReport{n.env.ID: own}
	responses := n.peers.AskAll(ctx, servers, rpc.KindStatus, []byte{1})
	ended := n.env.ClusterClock.Machine()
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

func (n *Node) ownReport(isFull bool) memberReport {
	local, notReady := n.replica, n.notReady()
	report := memberReport{
		ClientURL: n.config.ClientURL, Version: n.config.Version, Level: local.Level(), MaxLevel: gate.MaxLevel,
		Applied: local.Applied(), Commit: local.CommitIndex(),
		Role: local.Role(), Term: local.RaftTerm(),
		Disk: local.Space(), NotReady: notReady.text, Fault: notReady.fault,
		memberSetup: n.setup(),
		ClockReport: leader.ClockReport{Time: n.env.ClusterClock.Machine(), ClusterClock: n.env.ClusterClock.Read()},
	}
	if heard := local.Contact().Heard; report.Role != "leader" && !heard.IsZero() {
		// The detector reads the real clock, not Env.Clock.
		report.ContactMS = new(max(0, time.Since(heard).Milliseconds()))
	}
	report.Sync, report.Stalled = local.DiskTimes()
	if isFull {
		report.Hosts = n.config.Hosts
	}
	if isFull && n.config.Obstacles != nil {
		report.Obstacles, report.Trying = n.config.Obstacles()
	}
	return report
}

// setup describes this node's configuration for its reports.
func (n *Node) setup() memberSetup {
	factor := float64(n.config.Timing.Heartbeat) / float64(DefaultTiming().Heartbeat)
	s := memberSetup{TimingMultiplier: math.Round(factor*1e6) / 1e6}
	if n.config.KeyIDs != nil {
		s.KeyIDs = strings.Join(n.config.KeyIDs(), ",")
	}
	if n.config.CertificateValidity != nil {
		s.ValidFrom, s.ValidUntil = n.config.CertificateValidity()
	}
	return s
}
