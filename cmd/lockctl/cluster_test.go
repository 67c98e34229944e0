package main

import (
	"slices"
	"strings"
	"testing"

	"lockd/api"
)

func TestWeighFindsWhatIsWrongWithTheMembers(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(m *api.Member)
		want   level
		part   string
	}{
		{"nothing", func(*api.Member) {}, levelOK, ""},
		{"down", func(m *api.Member) { *m = api.Member{ID: "n2", Suffrage: "voter"} }, levelWarning, "n2 does not answer"},
		{"refused", func(m *api.Member) { *m = api.Member{ID: "n2", Suffrage: "voter", Trouble: "connection refused"} }, levelWarning, "n2 does not answer (connection refused)"},
		{"joining", func(m *api.Member) { *m = api.Member{ID: "n2", Suffrage: "nonvoter", State: api.MemberJoining} }, levelOK, ""},
		{"lag", func(m *api.Member) { m.AppliedLag = 1001 }, levelWarning, "n2 is 1001 log entries behind"},
		{"much lag", func(m *api.Member) { m.AppliedLag = 100_001 }, levelCritical, "n2 is 100001"},
		{"silence", func(m *api.Member) { m.LastContactMS = new(int64(1001)) }, levelWarning, "n2 has not heard from the leader for 1s"},
		{"long silence", func(m *api.Member) { m.LastContactMS = new(int64(5001)) }, levelCritical, "n2 has not heard"},
		{"full disk", func(m *api.Member) { m.Disk.FreeBytes = 199 }, levelWarning, "the disk of n2 is 81% full, 199B are free"},
		{"at the threshold", func(m *api.Member) { m.Disk.FreeBytes = 200 }, levelOK, ""},
		{"very full disk", func(m *api.Member) { m.Disk.FreeBytes = 99 }, levelCritical, "the disk of n2 is 91% full"},
		{"no room at all", func(m *api.Member) { m.Disk.FreeBytes = 0 }, levelCritical, "100% full"},
		{"other table", func(m *api.Member) { m.Table = "differs" }, levelCritical, "the lock table of n1 is not that of n2"},
		{"version", func(m *api.Member) { m.Version = "0.2.0" }, levelWarning, "2 different versions"},
	} {
		s := exampleStatus()
		s.Members = s.Members[:2]
		m := &s.Members[1]
		m.Disk = &api.Disk{TotalBytes: 1000, FreeBytes: 900}
		c.change(m)
		found := findProblems(s, defaultThresholds)
		if c.want == levelOK {
			if len(found) != 0 {
				t.Errorf("%s: %+v", c.name, found)
			}
			continue
		}
		if len(found) != 1 || found[0].level != c.want || !strings.Contains(found[0].what, c.part) || found[0].remedy == "" {
			t.Errorf("%s: %+v", c.name, found)
		}
	}
}

func TestWithoutALeaderTheReasonsAreTold(t *testing.T) {
	s := exampleStatus()
	s.Leader = nil
	want := "n1 knows no leader. It reaches 2 of 3 voters, and needs more than half: wait for the election to end; n3 does not answer (connection refused)"
	if got := noLeader(s).Error(); got != want {
		t.Errorf("%s, want %s", got, want)
	}
	s.Members[1].Healthy = false
	want = "n1 knows no leader. It reaches 1 of 3 voters, and needs more than half; n2 does not answer; n3 does not answer (connection refused)"
	if got := noLeader(s).Error(); got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func TestALeaderWithoutFollowersIsNoQuorum(t *testing.T) {
	s := exampleStatus()
	if !hasQuorum(s) {
		t.Error("two of three voters are no quorum")
	}
	s.Members[1].Healthy = false
	if got := noLeader(s).Error(); hasQuorum(s) || !strings.HasPrefix(got, "n1 has no quorum. It reaches 1 of 3 voters") {
		t.Errorf("one of three voters: quorum %v, %s", hasQuorum(s), got)
	}
}

func TestARoleSaysWhatAMemberDoes(t *testing.T) {
	for want, m := range map[string]api.Member{
		"leader":   {Healthy: true, Suffrage: "voter", State: api.MemberVoter, Role: "leader"},
		"nonvoter": {Healthy: true, Suffrage: "nonvoter", State: api.MemberFollower, Role: "follower"},
		"joining":  {Suffrage: "nonvoter", State: api.MemberJoining},
		"leaving":  {Healthy: true, Suffrage: "voter", State: api.MemberLeaving, Role: "follower"},
		"down":     {Suffrage: "voter", State: api.MemberLeaving},
	} {
		if got := roleText(m); got != want {
			t.Errorf("%+v: %s, want %s", m, got, want)
		}
	}
}

func TestTheWorstProblemIsTheState(t *testing.T) {
	for _, c := range []struct {
		problems []level
		want     level
	}{
		{nil, levelOK},
		{[]level{levelWarning}, levelWarning},
		{[]level{levelCritical, levelWarning}, levelCritical},
		{[]level{levelCritical, levelUnknown}, levelCritical},
		{[]level{levelWarning, levelUnknown}, levelUnknown},
	} {
		var h health
		for _, s := range c.problems {
			h.add(problem{level: s})
		}
		if h.level != c.want {
			t.Errorf("%v: %v", c.problems, h.level)
		}
	}
}

func TestRunsThatWaitForEachOtherAreACircle(t *testing.T) {
	waits := func(run string, behind ...string) *api.RunState {
		return &api.RunState{RunID: run, Request: &api.RunRequest{Blockers: blockedBy(behind...)}}
	}
	runs := []*api.RunState{{RunID: "x"}, waits("a", "x", "b"), waits("b", "c"), waits("c", "a")}
	if got := findCircle(runs); !slices.Equal(got, []string{"a", "b", "c", "a"}) {
		t.Errorf("%q", got)
	}
	if got := findCircle(append(runs[:3:3], waits("c", "x"))); got != nil {
		t.Errorf("%q where there is none", got)
	}
}
