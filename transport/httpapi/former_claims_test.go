package httpapi_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"lockd/api"
	"lockd/cluster"
	"lockd/gate"
	"lockd/transport/httpapi"
)

func TestAtLevel6AReleaseWithSeqOrFromLockctlIsASuccess(t *testing.T) {
	atLevel6 := func(n *cluster.Node) httpapi.Node { return levelled{n, new(uint32(6))} }
	withWrappedNode(t, atLevel6, func(t *testing.T, h *harness) {
		for i, c := range []struct {
			fields, agent string
			want          api.Verdict
		}{
			{`,"seq":1`, "python", api.VerdictSuccess},
			{"", "lockctl", api.VerdictSuccess},
			{"", "lockd-release", api.VerdictNeither},
		} {
			fields := fmt.Sprintf(`"ref":"job%d","run_id":"r","session":%q`, i, h.open("1m"))
			h.acquire(fields).is(200)
			var got api.LockReleased
			h.call(t.Context(), http.MethodPost, "/v1/locks/release", "{"+fields+c.fields+"}", "User-Agent", c.agent).
				is(200).read(&got)
			if got.Verdict != c.want {
				t.Errorf("%+v: verdict %q", c, got.Verdict)
			}
		}
	})
}

func TestTheLogNamesAClientThatStatesNoOutcome(t *testing.T) {
	for fields, isLogged := range map[string]bool{
		`,"seq":1`: true, `,"seq":1,"success":true`: false, `,"seq":1,"unfinished":true`: false, "": false,
	} {
		log := logOf(t, func(_, ci *harness) {
			named := `"ref":"prod","run_id":"r","session":"` + ci.open("1m") + `"`
			ci.acquire(named).is(200)
			ci.post("/v1/locks/release", "{"+named+fields+"}").is(200)
		})
		if strings.Contains(log, `a release states no outcome: "prod" by ci at `) != isLogged {
			t.Errorf("%q: %s", fields, log)
		}
	}
}

// replaying is a node that has not caught up since it started.
type replaying struct{ levelled }

func (n replaying) Stale() (*gate.View, uint64, time.Duration, bool) {
	view, index, _, _ := n.Node.Stale()
	return view, index, 0, false
}

func TestANodeThatIsCatchingUpTakesNoReleaseForASuccess(t *testing.T) {
	behind := func(n *cluster.Node) httpapi.Node { return replaying{levelled{n, new(uint32(6))}} }
	withWrappedNode(t, behind, func(t *testing.T, h *harness) {
		fields := `"ref":"job","run_id":"r","session":"` + h.open("1m") + `"`
		h.acquire(fields).is(200)
		h.post("/v1/locks/release", "{"+fields+`,"seq":1}`).problem(api.CodeNoLeader)
		h.post("/v1/locks/release", "{"+fields+`,"seq":1,"success":true}`).is(200)
	})
}
