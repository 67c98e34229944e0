package e2e

import (
	"archive/zip"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"lockd/api"
	"lockd/gate"
	"lockd/test/real"
)

// A sample is an archive in testdata with files that a release wrote: "data", the directory of a stopped
// cluster with one voter, and "backup". From level 2 on, it also has "lockd.yaml", "ci.lockd" and
// "audit.jsonl". Its secrets protect nothing else. testdata/make-sample.sh writes the next sample. Never
// renew one.
type sample struct {
	version string
	level   uint32
	// nextToken is the token of the next grant.
	nextToken uint64
}

var samples = []sample{
	{"0.1.0", 1, 4},
	{"0.2.0", 2, 18},
	{"0.3.0", 3, 36},
	{"0.4.0", 4, 52},
	{"0.5.0", 5, 58},
	{"0.6.0", 5, 58},
	{"0.6.1", 5, 58},
	{"0.7.0", 5, 58},
	{"0.8.0", 5, 58},
	{"0.9.0", 5, 58},
	{"0.10.0", 6, 70},
}

// forEachSample runs test with a cluster of one that is not started, and the folder of an unpacked sample.
func forEachSample(t *testing.T, test func(t *testing.T, s sample, c *real.Cluster, dir string)) {
	for _, s := range samples {
		t.Run(s.version, func(t *testing.T) {
			t.Parallel()
			dir := s.unpack(t)
			test(t, s, real.New(t, binaries, 1), dir)
		})
	}
}

func (s sample) unpack(t *testing.T) string {
	t.Helper()
	archive, err := zip.OpenReader("testdata/" + s.version + ".zip")
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	dir := t.TempDir()
	if err := os.CopyFS(dir, archive); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(filepath.Join(dir, "data", "cluster.key"), 0o600); err != nil {
		t.Fatal(err)
	}
	return dir
}

// checkState checks what the directory and the backup both have. "late" and the references below "log"
// are in the log, the rest in a snapshot.
func (s sample) checkState(t *testing.T, k *caller) {
	t.Helper()
	for run, holders := range map[string][]api.Hold{"first": k.key("slots").Holders, "second": k.lock("prod").Holders, "fourth": k.lock("late").Holders} {
		if len(holders) != 1 || holders[0].RunID != run {
			t.Errorf("the hold of run %s is now %+v", run, holders)
		}
	}
	k.get("/v1/users/ci")
	if got := read[api.Status](k.get("/v1/status")).Level; got != max(s.level, gate.MinLevel) {
		t.Errorf("the level has gone from %d to %d", s.level, got)
	}
	if s.level >= 2 {
		checkLevel2(t, k, "snapshot")
		checkLevel2(t, k, "log")
	}
	if s.level >= 3 {
		checkLevel3(t, k, "snapshot")
		checkLevel3(t, k, "log")
	}
	if s.level >= 4 {
		checkLevel4(t, k, "snapshot4")
		checkLevel4(t, k, "log4")
	}
	if s.level >= 5 {
		checkLevel5(t, k, "snapshot5")
		checkLevel5(t, k, "log5")
	}
	if s.level >= 6 {
		checkLevel6(t, k, "snapshot6")
		checkLevel6(t, k, "log6")
	}
	if s.level >= 7 {
		checkLevel7(t, k, "snapshot7")
		checkLevel7(t, k, "log7")
	}
}

// checkLevel7 checks what the function fill7 of make-sample.sh has stored below base.
func checkLevel7(t *testing.T, k *caller, base string) {
	t.Helper()
	// The broken job's lock is kept for a year after the sample was made.
	if held := k.lock(base + "/schema").Holders; len(held) > 0 {
		if !held[0].Kept || held[0].Failure != "it was broken" {
			t.Errorf("%s/schema is now held as %+v", base, held)
		}
	} else if got := read[api.History](k.get("/v1/history?ref=" + base + "/schema")).Endings; len(got) == 0 ||
		time.Since(got[0].AcquiredAt) < 365*24*time.Hour {
		t.Errorf("%s/schema has ended early: %+v", base, got)
	}
	if got := k.lock(base + "/unnamed").Holders; len(got) != 1 || !strings.HasPrefix(got[0].RunID, "run-") {
		t.Errorf("the wait without a run id has left %+v", got)
	}
}

// checkLevel7Response is for the directory only, because a restore drops the stored responses.
func checkLevel7Response(t *testing.T, k *caller, base string) {
	t.Helper()
	ref := base + "/judged"
	held := k.lock(base + "/same-session").Holders
	if len(held) != 1 {
		t.Fatalf("%s/same-session is now held as %+v", base, held)
	}
	repeat := map[string]any{"ref": ref, "run_id": "judged", "session": held[0].Session, "seq": 2, "success": true}
	if got := read[api.LockReleased](k.post(http.StatusOK, "/v1/locks/release", repeat)); got.Verdict != "success" {
		t.Errorf("a repeat of the release of %s now gets %+v", ref, got)
	}
}

// checkLevel6 checks what the function fill6 of make-sample.sh has stored below base.
func checkLevel6(t *testing.T, k *caller, base string) {
	t.Helper()
	const day = 24 * time.Hour
	user := read[api.User](k.get("/v1/users/" + base))
	now, former := user.Token, user.Former
	if now.ExpiresAt.Sub(now.CreatedAt).Round(day) != 365*day || now.LastUsedOn == "" ||
		former.ExpiresAt.Sub(now.CreatedAt) != 7*day {
		t.Errorf("the dates of the API tokens are now %+v", user)
	}
	resources := read[api.ResourceList](k.get("/v1/resources?ref=" + base)).Resources
	if len(resources) != 1 || resources[0].CancelledAt.IsZero() || !resources[0].SucceededAt.IsZero() {
		t.Errorf("the resources below %s are now %+v", base, resources)
	}
	endings := func(ref string) []api.Ending {
		return read[api.History](k.get("/v1/history?ref=" + base + ref)).Endings
	}
	if got := endings("/cancelled"); len(got) != 1 || !got[0].Unfinished {
		t.Errorf("the history of %s/cancelled is now %+v", base, got)
	}
	// The min-hold of the broken job lasts for a day after the sample was made.
	broken, blocked := endings("/stopping"), k.lock(base+"/stopping").Holders
	if len(broken) == 0 || len(blocked) == 0 && time.Since(broken[0].AcquiredAt) < day {
		t.Errorf("%s/stopping is free too early: %+v", base, broken)
	}
}

// checkLevel6Requests is for the directory only, like checkPoolRequests.
func checkLevel6Requests(t *testing.T, k *caller, base string) {
	t.Helper()
	next := k.acquireLock(api.LockAcquire{Ref: base + "/damaged", Persistent: true, RunID: "next"})
	if got := next.Locks[0].PreviousFailure; got == nil || got.RunID != "writer" {
		t.Errorf("after a reader, the next holder is told of %+v", got)
	}
	task := api.LockAcquire{Ref: base + "/task", RunID: base + "-task"}
	if got := read[api.RunState](k.get("/v1/runs/" + task.RunID)).Duplicates; len(got) != 1 {
		t.Errorf("the duplicates of %s are now %+v", task.RunID, got)
	}
	owner := *k
	owner.clientID = "00000000000000a1"
	task.Session = owner.openSession(time.Minute)
	owner.acquireLock(task) // any other client would be refused
}

// checkLevel5 checks what the function fill5 of make-sample.sh has stored below base.
func checkLevel5(t *testing.T, k *caller, base string) {
	t.Helper()
	if got := k.lock(base + "/done").BuildNumber; got != 41 {
		t.Errorf("the build number of a free name is now %d, want 41", got)
	}
	if got := k.lock(base + "/reset").BuildNumber; got != 0 {
		t.Errorf("the build number that was reset is now %d", got)
	}
	if got := k.lock(base + "/busy").Holders; len(got) != 1 || got[0].BuildNumber != 41 {
		t.Errorf("the running deploy is now %+v", got)
	}
}

// checkLevel4 checks what the function fill4 of make-sample.sh has stored below base.
func checkLevel4(t *testing.T, k *caller, base string) {
	t.Helper()
	resources := read[api.ResourceList](k.get("/v1/resources?ref=" + base)).Resources
	if len(resources) != 1 || !resources[0].Overdue || resources[0].SucceededAt.IsZero() || resources[0].Failures != 1 {
		t.Errorf("the resources below %s are now %+v", base, resources)
	}
	var spans []string
	timeline := read[api.Timeline](k.get("/v1/timeline?scope=tree&ref=" + base))
	for _, x := range append(timeline.Ongoing, timeline.Spans...) {
		spans = append(spans, fmt.Sprint(x.Kind, strings.TrimPrefix(x.Ref, base), ":", x.FreezeID, x.Verdict))
	}
	const want = "freeze:a freeze/shop:b job/db: job/shop: " +
		"freeze:over job/backup: job/backup:failure job/backup:success"
	if got := strings.Join(spans, " "); got != want {
		t.Errorf("the history of %s is now %q, want %q", base, got, want)
	}
	if got := k.lock(base + "/shop").Holders; len(got) != 1 || len(got[0].AllThrough()) != 2 {
		t.Errorf("the hotfix is now %+v", got)
	}
	if got := k.lock(base + "/db").Holders; len(got) != 1 || got[0].OuterRunID != base+"-fix" {
		t.Errorf("the nested run is now %+v", got)
	}
}

// checkLevel3 checks what the function fill3 of make-sample.sh has stored below base.
func checkLevel3(t *testing.T, k *caller, base string) {
	t.Helper()
	if got := read[api.ResourceList](k.get("/v1/resources?ref=" + base)).Resources; len(got) != 1 ||
		got[0].Ref != base+"/lab/pixel" || got[0].Labels["os"] != "android" {
		t.Errorf("the resources below %s are now %+v", base, got)
	}
	for ref, run := range map[string]string{
		"/lab/pixel": "selected", "/frozen": "freeze", "/frozen/shop": "hotfix",
		"/extended": "extended", "/reserved": "job",
	} {
		got := k.lock(base + ref).Holders
		if len(got) != 1 || got[0].RunID != run || !got[0].EndsAt.IsZero() ||
			(got[0].Through != "") != (run == "hotfix") {
			t.Errorf("%s is now held as %+v", base+ref, got)
		}
	}
	history := func(ref string) api.History { return read[api.History](k.get("/v1/history?ref=" + base + ref)) }
	if got := history("/failed").Endings; len(got) != 1 || got[0].Failure != "exited with 3" {
		t.Errorf("the history of %s/failed is now %+v", base, got)
	}
	// The failed job's lock is kept for a year after the sample was made. From then on, it is in the history.
	if held := k.lock(base + "/kept").Holders; len(held) > 0 {
		if !held[0].Kept || held[0].Failure != "exited with 4" {
			t.Errorf("%s/kept is now held as %+v", base, held)
		}
	} else if got := history("/kept").Endings; len(got) == 0 || time.Since(got[0].AcquiredAt) < 365*24*time.Hour {
		t.Errorf("%s/kept has ended early: %+v", base, got)
	}
}

// checkLevel3Requests is for the directory only, like checkPoolRequests.
func checkLevel3Requests(t *testing.T, k *caller) {
	t.Helper()
	for _, base := range []string{"snapshot", "log"} {
		next := k.acquireLock(api.LockAcquire{Ref: base + "/failed", Persistent: true, RunID: "next"})
		if next.Locks[0].PreviousFailure == nil {
			t.Errorf("the next holder is not told of the failure: %+v", next)
		}
		ref := base + "/lab/pixel"
		for _, turn := range [][2]string{{"selected", base + "-first"}, {base + "-first", base + "-selector"}} {
			k.releaseLock(ref, turn[0])
			if got := runs(k.lock(ref).Holders); !slices.Equal(got, turn[1:]) {
				t.Fatalf("after %s, %s is held by %q, want %s", turn[0], ref, got, turn[1])
			}
		}
	}
}

// checkLevel2 checks what the function fill of make-sample.sh has stored below base.
func checkLevel2(t *testing.T, k *caller, base string) {
	t.Helper()
	if got := k.lock(base + "/limited"); got.Limit != 2 || !slices.Equal(runs(got.Holders), []string{"one", "two"}) {
		t.Errorf("%s/limited is now %+v", base, got)
	}
	checkTimedHold(t, k, base+"/timed")
	var losses []string
	for _, l := range read[api.LossList](k.get("/v1/losses?prefix=" + base + "/")).Losses {
		if l.RunID != "timed" {
			losses = append(losses, fmt.Sprint(l.Ref, " ", l.RunID, " ", l.End))
		}
	}
	if want := []string{base + "/expired silent expired", base + "/broken stuck broken"}; !slices.Equal(losses, want) {
		t.Errorf("the losses are %q, want %q", losses, want)
	}
}

// checkTimedHold checks a hold that ends by the clock, a year after the sample was made.
func checkTimedHold(t *testing.T, k *caller, ref string) {
	t.Helper()
	const year = 365 * 24 * time.Hour
	if held := k.lock(ref).Holders; len(held) > 0 {
		if h := held[0]; h.HoldFor != api.Duration(year) || h.EndsAt.Sub(h.AcquiredAt) != year {
			t.Errorf("%s is now held as %+v", ref, h)
		}
		return
	}
	ended := read[api.History](k.get("/v1/history?ref=" + ref)).Endings
	if len(ended) != 1 || time.Since(ended[0].AcquiredAt) < year {
		t.Errorf("%s has ended early: %+v", ref, ended)
	}
}

// checkPoolRequests is for the directory only, because a restore drops all waiting requests.
func checkPoolRequests(t *testing.T, k *caller) {
	t.Helper()
	for _, ref := range []string{"snapshot/b", "log/b"} {
		if got := k.lock(ref).Waiters; len(got) != 1 || got[0].Any != 1 || got[0].PoolSize != 2 {
			t.Errorf("the request for the pool with %s is now %+v", ref, got)
		}
	}
}

// checkOtherFiles checks the members, and uses the credentials and the audit log in dir.
func (s sample) checkOtherFiles(t *testing.T, c *real.Cluster, dir string) {
	t.Helper()
	lockctl, audit := newTool(t, c), filepath.Join(dir, "audit.jsonl")
	out, _ := lockctl.run(0, "member", "list", "-o", "json", "--socket", c.Nodes[0].Socket())
	if got := parsed[api.MemberList](t, out).Members; len(got) != 2 || got[1].Name != "n2" {
		t.Errorf("the members are now %+v", got)
	}
	credentials, err := os.ReadFile(filepath.Join(dir, "ci.lockd"))
	if err != nil {
		t.Fatal(err)
	}
	out, _ = lockctl.run(0, "access", "show", "-o", "json", "--credentials", string(credentials), "--addr", c.URLs())
	if got := parsed[api.Access](t, out); got.User != "ci" || !slices.Equal(got.Allow, []string{"lock prod"}) {
		t.Errorf("the credentials give %+v", got)
	}
	// Only the configuration file names the audit log.
	var text []byte
	c.Await(callTimeout, "the audit log goes on", func() bool {
		text, err = os.ReadFile(audit)
		return err == nil && strings.Contains(string(text), `"kind":"released"`)
	})
	breaks := 2
	switch {
	case s.level >= 7:
		breaks = 6
	case s.level >= 6:
		breaks = 4
	}
	if got := strings.Count(string(text), `"kind":"broken"`); got != breaks {
		t.Errorf("the audit log has %d breaks, want %d:\n%s", got, breaks, text)
	}
	c.Nodes[0].Stop()
	lockctl.run(0, "audit", "verify", audit)
}

func TestANodeStartsWithTheFilesOfEachRelease(t *testing.T) {
	t.Parallel()
	forEachSample(t, func(t *testing.T, s sample, c *real.Cluster, dir string) {
		n := c.Nodes[0]
		n.Dir = filepath.Join(dir, "data")
		n.Args = []string{"--cluster-key=" + filepath.Join(n.Dir, "cluster.key")}
		if s.level >= 2 {
			// The paths in the file are relative. The stored port of n2 may belong to another program.
			n.Prefix = []string{"sh", "-c", `cd "$0" && exec "$@"`, dir}
			n.Args = append(n.Args, "--config=lockd.yaml", fmt.Sprint("--peer=n2=127.0.0.1:", real.Ports(t, 1)))
		}
		c.StartAll()
		k := newCaller(t, c)
		s.checkState(t, k)
		k.post(http.StatusOK, "/v1/locks/release", api.LockRelease{Ref: "prod", RunID: "second"})
		if got := k.lock("prod/db").Holders; len(got) != 1 || got[0].RunID != "third" || got[0].Token != s.nextToken {
			t.Errorf("the waiter did not get the lock with the next token: %+v", got)
		}
		if s.level >= 2 {
			checkPoolRequests(t, k)
			if s.level >= 3 {
				checkLevel3Requests(t, k)
			}
			if s.level >= 6 {
				checkLevel6Requests(t, k, "snapshot6")
				checkLevel6Requests(t, k, "log6")
			}
			if s.level >= 7 {
				checkLevel7Response(t, k, "snapshot7")
				checkLevel7Response(t, k, "log7")
			}
			s.checkOtherFiles(t, c, dir)
		}
	})
}

func TestABackupOfEachReleaseIsRestored(t *testing.T) {
	t.Parallel()
	forEachSample(t, func(t *testing.T, s sample, c *real.Cluster, dir string) {
		// The backup grows older, and so does a commit that is tested later.
		c.Nodes[0].Command = "init"
		c.Nodes[0].Args = []string{"--from", filepath.Join(dir, "backup"), "--trust-clock"}
		c.StartAll()
		s.checkState(t, newCaller(t, c))
	})
}
