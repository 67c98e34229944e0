package health

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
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
}

// Reporter describes this node, and asks the others for their descriptions.
type Reporter struct {
	monitor            *Monitor
	clientURL, version string
}

// NewReporter returns a Reporter, and has server send its reports to the nodes that ask.
func NewReporter(m *Monitor, server *rpc.Server, clientURL, version string) *Reporter {
	r := &Reporter{m, clientURL, version}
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
	reports := map[raft.ServerID]Report{r.monitor.env.ID: r.own()}
	for id, text := range r.monitor.peers.AskAll(ctx, servers, rpc.KindStatus, nil) {
		var report Report
		if json.Unmarshal(text, &report) == nil {
			reports[id] = report
		}
	}
	return reports
}

func (r *Reporter) own() Report {
	local := r.monitor.replica
	report := Report{
		ClientURL: r.clientURL, Version: r.version, Level: local.Level(), MaxLevel: gate.MaxLevel,
		Applied: local.FSM.Applied(), Commit: local.Raft.CommitIndex(),
		Role: strings.ToLower(local.Raft.State().String()), Term: local.Raft.CurrentTerm(),
		Disk: local.Space(), NotReady: r.monitor.NotReady(),
	}
	if heard := local.Detector.State().Heard; report.Role != "leader" && !heard.IsZero() {
		// The detector reads the real clock, not Env.Clock.
		report.ContactMS = new(max(0, time.Since(heard).Milliseconds()))
	}
	report.Sync, report.Stalled = local.DiskTimes()
	return report
}
