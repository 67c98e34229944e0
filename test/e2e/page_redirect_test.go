package e2e

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"lockd/api"
	"lockd/test/badnode"
	"lockd/test/real"
)

func TestThePagesProgramsDoNotWorkBehindARedirect(t *testing.T) {
	t.Parallel()
	c := real.Start(t, binaries, 1)
	newCaller(t, c).post(http.StatusOK, "/v1/locks/acquire", api.LockAcquire{Ref: "busy", Persistent: true, RunID: "other"})
	for _, front := range []struct{ url, words string }{
		{badnode.Redirects(t, c.URLs()), "redirected"}, {badnode.FollowsRedirect(t, c.URLs()), "takes POST"},
	} {
		for _, p := range pagePrograms(t) {
			p.wait = "5" // a program that takes the redirect for an outage would retry for an hour
			h := p.start(t, "busy", front.url)
			if line, err := h.lines.ReadString('\n'); err == nil {
				t.Errorf("%s works without the lock: %s", p.name, line)
			}
			h.awaitLoss(t, maxGap)
			if !regexp.MustCompile(front.words).MatchString(h.err.String()) {
				t.Errorf("%s does not say %q: %s", p.name, front.words, h.err)
			}
		}
		ctl := newTool(t, c)
		for _, command := range []string{"run -n busy -- echo working", "lock acquire busy --run-id=r --ttl=1m"} {
			args := append([]string{"--addr", front.url, "--timeout", "1s"}, strings.Fields(command)...)
			if out, err := ctl.command(args...).Output(); err == nil || len(out) > 0 {
				t.Errorf("lockctl %s: %v: %s", strings.Join(args, " "), err, out)
			}
		}
	}
}
