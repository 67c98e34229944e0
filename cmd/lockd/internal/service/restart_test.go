package service

import (
	"strings"
	"testing"
	"time"

	"lockd/api"
	"lockd/client"
)

// threeVoters is what n1 reports of a cluster that is well.
func threeVoters() *api.Status {
	s := &api.Status{Node: "n1", Term: 2, Leader: &api.LeaderRef{ID: "n2"}}
	for _, name := range []string{"n1", "n2", "n3"} {
		s.Members = append(s.Members, api.Member{
			ID: name, Suffrage: "voter", Healthy: true, Role: "follower", Term: 2, LastContactMS: new(int64(250)),
		})
	}
	s.Members[1].Role, s.Members[1].LastContactMS = "leader", nil
	return s
}

func TestANodeRestartsOnlyIfTheOthersCanAcknowledgeTheNextEntry(t *testing.T) {
	for _, c := range []struct {
		name    string
		change  func(n3 *api.Member)
		refusal string
	}{
		{"a slow disk", func(m *api.Member) { m.FsyncMS = 2000 }, ""},
		{"no log yet", func(m *api.Member) { m.NotReady = "it is not receiving the leader's log yet" }, "behind: n3"},
		{"a stall", func(m *api.Member) { m.NotReady, m.StalledMS = "its disk", 4000 }, "n3 (its disk has stalled)"},
		{"down", func(m *api.Member) { m.Healthy = false }, "n3. Start lockd where it is stopped"},
		{"without contact", func(m *api.Member) { m.LastContactMS = new(int64(1000)) }, "behind: n3"},
		{"far behind", func(m *api.Member) { m.AppliedLag = 1001 }, "behind: n3"},
	} {
		s := threeVoters()
		c.change(&s.Members[2])
		err := checkDispensable(s)
		if (err == nil) != (c.refusal == "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
			t.Errorf("%s: %v, want %q", c.name, err, c.refusal)
		}
	}
}

func TestARestartWaitsForAStoppingMemberButNotForAFailedTask(t *testing.T) {
	for text, want := range map[string]int{"it is stopping": 1, "it cannot write its audit log": 0} {
		for _, member := range []string{"n1", "n3"} {
			s := threeVoters()
			s.Obstacles = []api.Obstacle{{Member: member, Kind: api.ObstacleTask, Text: text}}
			if found := findObstacles(s, true); len(found) != want {
				t.Errorf("%s reports %q: the restart waits for %v", member, text, found)
			}
		}
	}
}

func TestARestartThatGetsNoTurnNamesTheNextCommand(t *testing.T) {
	for code, want := range map[api.Code]string{
		api.CodeOccupied: "is running on any member: lockctl break --key lockd/restart --token 7 --reason",
		api.CodeFrozen:   "one node at a time, as with 'systemctl restart lockd'",
		api.CodeNoLeader: "'lockctl status'",
	} {
		refused := &client.Error{Problem: api.Problem{Code: code, Holders: []api.Hold{{Token: 7}}}}
		if got := explainAcquire(refused).Error(); !strings.Contains(got, want) {
			t.Errorf("%s: %q lacks %q", code, got, want)
		}
	}
}

func TestTheSlowestDiskStretchesARestartUpToALimit(t *testing.T) {
	for ms, want := range map[float64]time.Duration{0: 0, 1000: time.Second, 60_000: maxRestartSync} {
		s := threeVoters()
		s.Members[1].FsyncMS = ms
		if got := slowestSync(s); got != want {
			t.Errorf("an fsync of %v ms counts as %v, want %v", ms, got, want)
		}
	}
}
