package clients

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"lockd/api"
	"lockd/client"
)

var untilSuccess = options{"min_hold": 3600, "until_success": true, "wait": 0}

// unclaimed is the failure of a release that claims no success, for a lock that needs an outcome.
const unclaimed = "released without a claim of success"

// track stores name as a resource, so that the cluster records how its jobs end.
func (x *trial) track() {
	_, err := x.admin.ResourceSet(x.Context(), name, nil)
	x.must(err)
}

// wantRecord waits until no run holds name, and checks its record.
func (x *trial) wantRecord(hasSucceeded bool, failures uint32) {
	x.Helper()
	var r api.Resource
	x.Await(patience, "the job has ended", func() bool {
		list, err := x.admin.ResourceList(x.Context(), name, nil)
		x.must(err)
		r = list.Resources[0]
		return len(r.Holders) == 0 || r.Holders[0].RunID == ""
	})
	if r.SucceededAt.IsZero() == hasSucceeded || r.Failures != failures {
		x.Fatalf("the record is %+v, want a success: %t, and %d failures", r.TrackRecord, hasSucceeded, failures)
	}
}

// wantKept waits until ref is kept after a failure whose text contains failure.
func (x *trial) wantKept(ref, failure string) {
	x.Helper()
	var holders []api.Hold
	x.Await(patience, ref+" is kept or free", func() bool {
		state, err := x.admin.LockGet(x.Context(), ref)
		x.must(err)
		holders = state.Holders
		return len(holders) == 0 || holders[0].Kept
	})
	if len(holders) != 1 || !strings.Contains(holders[0].Failure, failure) {
		x.Fatalf("the holders of %s are %+v, want one that is kept after %q", ref, holders, failure)
	}
}

func reportsOutcomes(x *trial) {
	x.track()
	d := x.console()
	d.do(step{Do: "lock", Options: options{"until_success": true}}).want("(?i)(refused|invalid) .*min_?hold.*")
	for _, o := range []options{nil, untilSuccess} {
		d.do(step{Do: "work", End: "cancel", Options: o}).want("ended")
		d.do(step{Do: "lock", Options: o}).want("held .*")
		d.do(step{Do: "abandon"}).want("released")
		x.wantRecord(false, 0)
	}
	d.do(step{Do: "throw", Options: untilSuccess}).want("thrown")
	d.do(step{Do: "work", End: "timeout", Options: untilSuccess}).want("ended")
	x.wantRecord(false, 2)
	d.do(step{Do: "work", End: "return", Options: untilSuccess}).want("ended")
	x.wantRecord(true, 0)
	d.do(step{Do: "lock", Options: untilSuccess}).want("refused occupied .*")

	key := step{Do: "lock", Key: true, Options: untilSuccess}
	for _, ending := range []string{"abandon", "release", "succeed"} {
		d.do(key).want("held .*")
		d.do(step{Do: ending}).want("released")
	}
	d.do(key).want("refused occupied .*")
}

// statesOutcomes reads the releases on the wire, because a node at level 6 takes one without an outcome for a success.
func statesOutcomes(x *trial) {
	take, d := x.recordCommands(), x.console()
	wantSuccess := func(isSuccess bool) {
		x.Helper()
		releases := slices.DeleteFunc(take(), func(c sentCommand) bool { return !strings.HasSuffix(c.path, "/release") })
		if isSuccess && len(releases) == 0 {
			x.Error("the client has sent no release")
		}
		for _, release := range releases {
			var body struct {
				Success, Unfinished, Withdraw bool
				Failure                       string
			}
			x.must(json.Unmarshal(release.body, &body))
			hasOtherOutcome := body.Failure != "" || body.Unfinished || body.Withdraw
			if body.Success != isSuccess || hasOtherOutcome == isSuccess {
				x.Errorf("the client has sent %s, want a success: %t", release.body, isSuccess)
			}
		}
	}
	d.do(step{Do: "lock", Lock: "kept", Names: []any{"kept"}}).want("held .*") // so that a shared session stays
	for _, isKey := range []bool{false, true} {
		for _, ending := range []string{"succeed", "release", "abandon"} {
			d.do(step{Do: "lock", Key: isKey}).want("held .*")
			d.do(step{Do: ending}).want("released")
			wantSuccess(ending == "succeed")
		}
	}
	for _, end := range []string{"return", "cancel", "trap", "timeout"} {
		d.do(step{Do: "work", End: end}).want("ended")
		wantSuccess(end == "return")
	}
	x.occupy(name, client.Shared())
	d.do(readStep).want("held .*")
	for _, waiting := range []step{upgradeStep, {Do: "lock", Options: options{"run_id": "job"}}} {
		d.do(waiting)
		x.await(2, 1)
		d.signal(os.Interrupt)
		d.want("cancelled")
		x.await(2, 0)
	}
	d.do(step{Do: "close"}).want("closed")
	wantSuccess(false)
}

func letsFirstReleaseDecide(x *trial) {
	x.track()
	d := x.console()
	for _, first := range []string{"release", "abandon"} {
		d.do(step{Do: "lock"}).want("held .*")
		d.do(step{Do: first}).want("released")
		d.do(step{Do: "succeed"}).want(anyError + ".*")
		x.wantRecord(false, 0)
	}
	d.do(step{Do: "lock", Options: options{"min_hold": 3600, "until_success": true, "keep_on_failure": 600}})
	d.want("held .*")
	d.do(step{Do: "succeed"}).want("released")
	d.do(step{Do: "release"}).want("released")
	d.do(step{Do: "close"}).want("closed")
	x.wantRecord(true, 0)
}

// unclaimedReleases returns the ways to get a lock and release it without a claim of success.
func (x *trial) unclaimedReleases() map[string]func(ref string, o options) {
	d := x.console()
	lock := func(d *driver, client, ref string, o options) {
		d.do(step{Do: "lock", Client: client, Names: []any{ref}, Options: o}).want("held .*")
	}
	closed := 0
	ways := map[string]func(string, options){
		"release": func(ref string, o options) {
			lock(d, "", ref, o)
			d.do(step{Do: "release"}).want("released")
		},
		"cancelled block": func(ref string, o options) {
			d.do(step{Do: "work", End: "trap", Names: []any{ref}, Options: o}).want("ended")
		},
		"close": func(ref string, o options) {
			closed++
			lock(d, fmt.Sprint(closed), ref, o)
			d.do(step{Do: "close", Client: fmt.Sprint(closed)}).want("closed")
		},
		"exit": func(ref string, o options) {
			exiting := x.console()
			lock(exiting, "", ref, o)
			x.must(exiting.in.Close())
			exiting.want("exit")
		},
	}
	if x.language != "Python" { // its block sees how the work ended
		ways["scope"] = func(ref string, o options) {
			lock(d, "", ref, o)
			d.do(step{Do: "enter"}).want("inside")
			d.want("released")
		}
	}
	return ways
}

func claimsNoSuccess(x *trial) {
	x.track()
	var failures uint32
	for way, release := range x.unclaimedReleases() {
		x.Log(way)
		release(name, nil)
		x.wantRecord(false, failures)

		release(name, untilSuccess)
		failures++
		x.wantRecord(false, failures)

		release("kept/"+way, options{"keep_on_failure": 600})
		x.wantKept("kept/"+way, unclaimed)
	}
}

func reportsNoOutcomeOfItsOwn(x *trial) {
	x.track()
	withholds, granted := x.withholdGrants()
	d := x.console()
	d.do(step{Do: "lock", Lock: "other", Names: []any{"other"}}).want("held .*") // so that a shared session stays

	withholds.Store(true)
	d.do(step{Do: "lock"})
	fromProxy(x, granted)
	d.signal(os.Interrupt)
	d.want("cancelled")
	x.wantRecord(false, 0)

	d.do(step{Do: "lock", Names: []any{name, "broken"}, Options: untilSuccess}).want("held .*")
	state, err := x.admin.LockGet(x.Context(), "broken")
	x.must(err)
	_, err = x.admin.LockBreak(x.Context(), api.LockBreak{Ref: "broken", Token: state.Holders[0].Token, Reason: "test"})
	x.must(err)
	d.do(step{Do: "release"}).want("lost .*")
	x.wantRecord(false, 0)

	d.do(step{Do: "lock", Options: options{"keep_on_failure": 600}}).want("held .*")
	x.breakLock()
	d.do(step{Do: "succeed"}).want("lost .*")
	x.wantKept(name, "it was broken")
	x.breakLock()
	x.wantRecord(false, 0)
	x.await(0, 0)
}

func liftsFailureAfterRetry(x *trial) {
	d := x.console()
	retry := options{"run_id": "v42"}
	d.do(step{Do: "work", End: "cancel", Options: options{"run_id": "v42", "keep_on_failure": 600}}).want("ended")
	for _, o := range []options{retry, {"run_id": "v42", "min_hold": 3600, "until_success": true}} {
		d.do(step{Do: "work", End: "trap", Options: o}).want("ended")
		x.wantKept(name, "")
		d.do(step{Do: "lock", Options: o}).want("held .*")
		d.do(step{Do: "release"}).want("released")
		x.wantKept(name, "")
	}
	d.do(step{Do: "lock", Options: retry}).want("held .*")
	d.do(step{Do: "succeed"}).want("released")
	x.await(0, 0)

	crashed := api.LockAcquire{Ref: name, RunID: "v43", TTL: api.Duration(time.Second)}
	crashed.KeepOnFailure = api.Duration(time.Hour)
	_, err := x.admin.LockAcquire(x.Context(), crashed)
	x.must(err)
	x.wantKept(name, "")
	d.do(step{Do: "work", End: "trap", Options: options{"run_id": "v43"}}).want("ended")
	x.wantKept(name, "")
	d.do(step{Do: "work", End: "return", Options: options{"run_id": "v43"}}).want("ended")
	x.await(0, 0)
}
