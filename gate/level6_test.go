package gate_test

import "testing"

// These are the results of 0.10.0 in the cases that level 7 decides differently. Each begins with the open sessions s
// and t.
var level6Scenarios = map[string]string{
	"a break keeps nothing": `
		acquire m db keep_on_failure=4h session=s -> acquired db@1
		break db@1 -> broken m db@1
		close s -> closed 0
		acquire next db -> acquired db@2 (previous m broken)`,
	"the break of a retry lifts the failure": `
		acquire m db keep_on_failure=4h session=s -> acquired db@1
		release m db failure=exit-1 session=s -> released db@1 kept
		acquire m db -> acquired db@3 (previous m failed: exit-1) reentrant; moved db to s0
		break db@3 -> broken m db@3
		acquire next db -> acquired db@4 (previous m broken)`,
}

func TestLevel6KeepsWhatLevel7Changes(t *testing.T) { runAtLevel(t, 6, level6Scenarios) }
