package main

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/mattn/go-runewidth"

	"lockd/api"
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

func exampleExplanation() *explanation {
	state := exampleRef()
	e := &explanation{
		nameState: lockState(state), Lock: state, State: "held", Above: []treeRequest{{Ref: "prod", RunID: "c"}},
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
	e.Next = e.steps()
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
	all := &listing{Keys: []*api.KeyState{{Key: "k", HoldersAndWaiters: api.HoldersAndWaiters{Holders: []api.Hold{}, Waiters: []api.Wait{}}, Limit: 3}}, Locks: []*api.LockState{exampleRef()}}
	names := []*nameState{keyState(all.Keys[0]), lockState(all.Locks[0])}
	e := exampleExplanation()
	for name, answer := range map[string]struct {
		json  any
		table *table
	}{
		"get":     {exampleRef(), nameTable(lockState(exampleRef()))},
		"why":     {e, nameTable(e.nameState)},
		"list":    {all, namesTable(names)},
		"holders": {all, withKinds(holdsTable(names...), names)},
		"status":  {exampleStatus(), statusTable(exampleStatus())},
		"history": {exampleHistory(), historyTable(exampleHistory())},
	} {
		for _, form := range outputs {
			if name == "why" && form == outputTable {
				continue // it is text for people
			}
			var out strings.Builder
			a := &app{output: form, stdout: &out}
			if err := a.print(answer.json, answer.table); err != nil {
				t.Fatal(err)
			}
			golden(t, filepath.Join("testdata", name+"."+form), out.String())
		}
	}
	golden(t, filepath.Join("testdata", "why.table"), e.text(screen{}))
}

func TestPlainHasNoHeaderAndOneFieldForEachColumn(t *testing.T) {
	var out strings.Builder
	a := &app{output: outputPlain, stdout: &out, screen: screen{width: 20, colour: true}}
	if err := a.print(nil, nameTable(lockState(exampleRef()))); err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(strings.TrimSuffix(out.String(), "\n"), "\n")
	if len(lines) != 3 {
		t.Fatalf("%q", lines)
	}
	for _, line := range lines {
		if fields := strings.Split(line, "\t"); len(fields) != len(nameTable(lockState(exampleRef())).columns) || fields[0] != "prod/db" || strings.ContainsAny(line, "…\x1b") {
			t.Errorf("%q", line)
		}
	}
}

func exampleTable() *table {
	t := &table{columns: []string{"NAME", "STATE", "RUN", "MODE", "TOKEN", "FOR", "CLIENT", "REASON"}}
	t.add("prod/db", "holds", "deploy-42", "exclusive/node", 17, "4m12s", "ci@build7 (pid 4242)", "moving the tables of 部署")
	t.add("prod/db", "waits", "b", "shared", "", "3s", "", "behind deploy-42")
	return t
}

func linesOn(t *testing.T, s screen) []string {
	t.Helper()
	var out strings.Builder
	if err := (&app{output: outputTable}).printTable(&out, s, exampleTable()); err != nil {
		t.Fatal(err)
	}
	return strings.Split(strings.TrimSuffix(out.String(), "\n"), "\n")
}

func TestATableIsNeverWiderThanTheTerminal(t *testing.T) {
	for columns := 1; columns < 140; columns++ {
		for _, line := range linesOn(t, screen{width: columns}) {
			if runewidth.StringWidth(line) > columns {
				t.Errorf("%d columns: %q", columns, line)
			}
		}
	}
}

func TestANarrowTerminalLosesTheLeastImportantColumnsFirst(t *testing.T) {
	for columns, want := range map[int]string{
		0:  "prod/db  holds  deploy-42  exclusive/node  17     4m12s  ci@build7 (pid 4242)  moving the tables of 部署",
		90: "prod/db  holds  deploy-42  exclusive/node  17     4m12s  ci@build7 (pid 4242)  moving the…",
		80: "prod/db  holds  deploy-42  exclusive/node  17     4m12s  ci@build7 (pid…  movin…",
		55: "prod/db  holds  deploy-42  exclu…  17     4m12s  ci@bu…",
		45: "prod/db  holds  deploy-42  17     4m12s",
	} {
		if got := linesOn(t, screen{width: columns})[1]; got != want {
			t.Errorf("%d columns: %q, want %q", columns, got, want)
		}
	}
}

func TestOnlyStatesHaveColours(t *testing.T) {
	lines := linesOn(t, screen{colour: true})
	if !strings.HasPrefix(lines[0], bold+"NAME"+reset) || !strings.HasPrefix(lines[2], "prod/db  "+yellow+"waits"+reset+"  b ") {
		t.Errorf("%q", lines)
	}
}

func TestNamesCannotSteerTheTerminal(t *testing.T) {
	for format, want := range map[string]string{outputPlain: "a?[2Jb?c?d\t-\n", outputTable: `"a\x1b[2Jb?c\nd"  -` + "\n"} {
		var out strings.Builder
		tab := table{columns: []string{"NAME", "RUN"}}
		tab.add("a\x1b[2Jb\tc\nd", "")
		a := app{output: format}
		if err := a.printTable(&out, screen{}, &tab); err != nil || !strings.HasSuffix(out.String(), want) {
			t.Errorf("%s: %q, %v", format, out.String(), err)
		}
	}
}
