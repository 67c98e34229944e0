package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"lockd/api"
	"lockd/client"
)

// The tables of all answers. Scripts count their columns in "-o plain": new columns
// go to the end. columns.go has the columns of holds, and says how a column looks to people.

// holdsTable has a row for each hold and each waiting request of the names. For a
// request, REASON says which runs come before it.
func holdsTable(names ...*nameState) *table {
	t := &table{columns: holdHeaders()}
	for _, n := range names {
		for _, h := range n.Holders {
			t.addHold(n.name, "holds", h)
		}
		for _, w := range n.Waiters {
			t.add(holdCells(n.name, "waits", nil, &w)...)
		}
	}
	return t
}

func (t *table) addHold(name, state string, h api.Hold) {
	if h.RunID == "" && state == "holds" {
		state = "closed"
	}
	t.add(holdCells(name, state, &h, nil)...)
}

// nameTable is holdsTable for one name, with the tree locks that cover it.
func nameTable(n *nameState) *table {
	t := holdsTable(n)
	for _, h := range n.coveredBy {
		t.addHold(n.name, "covers", h.Hold)
	}
	if n.free() {
		t.add(holdCells(n.name, "free", nil, nil)...)
	}
	return t
}

// queueTable lists the waiting requests of one name in their order.
func queueTable(waiters []api.Wait) *table {
	t := &table{columns: []string{"QUEUE", "RUN", "MODE", "WAITS", "BEHIND", "CLIENT", "LIMIT", "POOL", "REQUEST"}}
	for _, w := range waiters {
		t.add(w.Position, w.RunID, w.Mode, span(w.WaitedMS),
			strings.TrimPrefix(behindText(w.Blockers), "behind "), clientText(w.Client),
			limitText(w.Limit), poolCell(w), tokenText(w.Request))
	}
	return t.readable()
}

// namesTable has one row for each name.
func namesTable(names []*nameState) *table {
	t := &table{columns: []string{
		"KIND", "NAME", "HOLDERS", "WAITING", "RUN", "FOR", "CLIENT", "REASON", "USER", "LIMIT", "ENDS", "HEARD",
	}}
	for _, n := range names {
		if len(n.Holders) == 0 {
			t.add(n.kind, n.name, 0, n.WaiterCount, "", "", "", "", "", "", "", "")
			continue
		}
		h := n.Holders[0]
		t.add(n.kind, n.name, n.HolderCount, n.WaiterCount, runText(h.RunID), span(h.HeldMS),
			clientText(h.Client), h.Reason, h.User,
			limitText(n.limit), timeText(h.EndsAt), optionalSpan(h.LastHeardMS))
	}
	return t
}

func keyAcquiredTable(got *api.KeyAcquired) *table {
	t := &table{columns: []string{"RESULT", "KEY", "RUN", "TOKEN", "SESSION", "SLOT"}}
	t.add(got.Result, got.Key, got.RunID, got.Token, got.Session, got.Slot)
	return t
}

func keyReleasedTable(got *api.KeyReleased) *table {
	t := &table{columns: []string{"RESULT", "KEY", "RUN", "TOKEN"}}
	t.add(got.Result, got.Key, got.RunID, tokenText(got.Token))
	return t
}

func locksAcquiredTable(got *api.LockAcquired) *table {
	t := &table{columns: []string{"RESULT", "REF", "RUN", "MODE", "TOKEN", "SESSION", "SLOT", "ENDS"}}
	for _, l := range got.Locks {
		t.add(got.Result, l.Ref, got.RunID, string(l.Mode)+"/"+string(l.Scope), l.Token, got.Session,
			slotText(api.Hold{Limit: l.Limit, Slot: l.Slot}), timeText(l.EndsAt))
	}
	return t
}

func locksReleasedTable(got *api.LockReleased, run string) *table {
	t := &table{columns: []string{"RESULT", "REF", "RUN"}}
	for _, ref := range got.Refs {
		t.add(got.Result, ref, run)
	}
	return t
}

func brokenTable(name string, got *api.BrokenAnswer) *table {
	t := &table{columns: []string{"RESULT", "NAME", "RUN", "TOKEN"}}
	t.add(got.Result, name, runText(got.RunID), tokenText(got.Token))
	return t
}

// releasedTable is for a run or a session that gave all back.
func releasedTable(what, id string, got *api.ReleasedCount) *table {
	t := &table{columns: []string{what, "RELEASED"}}
	t.add(id, got.Released)
	return t
}

func runTable(run *api.RunState) *table {
	t := &table{columns: []string{
		"STATE", "NAME", "MODE", "TOKEN", "FOR", "LEASE", "CLIENT", "REASON",
		"SLOT", "LIMIT", "ENDS", "HEARD", "POOL", "REQUEST",
	}}
	for _, h := range run.Holds {
		t.add("holds", h.Key+h.Ref, modeText(h.Hold), h.Token, span(h.HeldMS), optionalSpan(h.ExpiresInMS),
			clientText(h.Client), h.Reason,
			slotText(h.Hold), limitText(h.Limit), timeText(h.EndsAt), optionalSpan(h.LastHeardMS), "", "")
	}
	if r := run.Request; r != nil {
		pool := poolCell(api.Wait{Attributes: r.Attributes, PoolSize: len(r.Refs), Parked: r.Parked})
		t.add("waits", strings.Join(requestedNames(r), " "), "", "", span(r.WaitedMS), "",
			clientText(r.Client), behindText(r.Blockers),
			"", limitText(r.Limit), "", "", pool, tokenText(r.Request))
	}
	return t
}

func sessionOpenedTable(got *api.SessionOpened) *table {
	t := &table{columns: []string{"SESSION", "TTL", "LOCK DELAY"}}
	t.add(got.ID, span(got.TTLMS), span(got.LockDelayMS))
	return t
}

func sessionsKeptTable(got *api.KeptAlive) *table {
	t := &table{columns: []string{"SESSION", "STATE", "LEASE", "HOLDS LOST"}}
	for _, s := range got.Alive {
		t.add(s.ID, "alive", span(s.ExpiresInMS), s.Lost)
	}
	for _, id := range got.Gone {
		t.add(id, "gone", "", "")
	}
	return t
}

func sessionsTable(got *api.SessionList) *table {
	t := &table{columns: []string{"SESSION", "TTL", "LEASE", "OPENED", "HOLDS", "WAITS", "LOST", "CLIENT", "USER"}}
	for _, s := range got.Sessions {
		t.add(s.ID, span(s.TTLMS), optionalSpan(s.ExpiresInMS), s.OpenedAt.Local().Format(time.DateTime), s.Holds, s.Requests, s.Lost, clientText(s.Client), s.User)
	}
	return t
}

func leaderTable(got *api.Leader) *table {
	t := &table{columns: []string{"LEADER", "TERM", "CLIENTS"}}
	t.add(got.ID, got.Term, got.ClientURL)
	return t
}

func statusTable(s *api.Status) *table {
	t := &table{columns: []string{
		"NODE", "ROLE", "TERM", "LAG", "CONTACT", "VERSION", "DISK", "CLIENTS", "PEERS",
		"FSYNC", "RTT", "READY", "STALLED", "TIMING", "KEYS", "CLOCK",
	}}
	for _, m := range s.Members {
		if !m.Healthy {
			t.add(m.ID, roleText(m), "", "", "", "", "", m.ClientURL, m.PeerAddr, "", "", "no", "", "", "", "")
			continue
		}
		disk, ready := "", "no"
		if m.IsReady() {
			ready = "yes"
		}
		if free, known := freePercent(m.Disk); known {
			disk = fmt.Sprintf("%d%% used, %s free", 100-free, byteText(m.Disk.FreeBytes))
		}
		t.add(m.ID, roleText(m), m.Term, m.AppliedLag, optionalSpan(m.LastContactMS), m.Version, disk,
			m.ClientURL, m.PeerAddr, measuredSpan(m.FsyncMS), measuredSpan(m.RoundTripMS), ready,
			measuredSpan(float64(m.StalledMS)), timingSetting.cell(s, m), keysSetting.cell(s, m), clockCell(s, m))
	}
	return t
}

func membersTable(got *api.MemberList) *table {
	t := &table{columns: []string{"NAME", "STATE", "PEERS", "ID", "REPLACEABLE"}}
	for _, m := range got.Members {
		replaceable := ""
		if m.Replaceable {
			replaceable = "yes"
		}
		t.add(m.Name, m.State, m.Address, m.ID, replaceable)
	}
	return t
}

func historyTable(got *api.History) *table {
	t := &table{columns: []string{"ENDED", "END", "RUN", "TOKEN", "HELD", "CLIENT", "BY", "REASON", "USER"}}
	for _, e := range got.Endings {
		holder, breaker, reason := "", "", e.Reason
		if e.Client != nil {
			holder = clientText(*e.Client)
		}
		if e.By != nil {
			reason = e.By.Reason
			if e.By.Client != nil {
				breaker = clientText(*e.By.Client)
			}
			breaker = byText(e.By.User, breaker)
		}
		t.add(e.EndedAt.Local().Format(time.DateTime), e.End, runText(e.RunID), e.Token, span(e.HeldMS), holder, breaker, reason, e.User)
	}
	return t
}

func breaksTable(got *api.BreakList) *table {
	t := &table{columns: []string{"BROKEN", "KIND", "NAME", "BREAKER", "FROM", "RUN", "TOKEN", "HELD", "REASON", "USER"}}
	for _, b := range got.Breaks {
		k := reference
		if b.Key != "" {
			k = key
		}
		t.add(b.EndedAt.Local().Format(time.DateTime), k, b.Key+b.Ref, cmp.Or(b.By.User, api.UserNobody), b.By.Address,
			b.RunID, b.Token, span(b.HeldMS), b.By.Reason, b.User)
	}
	return t
}

// usersTable says under TOKENS how many of a user's tokens work.
func usersTable(users ...api.User) *table {
	t := &table{columns: []string{"USER", "TOKENS", "ALLOW"}}
	for _, u := range users {
		tokens := 1
		if u.FormerToken {
			tokens++
		}
		t.add(u.Name, tokens, strings.Join(u.Allow, "; "))
	}
	return t
}

func accessTable(got *api.Access) *table {
	t, state := &table{columns: []string{"CLUSTER", "USER", "ALLOW"}}, "open"
	if got.Closed {
		state = "closed"
	}
	t.add(state, got.User, strings.Join(got.Allow, "; "))
	return t
}

// byText says which user did something, and from where. Each may be unknown.
func byText(user, from string) string {
	if user == "" || from == "" {
		return user + from
	}
	return user + " from " + from
}

// eventTable has one event. For one without a name, NAME is the leader or the session.
func eventTable(e client.Event) *table {
	t := &table{columns: []string{"TIME", "EVENT", "NAME", "RUN", "TOKEN", "REASON"}}
	name, reason := e.Key+e.Ref, e.Reason
	switch {
	case e.Leader != nil:
		name, reason = e.Leader.ID, fmt.Sprintf("term %d", e.Leader.Term)
	case name == "":
		name = e.Session
	}
	if by := byText(e.By, e.Actor); by != "" {
		reason += " (by " + by + ")"
	}
	t.add(e.At.Local().Format("15:04:05.000"), e.Kind, name, e.RunID, tokenText(e.Token), reason)
	return t
}

// span formats milliseconds for people.
func span(ms int64) string {
	d := time.Duration(ms) * time.Millisecond
	switch {
	case d < time.Second:
		return d.String()
	case d < time.Minute:
		return d.Round(100 * time.Millisecond).String()
	}
	return d.Round(time.Second).String()
}

// measuredSpan is span with tenths for short times. Zero means that nothing was measured.
func measuredSpan(ms float64) string {
	switch {
	case ms == 0:
		return ""
	case ms < 10:
		return fmt.Sprintf("%.1fms", max(ms, 0.1))
	}
	return span(int64(ms))
}

func optionalSpan(ms *int64) string {
	if ms == nil {
		return ""
	}
	return span(*ms)
}

// timeText is empty for the zero time.
func timeText(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.Local().Format(time.DateTime)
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

// clientText says which program on which machine holds or waits.
func clientText(c api.Client) string {
	text := c.Name
	if c.Host != "" {
		text += "@" + c.Host
	}
	if c.PID != 0 {
		text += fmt.Sprintf(" (pid %d)", c.PID)
	}
	return text
}

// runText names the holder. A closed name belongs to no run.
func runText(run string) string {
	if run == "" {
		return "(closed)"
	}
	return run
}

func modeText(h api.Hold) string {
	if h.Scope == "" {
		return string(h.Mode)
	}
	return string(h.Mode) + "/" + string(h.Scope)
}

// closedText says for how long a hold that has ended keeps its name closed.
func closedText(h api.Hold) string {
	if h.MinHoldUntil.IsZero() {
		return "for the lock delay of its last holder"
	}
	return "until " + h.MinHoldUntil.Local().Format(time.DateTime) + " (--min-hold of its last holder)"
}

// limitText and slotText are empty unless the run has a limit that allows other holders.
func limitText(limit uint32) string {
	if limit <= 1 {
		return ""
	}
	return fmt.Sprint(limit)
}

func slotText(h api.Hold) string {
	if h.Slot == nil || h.Limit <= 1 {
		return ""
	}
	return fmt.Sprint(*h.Slot)
}

func tokenText(token uint64) string {
	if token == 0 {
		return ""
	}
	return fmt.Sprint(token)
}

func behindText(b api.Blockers) string {
	runs := b.BlockedBy
	if b.Hidden {
		runs = append(slices.Clip(runs), "(hidden)")
	}
	if len(runs) == 0 {
		return ""
	}
	text := "behind " + strings.Join(runs, " ")
	if b.MoreBlockers {
		text += " ..."
	}
	return text
}

// holdText says in one line who holds, since when, where and why.
func holdText(h api.Hold) string {
	text := fmt.Sprintf("run %s since %s (%s)", h.RunID, h.AcquiredAt.Local().Format(time.TimeOnly), span(h.HeldMS))
	if h.RunID == "" {
		text = "closed " + closedText(h)
	}
	if !h.EndsAt.IsZero() {
		text += " until " + timeText(h.EndsAt)
	}
	if from := byText(h.User, clientText(h.Client)); from != "" {
		text += ", " + from
	}
	if h.Reason != "" {
		text += ": " + h.Reason
	}
	return text
}
