package clients

import (
	"os"
	"time"

	"lockd/api"
	"lockd/client"
)

func (x *trial) freeze(r api.FreezeSet) {
	x.Helper()
	_, err := x.admin.Freeze(x.Context(), r)
	x.must(err)
}

func passesFreezes(x *trial) {
	d := x.console()
	try := func(ref string, with options) *driver {
		with["wait"], with["reason"] = 0, "INC-7"
		return d.do(step{Do: "lock", Lock: ref, Names: []any{ref}, Options: with})
	}
	deploy := x.occupy("prod/web", client.WithRun("deploy"))
	x.freeze(api.FreezeSet{Ref: "prod", ID: "weekend", Reason: "no deploys", For: api.Duration(time.Hour)})
	x.freeze(api.FreezeSet{Ref: name, ID: "disks", Reason: "moving disks"})

	const both = "prod,weekend,no deploys,true;prod/db,disks,moving disks,false"
	d.do(step{Do: "stops"}).want("stops " + both)
	d.do(step{Do: "freezes", Names: []any{name, name + "/x"}, Options: options{"wait": 0}}).want("freezes " + both)
	try(name, options{}).
		want(`refused occupied .*prod is frozen: no deploys \(since 2.*, until 2.*; prod/db is frozen: moving.*`)
	try(name, options{"through": "prod"}).want("refused occupied .*prod/db is frozen: moving disks .since 2.*")
	try("prod", options{"through": "prod", "tree": true}).want("refused occupied .*prod/db is frozen.*")
	try(name, options{"through": []string{"prod", name}}).want("held .*")
	try("prod/cache", options{"outer_run_id": "another"}).want("refused occupied .*frozen.*")
	try("prod/cache", options{"outer_run_id": "deploy"}).want("held .*")
	x.must(deploy.Release(x.Context()))
}

// leavesFailureKept gives up a retry behind a repair, behind a freeze, and while its grant is on the way.
func leavesFailureKept(x *trial) {
	withholds, granted := x.withholdGrants()
	d := x.console()
	d.do(step{Do: "lock", Lock: "other", Names: []any{"other"}}).want("held .*") // so that a shared session stays
	d.do(step{Do: "fail", Options: options{"run_id": "v42", "keep_on_failure": 600, "reason": "build 7"}}).want("thrown")
	d.do(step{Do: "lock", Options: options{"wait": 0}}).
		want(`refused occupied .*: build 7 \(kept after a failure: .*no space left é+\).*`)

	retry := step{Do: "lock", Options: options{"run_id": "v42"}}
	giveUp := func(holders int) {
		d.do(retry)
		x.await(holders, 1)
		d.signal(os.Interrupt)
		d.want("cancelled")
		x.await(holders, 0)
		d.do(step{Do: "lock", Options: options{"run_id": "v42", "wait": 0.1}}).want("refused occupied .*")
		x.await(holders, 0)
	}
	repair := x.occupy(name, client.Through(name), client.Reason("repair"))
	giveUp(2)
	x.must(repair.Release(x.Context()))
	x.freeze(api.FreezeSet{Ref: "prod", Reason: "no deploys"})
	giveUp(1)
	_, err := x.admin.Unfreeze(x.Context(), api.FreezeRemove{Ref: "prod"})
	x.must(err)
	d.do(step{Do: "stops"}).want("stops build 7,.*no space left é+")

	withholds.Store(true)
	d.do(retry)
	fromProxy(x, granted)
	d.signal(os.Interrupt)
	d.want("cancelled")
	x.Await(patience, "the retry has given the lock back", func() bool {
		state, err := x.admin.LockGet(x.Context(), name)
		return err == nil && (len(state.Holders) == 0 || state.Holders[0].Kept)
	})
	d.do(step{Do: "stops"}).want("stops .*,.*no space left é+")
}
