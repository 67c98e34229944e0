package clients

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"lockd/gate"
)

// shortenWaits lets each wait from one day up to longest pass within a moment.
func (x *trial) shortenWaits(longest time.Duration) {
	x.useProxy(func(node http.Handler, w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		var ask struct{ Wait string }
		_ = json.Unmarshal(body, &ask) // most requests have no wait
		wait, _ := time.ParseDuration(ask.Wait)
		if wait >= 24*time.Hour && wait <= longest {
			body = bytes.Replace(body, []byte(`"`+ask.Wait+`"`), []byte(`"100ms"`), 1)
		}
		r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
		withoutStream(node, w, r)
	})
}

func outwaitsFreezes(x *trial) {
	x.shortenWaits(gate.MaxHoldFor)
	holder := x.occupy(name)
	waiter := x.start(job{Latest: true})
	x.Await(patience, "the request has waited for more than a year", func() bool {
		return x.await(1, 1).Waiters[0].WaitedMS > 500
	})
	x.must(holder.Release(x.Context()))
	waiter.want("held .*")
	waiter.tell("release").want("released")
}

func TestLockctlAppliesItsExitCodeOnlyToTheUsersWait(t *testing.T) {
	needDrivers(t)
	t.Parallel()
	x := newTrial(t, nil, false)
	x.shortenWaits(gate.MaxLongWait)
	x.occupy(name)
	for flags, want := range map[string]int{"-E 3": 75, "-E 3 -w 3d": 3, "-E 3 -w 2s": 3} {
		cmd := exec.Command(binaries.Lockctl(), strings.Fields("run --latest "+flags+" "+name+" -- true")...)
		cmd.Env = append(os.Environ(), x.env...)
		out, _ := cmd.CombinedOutput()
		if code := cmd.ProcessState.ExitCode(); code != want {
			t.Errorf("%s: exit code %d, want %d\n%s", flags, code, want, out)
		}
	}
}
