package e2e

import (
	"net/http"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"lockd/api"
	"lockd/test/real"
)

func TestAWaitWithoutARunIDEndsWithItsNode(t *testing.T) {
	t.Parallel()
	real.NeedTools(t, "e2e", "curl")
	for name, signal := range map[string]syscall.Signal{"killed": syscall.SIGKILL, "hung": syscall.SIGSTOP} {
		for _, role := range []string{"leader", "follower"} {
			t.Run(name+" "+role, func(t *testing.T) {
				t.Parallel()
				c := real.Start(t, binaries, 3)
				victim := map[string]*real.Node{"leader": c.Leader(), "follower": c.Followers()[0]}[role]
				k := newCaller(t, c)
				k.nodes = others(c, victim)
				k.acquireLock(api.LockAcquire{Ref: "db", RunID: "holder", Persistent: true})
				body := `{"ref":"db","ttl":"1h","wait":"1h"}`
				start(t, exec.Command("curl", "--json", body, victim.URL+"/v1/locks/acquire"))
				c.Await(maxGap, "the call waits", func() bool { return k.lock("db").WaiterCount == 1 })
				victim.Signal(signal)
				c.Await(maxGap, "the request ends", func() bool {
					r, err := k.attempt(http.MethodGet, "/v1/locks?ref=db", nil)
					return err == nil && r.Status == http.StatusOK && read[api.LockState](r).WaiterCount == 0
				})
			})
		}
	}
}

func TestAWaitWithoutARunIDLastsAndGetsItsWholeTTL(t *testing.T) {
	t.Parallel()
	c := real.Start(t, binaries, 3)
	k := newCaller(t, c)
	k.acquireLock(api.LockAcquire{Ref: "db", RunID: "holder", HoldFor: api.Duration(5 * time.Second)})
	k.only(c.Followers()[0]).post(http.StatusOK, "/v1/locks/acquire", map[string]any{"ref": "db", "ttl": "1h", "wait": "1h"})
	k.refused(api.CodeOccupied, "/v1/locks/acquire", map[string]any{"ref": "db", "ttl": "1h", "wait": "4s"})
}

func TestAGuessedFieldIsToldTheRightOne(t *testing.T) {
	t.Parallel()
	k := newCaller(t, real.Start(t, binaries, 1))
	for guess, right := range map[string]string{"shared": `"mode": "shared"`, "tree": `"scope": "tree"`} {
		body := map[string]any{"ref": "db", "ttl": "1m", guess: true}
		if p := k.refused(api.CodeInvalidRequest, "/v1/locks/acquire", body); !strings.Contains(p.Detail, right) {
			t.Errorf("%s: %s", guess, p.Detail)
		}
	}
}
