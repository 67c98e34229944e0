package health

import (
	"context"
	"fmt"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/render"
)

// SayVerdict says whether the cluster with the status s is well, and what to do about each problem.
// config is that of cluster. Without a quorum it only returns an error, with the exit code for that.
func SayVerdict(
	ctx context.Context, out *render.Printer, cluster *client.Client, config client.Config, s *api.Status,
) error {
	healthy, voters := countVoters(s, api.Member.IsReady)
	if !hasQuorum(s) {
		return withQuorumRemedy(s, noLeader(s))
	}
	problems := append(findProblems(s, DefaultThresholds), findAddressProblems(ctx, cluster, config, s)...)
	for _, p := range problems {
		p.Say(out)
	}
	verdict := ""
	if len(problems) == 0 {
		verdict = "ok: "
	}
	leader, term := leaderOf(s)
	out.Say("%sleader %s in term %d; %d of %d voters are healthy", verdict, leader, term, healthy, voters)
	if len(s.Members) == 1 {
		out.Say("this is a cluster of one, which stops if its node fails")
	}
	return nil
}

// StatusTable has a row for each member. Scripts count its columns, so add a new one at the end.
func StatusTable(s *api.Status) *render.Table {
	t := &render.Table{Columns: []string{
		"NODE", "ROLE", "TERM", "LAG", "CONTACT", "VERSION", "DISK", "CLIENTS", "PEERS",
		"FSYNC", "RTT", "READY", "STALLED", "TIMING", "KEYS", "CLOCK",
	}}
	for _, m := range s.Members {
		if !m.Healthy {
			t.Add(m.ID, RoleText(m), "", "", "", "", "", m.ClientURL, m.PeerAddr, "", "", "no", "", "", "", "")
			continue
		}
		disk, ready := "", "no"
		if m.IsReady() {
			ready = "yes"
		}
		if free, known := freePercent(m.Disk); known {
			disk = fmt.Sprintf("%d%% used, %s free", 100-free, byteText(m.Disk.FreeBytes))
		}
		t.Add(m.ID, RoleText(m), m.Term, m.AppliedLag, render.OptionalSpan(m.LastContactMS), m.Version, disk,
			m.ClientURL, m.PeerAddr, measuredSpan(m.FsyncMS), measuredSpan(m.RoundTripMS), ready,
			measuredSpan(float64(m.StalledMS)), timingSetting.cell(s, m), keysSetting.cell(s, m), clockCell(s, m))
	}
	return t
}

// RoleText says what a member does, as far as it is known.
func RoleText(m api.Member) string {
	switch {
	case m.State == api.MemberJoining, m.State == api.MemberLeaving && m.Healthy:
		return string(m.State)
	case !m.Healthy:
		return "down"
	case m.Suffrage != "voter":
		return m.Suffrage
	}
	return m.Role
}

// measuredSpan is render.Span with tenths for short times. Zero means that nothing was measured.
func measuredSpan(ms float64) string {
	switch {
	case ms == 0:
		return ""
	case ms < 10:
		return fmt.Sprintf("%.1fms", max(ms, 0.1))
	}
	return render.Span(int64(ms))
}

// byteText formats a number of bytes for people.
func byteText(bytes uint64) string {
	const units = "KMGTPE"
	value, unit := float64(bytes), -1
	for value >= 1024 && unit < len(units)-1 {
		value, unit = value/1024, unit+1
	}
	if unit < 0 {
		return fmt.Sprintf("%dB", bytes)
	}
	return fmt.Sprintf("%.1f%ciB", value, units[unit])
}
