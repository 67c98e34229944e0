package health

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/render"
)

// statusOf returns a cluster with a well member for each letter: v votes, and f follows without a vote.
func statusOf(letters string) *api.Status {
	s := &api.Status{Node: "n1", Leader: &api.LeaderRef{ID: "n1"}, Time: time.Now()}
	for i, letter := range letters {
		m := api.Member{
			ID: fmt.Sprint("n", i+1), ClientURL: fmt.Sprint("https://n", i+1), Suffrage: "voter", State: api.MemberVoter,
			Healthy: true, Version: "1", TimingMultiplier: 1, ClusterKeys: "aa", ClockOffsetMS: new(int64(0)),
		}
		if letter == 'f' {
			m.Suffrage, m.State = "nonvoter", api.MemberFollower
		}
		s.Members = append(s.Members, m)
	}
	return s
}

func TestCheckIsOKOnlyIfNothingIsMissingOrDiffers(t *testing.T) {
	const year = 365 * 24 * time.Hour
	last := func(change func(*api.Member)) func(*api.Status, *Thresholds) {
		return func(s *api.Status, _ *Thresholds) { change(&s.Members[len(s.Members)-1]) }
	}
	ahead := func(d time.Duration) func(*api.Status, *Thresholds) {
		return last(func(m *api.Member) { m.ClockOffsetMS = new(d.Milliseconds()) })
	}
	valid := func(from, until time.Duration) func(*api.Status, *Thresholds) {
		return last(func(m *api.Member) {
			m.Certificate = &api.Validity{NotBefore: time.Now().Add(from), NotAfter: time.Now().Add(until)}
		})
	}
	for _, c := range []struct {
		members string
		change  func(*api.Status, *Thresholds)
		want    string // the beginning of the only problem
	}{
		{"v", nil, ""}, {"vvv", nil, ""}, {"vvvvv", nil, ""}, {"vvvvvf", nil, ""},
		{"vf", nil, "WARNING n2 has no vote, so the cluster tolerates no failure"},
		{"vvvf", nil, "WARNING n4 has no vote, so the cluster tolerates only 1 failure"},
		{"vv", nil, "WARNING the cluster has 2 voters"},
		{"vf", last(func(m *api.Member) { m.Healthy = false }), "WARNING n2 does not answer"},
		{"vvvv", last(func(m *api.Member) { m.State = api.MemberLeaving }), "WARNING n4 is still leaving"},
		{"vvv", last(func(m *api.Member) { m.Replaceable = true }), ""},
		{"v", func(_ *api.Status, l *Thresholds) { l.Voters = 3 }, "WARNING 1 of 3 expected members vote"},

		{"vvv", last(func(m *api.Member) { m.Version = "2" }),
			"WARNING the nodes run 2 different versions: 1 on n1 and n2, 2 on n3"},
		{"vvv", last(func(m *api.Member) { m.TimingMultiplier = 2.5 }),
			"WARNING the nodes run 2 different timing multipliers: 1 on n1 and n2, 2.5 on n3"},
		{"vvv", last(func(m *api.Member) { m.ClusterKeys = "aa,bb" }),
			"WARNING the nodes run 2 different lists of cluster keys: aa on n1 and n2, aa,bb on n3"},
		{"vvv", last(func(m *api.Member) { m.TimingMultiplier, m.ClusterKeys, m.ClockOffsetMS = 0, "", nil }), ""},

		{"vvv", ahead(5 * time.Second), ""},
		{"vvv", ahead(2 * year), "WARNING the clock of n3 is 730d ahead"},
		{"vvv", ahead(-6 * time.Second), "WARNING the clock of n3 is 6s behind"},
		{"vvv", func(s *api.Status, _ *Thresholds) {
			s.Time, s.Members[1].ClockOffsetMS = s.Time.Add(time.Hour), new(-time.Hour.Milliseconds())
			s.Members[2].ClockOffsetMS = s.Members[1].ClockOffsetMS
		}, "WARNING the clock of n1 is 1h0m0s ahead"},
		{"v", func(s *api.Status, _ *Thresholds) { s.Time = s.Time.Add(-year) },
			"WARNING by the clock of this machine, the cluster's is 365d behind"},
		{"v", func(s *api.Status, l *Thresholds) { s.BackupAt, l.Backup = s.Time.Add(year), time.Hour },
			"WARNING the age of the last backup is unknown"},

		{"vvv", func(s *api.Status, l *Thresholds) { // its last snapshot is from before a thaw, an upgrade and a backup
			s.CatchingUp, s.Frozen, s.Level, s.Members[0].MaxLevel, l.Backup = true, true, 1, 2, time.Hour
		}, "WARNING n1 has not caught up since it started"},

		{"v", valid(-year, year), ""},
		{"v", valid(year, 3*year), "CRITICAL clients refuse n1: its certificate is not valid before"},
		{"vvv", valid(-year, -time.Hour), "WARNING clients refuse n3: its certificate expired at"},
	} {
		s, limits := statusOf(c.members), DefaultThresholds
		if c.change != nil {
			c.change(s, &limits)
		}
		var got []string
		for _, p := range findProblems(s, limits) {
			got = append(got, p.level.String()+" "+p.what)
		}
		if c.want == "" && got != nil || c.want != "" && (len(got) != 1 || !strings.HasPrefix(got[0], c.want)) {
			t.Errorf("%s: %q, want %q", c.members, got, c.want)
		}
	}
}

func TestStatusHasColumnsForWhatDiffers(t *testing.T) {
	s := statusOf("vvv")
	if got := strings.Fields(render.Screen{}.Lines(StatusTable(s))[0]); got[len(got)-1] != "READY" {
		t.Errorf("equal members have the columns %q", got)
	}
	s.Members[2].TimingMultiplier, s.Members[2].ClusterKeys, s.Members[2].ClockOffsetMS = 2, "bb,aa", new(int64(-9000))
	rows := StatusTable(s).Rows
	if got := fmt.Sprint(rows[0][13:], rows[2][13:]); got != "[1 aa -] [2 bb,aa 9s behind]" {
		t.Error(got)
	}
}

func TestAddressesMustReachAVoterThatOutlivesAnyMinority(t *testing.T) {
	for given, want := range map[string]bool{"": true, "ab": true, "abxy": true, "abC": false, "abcde": false} {
		_, got := tooFewVoters(client.Config{}, strings.Split(given, ""), strings.Split("abcde", ""))
		if got != want {
			t.Errorf("%q reach too few of five: %v", given, got)
		}
	}
}
