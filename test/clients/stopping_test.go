package clients

import (
	"strings"

	"lockd/api"
)

func goesFirstAndThrough(x *trial) {
	other, d := x.occupy(name), x.console()
	ordinary := x.start(job{})
	x.await(1, 1)
	d.do(step{Do: "lock", Options: options{"first": true}}).want("refused invalid_request .*reason.*")
	d.do(step{Do: "lock", Lock: "urgent", Options: options{"first": true, "reason": "outage"}})
	x.await(1, 2)
	x.must(other.Release(x.Context()))
	d.want("held .*")

	tree := api.LockAcquire{Ref: "web", Scope: api.Tree, Persistent: true, RunID: "tree"}
	_, err := x.admin.LockAcquire(x.Context(), tree)
	x.must(err)
	d.do(step{Do: "lock", Names: []any{"web/shop"}, Options: options{"wait": 0}}).want("refused occupied .*")
	d.do(step{Do: "lock", Names: []any{"web/shop"}, Options: options{"through": "web", "reason": "INC-7"}}).want("held .*")
	d.do(step{Do: "release", Lock: "urgent"}).want("released")
	ordinary.want("held .*")
}

func tellsAndKeepsFailures(x *trial) {
	d := x.console()
	d.do(step{Do: "fail", Options: options{"run_id": "one"}}).want("thrown")
	d.do(step{Do: "lock", Lock: "next"}).want("held .*")
	d.do(step{Do: "previous", Lock: "next"}).want("previous one .*no space left é+")
	d.do(step{Do: "release", Lock: "next"}).want("released")

	d.do(step{Do: "fail", Options: options{"run_id": "two", "keep_on_failure": 600}}).want("thrown")
	if h := x.await(1, 0).Holders[0]; !h.Kept || h.RunID != "two" || !strings.Contains(h.Failure, "no space") {
		x.Errorf("after the failure, the holder is %+v", h)
	}
	d.do(step{Do: "lock", Lock: "retry", Options: options{"run_id": "two", "keep_on_failure": 600}}).want("held .*")
	d.do(step{Do: "succeed", Lock: "retry"}).want("released")
	x.await(0, 0)
}
