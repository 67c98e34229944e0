package e2e

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"lockd/api"
	"lockd/test/real"
)

func TestANewUserIsKnownAtOnceThroughEachNode(t *testing.T) {
	t.Parallel()
	c := real.Start(t, binaries, 3)
	for i, n := range slices.Concat(c.Nodes, c.Nodes) {
		name := fmt.Sprint("ci", i)
		token := read[api.Credentials](newCaller(t, c).post(200, "/v1/users", api.UserAdd{Name: name, Allow: []string{"lock prod/*"}})).Token
		as := &real.Node{URL: strings.Replace(n.URL, "://", "://ci:"+token+"@", 1)}
		for ref, want := range map[string]int{"prod/x": 200, "prod": 403, "production": 403} {
			if status, text := post(t, c, as, "/v1/locks/acquire", api.LockAcquire{Ref: ref, Mode: api.Shared, Persistent: true, RunID: "r"}); status != want {
				t.Errorf("%s through %s: %d %s", ref, n.Name, status, text)
			}
		}
		if status, text := post(t, c, as, "/v1/keys/acquire", api.KeyAcquire{Key: "prod/x", Persistent: true, RunID: "r"}); status != 403 {
			t.Errorf("the key through %s: %d %s", n.Name, status, text)
		}
	}
}

func TestEachChangeIsToldOnceAndAlikeByAllNodes(t *testing.T) {
	t.Parallel()
	c := real.New(t, binaries, 3)
	var files []string
	for _, n := range c.Nodes {
		files = append(files, n.Log+".audit")
		n.Args = []string{"--audit-log=" + n.Log + ".audit"}
	}
	count := func(file, text string) int {
		content, _ := os.ReadFile(file) // it may not be there yet
		return strings.Count(string(content), text)
	}
	awaitAll := func(text string) {
		c.Await(time.Minute, "all have written "+text, func() bool { return !slices.ContainsFunc(files, func(f string) bool { return count(f, text) == 0 }) })
	}
	c.StartAll()
	k, lockctl, ann := newCaller(t, c), newTool(t, c), filepath.Join(t.TempDir(), "ann.lockd")
	lockctl.run(0, "user", "add", "ann", "--allow", "break *", "--file", ann)
	lockctl.run(0, "break", "--credentials", ann, "--key", "k", "--reason", "stuck", "--token", fmt.Sprint(k.acquireKey("k", "r").Token))
	const broken = `"kind":"broken","user":"ann","address":"127.0.0.1","reason":"stuck","key":"k"`
	awaitAll(broken)

	rotated := files[0] + ".1"
	if err := os.Rename(files[0], rotated); err != nil {
		t.Fatal(err)
	}
	c.Nodes[0].Signal(syscall.SIGHUP)
	c.Await(time.Minute, "a new file", func() bool { _, err := os.Stat(files[0]); return err == nil })
	for _, n := range c.Nodes {
		c.Await(time.Minute, "the break is in the log", func() bool { return n.Said("hold broken") })
		n.Kill()
	}
	c.StartAll()
	k.acquireKey("afterwards", "r")
	lockctl.run(0, "leader", "transfer")
	awaitAll(`"kind":"leader_transferred","user":"nobody","address":"127.0.0.1"`)
	for i, n := range c.Nodes {
		if audited, logged := count(files[i], broken)+count(files[i]+".1", broken), count(n.Log, "hold broken"); audited != 1 || logged != 1 {
			t.Errorf("%s has the break %d times in its audit log and %d times in its log", n.Name, audited, logged)
		}
	}
	verify := slices.Concat([]string{"audit", "verify", rotated}, files)
	lockctl.run(0, verify...)
	text, err := os.ReadFile(rotated)
	if err = errors.Join(err, os.WriteFile(rotated, bytes.Replace(text, []byte(`"user":"ann"`), []byte(`"user":"ben"`), 1), 0o600)); err != nil {
		t.Fatal(err)
	}
	if out, _ := lockctl.run(1, verify...); !strings.HasPrefix(out, rotated+":") {
		t.Errorf("the forged file is not named: %s", out)
	}
}

func TestAForbiddenFreezeIsLoggedAndAllowedJobsAreNot(t *testing.T) {
	t.Parallel()
	c := real.Start(t, binaries, 1)
	n, lockctl := c.Leader(), newTool(t, c)
	ci, cron := c.AddUser("ci", "lock shop"), c.AddUser("cron", "lock key:backup")
	lockctl.run(0, "run", "--credentials", ci, "shop/api", "--", "true")
	lockctl.run(0, "run", "--credentials", cron, "--key", "backup", "--", "true")
	lockctl.run(77, "freeze", "--credentials", ci, "shop", "--reason", "incident")
	c.Await(time.Minute, "the freeze is logged", func() bool { return n.Said("denied POST /v1/freezes/set to ci at") })
	if n.Said("denied GET") {
		t.Error("an allowed job has left a denial in the log")
	}
}
