package clients

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"lockd/api"
	"lockd/gate"
)

// oldWaitRefusals are those of a released node, and of this one below level 5.
func oldWaitRefusals() []*api.Problem {
	belowLevel := api.NewProblem(api.CodeInvalidRequest, "finish the upgrade")
	belowLevel.Level, belowLevel.Field = 5, "wait"
	released := api.NewProblem(api.CodeInvalidRequest, `field "wait" is 8784h0m0s; send a value from 0s to 24h0m0s`)
	return []*api.Problem{released, belowLevel}
}

// shortenDays lets each wait of up to 365 days pass within a moment. While refusal is set, it refuses waits of more
// than one day.
func (x *trial) shortenDays(refusal *atomic.Pointer[api.Problem]) {
	x.useProxy(func(node http.Handler, w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		var ask struct{ Wait string }
		_ = json.Unmarshal(body, &ask) // most requests have no wait
		wait, _ := time.ParseDuration(ask.Wait)
		if problem := refusal.Load(); problem != nil && wait > gate.MaxWait {
			text, _ := api.Marshal(problem)
			w.Header().Set(api.HeaderNode, "old")
			w.WriteHeader(http.StatusBadRequest)
			_, _ = w.Write(text)
			return
		}
		if wait >= gate.MaxWait && wait <= gate.MaxHoldFor {
			body = bytes.Replace(body, []byte(`"`+ask.Wait+`"`), []byte(`"100ms"`), 1)
		}
		r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
		withoutStream(node, w, r)
	})
}

func outwaitsFreezes(x *trial) {
	var refusal atomic.Pointer[api.Problem]
	x.shortenDays(&refusal)
	holder := x.occupy(name)
	waiter := x.start(job{Latest: true})
	x.Await(patience, "the request has waited for more than a year", func() bool {
		return x.await(1, 1).Waiters[0].WaitedMS > 500
	})
	x.must(holder.Release(x.Context()))
	waiter.want("held .*")
	waiter.tell("release").want("released")
	for _, problem := range oldWaitRefusals() {
		refusal.Store(problem)
		x.hold(job{Latest: true}).tell("release").want("released")
	}
}

func TestLockctlAppliesItsExitCodeOnlyToTheUsersWait(t *testing.T) {
	needDrivers(t)
	t.Parallel()
	x := newTrial(t, nil, false)
	var refusal atomic.Pointer[api.Problem]
	refusal.Store(oldWaitRefusals()[0])
	x.shortenDays(&refusal)
	x.occupy(name)
	for flags, want := range map[string]int{"-E 0": 75, "-E 3 -w 3d": 75, "-E 3 -w 2s": 3} {
		cmd := exec.Command(binaries.Lockctl(), strings.Fields("run --latest "+flags+" "+name+" -- true")...)
		cmd.Env = append(os.Environ(), x.env...)
		out, _ := cmd.CombinedOutput()
		if code := cmd.ProcessState.ExitCode(); code != want {
			t.Errorf("%s: exit code %d, want %d\n%s", flags, code, want, out)
		}
	}
}
