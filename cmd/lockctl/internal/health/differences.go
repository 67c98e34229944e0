package health

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockd/api"
	"lockd/cmd/lockctl/internal/render"
)

// ownClockSlack is how far the clock of lockctl's machine may differ from the cluster's at least. The
// status is as old as its request took.
const ownClockSlack = time.Minute

// A setting is something that all members should have in common. value is "" for a member that does
// not report it.
type setting struct {
	plural, remedy string
	value          func(api.Member) string
}

var (
	versionSetting = setting{"versions", "upgrade the others", func(m api.Member) string { return m.Version }}
	timingSetting  = setting{"timing multipliers", "give all the same timing-multiplier", timingText}
	keysSetting    = setting{
		"lists of cluster keys", "finish this round of the rotation: give all the same key file, and reload them",
		func(m api.Member) string { return m.ClusterKeys },
	}
)

func timingText(m api.Member) string {
	if m.TimingMultiplier == 0 {
		return ""
	}
	return strconv.FormatFloat(m.TimingMultiplier, 'g', -1, 64)
}

// groups returns each value of the setting with its members, such as "0.1.0 on n1 and n2".
func (t setting) groups(s *api.Status) (groups []string) {
	at := make(map[string]int)
	for _, m := range s.Members {
		value := t.value(m)
		if i, seen := at[value]; seen {
			groups[i] += " and " + m.ID
		} else if value != "" {
			at[value], groups = len(groups), append(groups, value+" on "+m.ID)
		}
	}
	return groups
}

// cell returns the member's value if the members differ, and else "".
func (t setting) cell(s *api.Status, m api.Member) string {
	if len(t.groups(s)) < 2 {
		return ""
	}
	return t.value(m)
}

// findDifferences looks for settings in which the members differ.
func findDifferences(s *api.Status) (found []Problem) {
	for _, t := range []setting{versionSetting, timingSetting, keysSetting} {
		if groups := t.groups(s); len(groups) > 1 {
			what := fmt.Sprintf("the nodes run %d different %s: %s", len(groups), t.plural, strings.Join(groups, ", "))
			found = append(found, Problem{levelWarning, what, t.remedy})
		}
	}
	return found
}

// clusterClock returns how far the median of the members' clocks is ahead of the node asked. now, the
// clock of this machine, decides between two medians.
func clusterClock(s *api.Status, now time.Time) time.Duration {
	var offsets []time.Duration
	for _, m := range s.Members {
		if m.ClockOffsetMS != nil {
			offsets = append(offsets, time.Duration(*m.ClockOffsetMS)*time.Millisecond)
		}
	}
	if len(offsets) == 0 {
		return 0
	}
	slices.Sort(offsets)
	low, high, own := offsets[(len(offsets)-1)/2], offsets[len(offsets)/2], now.Sub(s.Time)
	if (low - own).Abs() < (high - own).Abs() {
		return low
	}
	return high
}

// clockError returns how far the member's clock is ahead of clusterClock, if that is more than limit
// in either direction. Otherwise it returns 0.
func clockError(s *api.Status, m api.Member, limit time.Duration, now time.Time) time.Duration {
	if m.ClockOffsetMS == nil {
		return 0
	}
	if offset := time.Duration(*m.ClockOffsetMS)*time.Millisecond - clusterClock(s, now); offset.Abs() > limit {
		return offset
	}
	return 0
}

// offsetText returns, for example, "3s ahead" or "730d behind".
func offsetText(offset time.Duration) string {
	const day = 24 * time.Hour
	text := render.Span(offset.Abs().Milliseconds())
	if offset.Abs() >= 2*day {
		text = fmt.Sprintf("%dd", offset.Abs().Round(day)/day)
	}
	if offset < 0 {
		return text + " behind"
	}
	return text + " ahead"
}

func clockCell(s *api.Status, m api.Member) string {
	if offset := clockError(s, m, DefaultThresholds.Clock, time.Now()); offset != 0 {
		return offsetText(offset)
	}
	return ""
}

// findWrongClocks compares the members' clocks with each other, and with now.
func findWrongClocks(s *api.Status, limit time.Duration, now time.Time) (found []Problem) {
	const remedy = "set it, for example with NTP; lockd needs no restart"
	for _, m := range s.Members {
		if offset := clockError(s, m, limit, now); offset != 0 {
			what := fmt.Sprintf("the clock of %s is %s", m.ID, offsetText(offset))
			found = append(found, Problem{levelWarning, what, remedy})
		}
	}
	offset := s.Time.Add(clusterClock(s, now)).Sub(now)
	if !s.Time.IsZero() && offset.Abs() > max(limit, ownClockSlack) {
		what := fmt.Sprintf("by the clock of this machine, the cluster's is %s", offsetText(offset))
		found = append(found, Problem{levelWarning, what, "find the wrong one and " + remedy})
	}
	return found
}

// findInvalidCertificates looks for members that a client with the clock now would refuse. That is
// critical if it would refuse all that answer.
func findInvalidCertificates(s *api.Status, now time.Time) (found []Problem) {
	severity := levelCritical
	for _, m := range s.Members {
		if why := certificateFault(m, now); why != "" {
			found = append(found, Problem{
				what:   fmt.Sprintf("clients refuse %s: its certificate %s", m.ID, why),
				remedy: "correct its clock, or replace the files of its tls-cert",
			})
		} else if m.Healthy {
			severity = levelWarning
		}
	}
	for i := range found {
		found[i].level = severity
	}
	return found
}

// certificateFault says why the member's certificate is not valid at now. It returns "" if it is.
func certificateFault(m api.Member, now time.Time) string {
	switch c := m.Certificate; {
	case c != nil && now.Before(c.NotBefore):
		return "is not valid before " + c.NotBefore.Format(time.RFC3339)
	case c != nil && now.After(c.NotAfter):
		return "expired at " + c.NotAfter.Format(time.RFC3339)
	}
	return ""
}
