package health

import (
	"slices"
	"strings"
	"testing"
	"time"

	"lockd/api"
)

// exampleStatus has a leader, a follower and a voter that does not answer.
func exampleStatus() *api.Status {
	s := statusOf("vvv")
	s.Members[0].Role, s.Members[1].Role = "leader", "follower"
	s.Members[2] = api.Member{ID: "n3", State: api.MemberVoter, Suffrage: "voter", Trouble: "connection refused"}
	return s
}

// wellStatus is exampleStatus with three voters that have no problem.
func wellStatus() *api.Status {
	s := exampleStatus()
	s.Members[2] = s.Members[1]
	s.Members[2].ID = "n3"
	for i := range s.Members {
		s.Members[i].Disk = &api.Disk{TotalBytes: 1000, FreeBytes: 900}
	}
	return s
}

func stall(m *api.Member) {
	m.StalledMS, m.NotReady = 12_000, "its disk has not finished a write for 12s"
}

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
		{"joining", func(m *api.Member) { *m = api.Member{ID: "n2", Suffrage: "nonvoter", State: api.MemberJoining} },
			levelWarning, "n2 is joining"},
		{"lag", func(m *api.Member) { m.AppliedLag = 1001 }, levelWarning, "n2 is 1001 log entries behind"},
		{"much lag", func(m *api.Member) { m.AppliedLag = 100_001 }, levelCritical, "n2 is 100001"},
		{"silence", func(m *api.Member) { m.LastContactMS = new(int64(1251)) }, levelWarning,
			"n2 has not heard from the leader for 1.3s"},
		{"a pause", func(m *api.Member) { m.LastContactMS = new(int64(1150)) }, levelOK, ""},
		{"fast enough", func(m *api.Member) { m.FsyncMS, m.RoundTripMS = 99.9, 99.9 }, levelOK, ""},
		{"slow disk", func(m *api.Member) { m.FsyncMS = 100.1 }, levelWarning,
			"the disk of n2 is slow: an fsync takes 100ms"},
		{"one very slow disk", func(m *api.Member) { m.FsyncMS = 4000 }, levelWarning, "an fsync takes 4s"},
		{"stall", stall, levelWarning, "the disk of n2 has been stalled for 12s"},
		{"not ready", func(m *api.Member) { m.NotReady = "it has no leader" }, levelWarning,
			"n2 cannot acknowledge the next log entry: it has no leader"},
		{"long link", func(m *api.Member) { m.RoundTripMS = 180 }, levelWarning,
			"round trip from n1 to n2 takes 180ms"},
		{"very long link", func(m *api.Member) { m.RoundTripMS = 1100 }, levelCritical, "to n2 takes 1.1s"},
		{"long silence", func(m *api.Member) { m.LastContactMS = new(int64(5001)) }, levelCritical, "n2 has not heard"},
		{"full disk", func(m *api.Member) { m.Disk.FreeBytes = 199 }, levelWarning, "the disk of n2 is 81% full, 199B are free"},
		{"at the threshold", func(m *api.Member) { m.Disk.FreeBytes = 200 }, levelOK, ""},
		{"very full disk", func(m *api.Member) { m.Disk.FreeBytes = 99 }, levelCritical, "the disk of n2 is 91% full"},
		{"no room at all", func(m *api.Member) { m.Disk.FreeBytes = 0 }, levelCritical, "100% full"},
		{"other table", func(m *api.Member) { m.Table = "differs" }, levelCritical,
			"the lock table of n1 differs from that of n2"},
		{"version", func(m *api.Member) { m.Version = "0.2.0" }, levelWarning, "2 different versions"},
	} {
		s := wellStatus()
		c.change(&s.Members[1])
		found := findProblems(s, DefaultThresholds)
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

func TestItIsCriticalIfCommandsMustWaitForATroubledVoter(t *testing.T) {
	down := func(m *api.Member) { *m = api.Member{ID: m.ID, Suffrage: "voter"} }
	crawl := func(m *api.Member) { m.FsyncMS = 3001 }
	for _, c := range []struct {
		name   string
		n2, n3 func(*api.Member)
		part   string
	}{
		{"two stalls", stall, stall, "1 of 3 voters can acknowledge"},
		{"a stall and a dead node", stall, down, "1 of 3 voters can acknowledge"},
		{"two very slow disks", crawl, crawl, "the disk of n2 is slow"},
		{"a very slow disk and a dead node", crawl, down, "the disk of n2 is slow"},
	} {
		s := wellStatus()
		c.n2(&s.Members[1])
		c.n3(&s.Members[2])
		found := findProblems(s, DefaultThresholds)
		isIt := func(p Problem) bool { return p.level == levelCritical && strings.Contains(p.what, c.part) }
		if !slices.ContainsFunc(found, isIt) || !hasQuorum(s) {
			t.Errorf("%s: quorum %v, %+v", c.name, hasQuorum(s), found)
		}
	}
}

func TestAStalledNodeReportsTheLeaderOfTheOthers(t *testing.T) {
	s := wellStatus()
	s.Leader, s.Members[0].Role, s.Members[1].Role = nil, "follower", "leader"
	s.Members[1].Term, s.Members[2].Term = 8, 8
	if hasQuorum(s) {
		t.Error("a node with a working disk knows no leader, and that goes unreported")
	}
	stall(&s.Members[0])
	if name, term := leaderOf(s); name != "n2" || term != 8 {
		t.Errorf("the leader is %q in term %d", name, term)
	}
	s.Members[2].NotReady = "it has no leader"
	if got := noLeader(s).Error(); hasQuorum(s) || !strings.Contains(got, "the disk of n1 has been stalled for 12s") {
		t.Errorf("a leader without a follower: quorum %v, %s", hasQuorum(s), got)
	}
}

func TestAnElectionGetsMoreTimeOnSlowDisks(t *testing.T) {
	s := wellStatus()
	s.Members[2].FsyncMS = 500
	if got := longestElection(s); got != 9*time.Second {
		t.Errorf("%v with an fsync of 500 ms", got)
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
		if got := RoleText(m); got != want {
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
		var h Report
		for _, s := range c.problems {
			h.add(Problem{level: s})
		}
		if h.level != c.want {
			t.Errorf("%v: %v", c.problems, h.level)
		}
	}
}

func TestANodeThatHasNotCaughtUpIsAWarning(t *testing.T) {
	s := wellStatus()
	s.CatchingUp = true
	found := findProblems(s, DefaultThresholds)
	if len(found) != 1 || found[0].level != levelWarning || !strings.Contains(found[0].what, "n1 has not caught up") {
		t.Errorf("%+v", found)
	}
}
