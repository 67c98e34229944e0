package main

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockd/api"
	"lockd/cmd/lockctl/internal/cmd/inspect"
	"lockd/cmd/lockctl/internal/health"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
	"lockd/cmd/lockctl/internal/why"
)

var day = time.Date(2026, 11, 22, 3, 33, 5, 0, time.UTC)

func blockedBy(runs ...string) api.Blockers { return api.Blockers{BlockedBy: runs} }

func exampleRef() *api.LockState {
	return &api.LockState{
		Ref: "prod/db",
		HoldersAndWaiters: api.HoldersAndWaiters{
			HolderCount: 1, WaiterCount: 1,
			Holders: []api.Hold{{
				RunID: "deploy-42", Session: "s1-ab", Token: 17, Mode: api.Exclusive, Scope: api.Node, AcquiredAt: day, HeldMS: 252_000,
				Reason: "moving <tables>", Client: api.Client{Name: "ci", Host: "build7", PID: 4242}, ExpiresInMS: new(int64(27_300)),
			}},
			Waiters: []api.Wait{{
				RunID: "b", Session: "s2-cd", Mode: api.Shared, Scope: api.Node, Position: 1, WaitedMS: 3000, Blockers: blockedBy("deploy-42"),
			}},
		},
		CoveredBy: []api.NamedHold{{Ref: "prod", Hold: api.Hold{RunID: "freeze", Token: 9, Mode: api.Exclusive, Scope: api.Tree, AcquiredAt: day, HeldMS: 300_000}}},
	}
}

func exampleExplanation() *why.Explanation {
	state := exampleRef()
	e := &why.Explanation{
		Entry: locks.OfLock(state), Lock: state, State: "held", Above: []why.TreeRequest{{Ref: "prod", RunID: "c"}},
		Runs: []*api.RunState{
			{
				RunID: "deploy-42",
				Holds: []api.NamedHold{{Ref: "prod/db", Hold: state.Holders[0]}},
				Request: &api.RunRequest{
					Refs: []api.LockWant{{Ref: "jobs/x"}}, Session: "s1-ab", Position: 2, Blockers: blockedBy("other"),
				},
			},
			{RunID: "other", Holds: []api.NamedHold{{Ref: "jobs/x", Hold: api.Hold{RunID: "other", Token: 3, Mode: api.Exclusive, Scope: api.Node, HeldMS: 1000, AcquiredAt: day}}}},
		},
		Circle: []string{"deploy-42", "other", "deploy-42"},
	}
	e.Next = e.Steps()
	return e
}

func exampleStatus() *api.Status {
	return &api.Status{
		Node: "n1", Role: "leader", Term: 7, Leader: &api.LeaderRef{ID: "n1", ClientURL: "http://10.0.0.1:7410"},
		AppliedIndex: 99, CommitIndex: 99, StateHash: api.StateHash{Index: 99, Hash: "00000000000000ab"}, Version: "0.1.0",
		Members: []api.Member{
			{
				ID: "n1", MemberID: "n1-00000001", State: "voter", PeerAddr: "10.0.0.1:7411", ClientURL: "http://10.0.0.1:7410", Suffrage: "voter", Healthy: true, Role: "leader",
				Term: 7, Version: "0.1.0", Disk: &api.Disk{TotalBytes: 100 << 30, FreeBytes: 62 << 30},
				FsyncMS: 1.42,
			},
			{
				ID: "n2", MemberID: "n2-00000002", State: "voter", PeerAddr: "10.0.0.2:7411", ClientURL: "http://10.0.0.2:7410", Suffrage: "voter", Healthy: true, AppliedLag: 3, Role: "follower",
				Term: 7, Version: "0.1.0", LastContactMS: new(int64(12)), Disk: &api.Disk{TotalBytes: 100 << 30, FreeBytes: 5 << 30},
				FsyncMS: 12.6, RoundTripMS: 0.31,
			},
			{ID: "n3", MemberID: "n3-00000003", State: "voter", PeerAddr: "10.0.0.3:7411", Suffrage: "voter", Trouble: "connection refused"},
		},
	}
}

func exampleHistory() *api.History {
	return &api.History{Name: api.Name{Ref: "prod/db"}, Endings: []api.Ending{
		{
			RunID: "b", Token: 5, Mode: api.Exclusive, Scope: api.Node, End: api.WasBroken, AcquiredAt: day, EndedAt: day, HeldMS: 12_000,
			Client: &api.Client{Name: "ci"}, Reason: "nightly", By: &api.BrokenBy{Reason: "it hung", Client: &api.Client{Name: "lockctl", Host: "desk"}},
		},
		{RunID: "a", Token: 2, Mode: api.Shared, Scope: api.Tree, End: api.WasReleased, AcquiredAt: day, EndedAt: day, HeldMS: 900, Reason: "backup"},
	}}
}

// Scripts depend on these forms: a change of a golden file is a change for them.
func TestTheFormsOfOutputStayAsTheyAre(t *testing.T) {
	zone := time.Local
	time.Local = time.UTC
	t.Cleanup(func() { time.Local = zone })
	all := &inspect.Listing{Keys: []*api.KeyState{{Key: "k", HoldersAndWaiters: api.HoldersAndWaiters{Holders: []api.Hold{}, Waiters: []api.Wait{}}, Limit: 3}}, Locks: []*api.LockState{exampleRef()}}
	names := []*locks.Entry{locks.OfKey(all.Keys[0]), locks.OfLock(all.Locks[0])}
	e := exampleExplanation()
	for name, answer := range map[string]struct {
		json any
		rows *render.Table
	}{
		"get":     {exampleRef(), render.NameTable(locks.OfLock(exampleRef()))},
		"why":     {e, render.NameTable(e.Entry)},
		"list":    {all, render.NamesTable(names)},
		"holders": {all, render.WithKinds(render.HoldsTable(names...), names)},
		"status":  {exampleStatus(), health.StatusTable(exampleStatus())},
		"history": {exampleHistory(), render.HistoryTable(exampleHistory())},
	} {
		for _, form := range render.Formats {
			if name == "why" && form == render.FormatTable {
				continue // it is text for people
			}
			var out strings.Builder
			a := &render.Printer{Format: form, Stdout: &out}
			if err := a.Print(answer.json, answer.rows); err != nil {
				t.Fatal(err)
			}
			golden(t, filepath.Join("testdata", name+"."+form), out.String())
		}
	}
	golden(t, filepath.Join("testdata", "why.table"), e.Text(render.Screen{}))
}
