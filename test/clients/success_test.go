package clients

import (
	"os"
	"time"

	"lockd/api"
)

var untilSuccess = options{"min_hold": 3600, "until_success": true, "wait": 0}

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

func reportsOutcomes(x *trial) {
	x.track()
	d := x.console()
	d.do(step{Do: "lock", Options: options{"until_success": true}}).want("(?i)(refused|invalid) .*min_?hold.*")
	for _, o := range []options{nil, untilSuccess} {
		d.do(step{Do: "work", End: "cancel", Options: o}).want("ended")
		d.do(step{Do: "work", End: "trap", Options: o}).want("ended")
		d.do(step{Do: "lock", Options: o}).want("held .*")
		d.do(step{Do: "abandon"}).want("released")
		x.wantRecord(false, 0)
	}
	d.do(step{Do: "fail", Options: untilSuccess}).want("thrown")
	d.do(step{Do: "work", End: "timeout", Options: untilSuccess}).want("ended")
	x.wantRecord(false, 2)
	if x.language == "TypeScript" || x.language == "Java" { // their blocks cannot see an exception
		d.do(step{Do: "lock", Options: untilSuccess}).want("held .*")
		d.do(step{Do: "enter"}).want("inside")
		d.want("released")
		x.wantRecord(false, 3)
	}
	d.do(step{Do: "work", End: "return", Options: untilSuccess}).want("ended")
	x.wantRecord(true, 0)
	d.do(step{Do: "lock", Options: untilSuccess}).want("refused occupied .*")

	key := step{Do: "lock", Key: true, Options: untilSuccess}
	d.do(key).want("held .*")
	d.do(step{Do: "abandon"}).want("released")
	d.do(key).want("held .*")
	d.do(step{Do: "release"}).want("released")
	d.do(key).want("refused occupied .*")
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

	d.do(step{Do: "lock", Client: "closed", Options: untilSuccess}).want("held .*")
	d.do(step{Do: "close", Client: "closed"}).want("closed")
	x.wantRecord(false, 0)

	d.do(step{Do: "lock", Options: untilSuccess}).want("held .*")
	x.must(d.in.Close())
	d.want("exit")
	x.wantRecord(false, 0)
	x.await(0, 0)
}

// A client can only guess that a block without an error was cancelled.
func liftsFailureAfterRetry(x *trial) {
	d := x.console()
	d.do(step{Do: "work", End: "cancel", Options: options{"run_id": "v42", "keep_on_failure": 600}}).want("ended")
	strict := options{"run_id": "v42", "min_hold": 3600, "until_success": true}
	d.do(step{Do: "work", End: "trap", Options: strict}).want("ended")
	if h := x.await(1, 0).Holders[0]; !h.Kept {
		x.Fatalf("after a cancelled retry, the holder is %+v", h)
	}
	d.do(step{Do: "work", End: "trap", Options: options{"run_id": "v42"}}).want("ended")
	x.await(0, 0)

	crashed := api.LockAcquire{Ref: name, RunID: "v43", TTL: api.Duration(time.Second)}
	crashed.KeepOnFailure = api.Duration(time.Hour)
	_, err := x.admin.LockAcquire(x.Context(), crashed)
	x.must(err)
	x.Await(patience, "the hold is kept", func() bool { return x.await(1, 0).Holders[0].Kept })
	d.do(step{Do: "work", End: "trap", Options: options{"run_id": "v43"}}).want("ended")
	x.await(0, 0)
}
