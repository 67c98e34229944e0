package cluster

import "testing"

func TestManyWaitersOfOneClientLeaveWorkersToOthers(t *testing.T) {
	const waiters = 10 * MaxResumes
	var r resumeQueues
	workers := 0
	for range waiters {
		if r.push(&waiter{client: "busy"}) {
			workers++
		}
	}
	if workers == 0 || workers >= MaxResumes {
		t.Fatalf("one client has %d of %d workers", workers, MaxResumes)
	}
	if other := (&waiter{client: "other"}); !r.push(other) || r.pop("other") != other || r.pop("other") != nil {
		t.Error("the waiter of another client is not resumed at once")
	}
	resumed := 0
	for range workers {
		for r.pop("busy") != nil {
			resumed++
		}
	}
	if resumed != waiters || len(r.clients) != 0 {
		t.Errorf("%d of %d were resumed, and %d queues are left", resumed, waiters, len(r.clients))
	}
}
