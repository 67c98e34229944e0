package clients

import "testing"

// test/interop reads these lines, also in the harness of the last release, to check which node the scenarios use.
func TestANodeReportsItsVersionAndLevel(t *testing.T) {
	needDrivers(t)
	t.Parallel()
	x := newTrial(t, nil, false)
	status, err := x.Leader().Status()
	x.must(err)
	if status.Version == "" || status.Level == 0 {
		t.Errorf("the status is %+v", status)
	}
	t.Logf("the leader reports:\nnode version %s\nnode level %d", status.Version, status.Level)
}
