package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"lockd/api"
	"lockd/test/real"
)

// recipeLanguages are the languages of the three recipes, by the names of their interpreters.
var recipeLanguages = map[string]struct{ page, begin, caller string }{
	"ruby": {"docs/HTTP.md", "", "caller.rb"},
	"php":  {"docs/recipes/php.md", "<?php\n", "caller.php"},
}

// recipes are those of one language, with three nodes that serve TLS. They all lock "db".
type recipes struct {
	t                          *testing.T
	c                          *real.Cluster
	language, program, journal string
	env                        []string
}

func forEachLanguage(t *testing.T, test func(t *testing.T, k *recipes)) {
	t.Helper()
	for language := range recipeLanguages {
		t.Run(language, func(t *testing.T) {
			t.Parallel()
			test(t, newRecipes(t, language))
		})
	}
}

func newRecipes(t *testing.T, language string) *recipes {
	real.NeedTools(t, "e2e", language)
	dir, source := t.TempDir(), recipeLanguages[language]
	k := &recipes{t: t, language: language}
	k.program, k.journal = filepath.Join(dir, source.caller), filepath.Join(dir, "journal")
	var program strings.Builder
	for _, b := range real.Blocks(k.read(filepath.Join(real.Root(), source.page))) {
		if b.Language == language {
			program.WriteString(b.Text)
		}
	}
	k.write(k.program, source.begin+program.String()+k.read(filepath.Join("testdata", "recipes", source.caller)))
	k.write(k.journal, "")

	k.c = real.NewClosed(t, binaries, 3)
	k.c.ServeTLS()
	k.c.StartAll()
	var credentials api.Credentials
	file := k.c.AddUser("service", "break db")
	if err := json.Unmarshal([]byte(k.read(file)), &credentials); err != nil {
		t.Fatal(err)
	}
	ca := filepath.Join(dir, "ca.pem")
	k.write(ca, credentials.CA)
	k.env = append(os.Environ(), "LOCKD_TOKEN="+credentials.Token, "SSL_CERT_FILE="+ca, "LOCKD_CREDENTIALS="+file,
		"JOURNAL="+k.journal, "PATH="+filepath.Dir(binaries.Lockctl())+":"+os.Getenv("PATH"))
	return k
}

func (k *recipes) read(file string) string {
	text, err := os.ReadFile(file)
	if err != nil {
		k.t.Fatal(err)
	}
	return string(text)
}

func (k *recipes) write(file, text string) {
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		k.t.Fatal(err)
	}
}

// command returns a command that asks the node first before the others. It is killed after two minutes.
func (k *recipes) command(first *real.Node, words ...string) *exec.Cmd {
	urls := []string{first.URL}
	for _, n := range others(k.c, first) {
		urls = append(urls, n.URL)
	}
	ctx, cancel := context.WithTimeout(k.t.Context(), 2*time.Minute)
	k.t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	cmd.Env, cmd.WaitDelay = append(slices.Clip(k.env), "LOCKD_ADDR="+strings.Join(urls, ",")), slack
	return cmd
}

func (k *recipes) start(first *real.Node, args ...string) *holding {
	return start(k.t, k.command(first, append([]string{k.language, k.program}, args...)...))
}

func (k *recipes) lockctl(first *real.Node, args ...string) string {
	out, err := k.command(first, append([]string{binaries.Lockctl()}, args...)...).CombinedOutput()
	if err != nil {
		k.t.Fatalf("lockctl %v: %v: %s", args, err, out)
	}
	return string(out)
}

func (k *recipes) awaitWaiters(at *real.Node, n int) {
	k.c.Await(maxGap, fmt.Sprint(n, " programs wait"), func() bool {
		var state api.LockState
		text := k.lockctl(at, "lock", "get", "db", "-o", "json")
		return json.Unmarshal([]byte(text), &state) == nil && int(state.WaiterCount) == n
	})
}

// breakTurn breaks the nth holder.
func (k *recipes) breakTurn(at *real.Node, n int) {
	k.checkTurns(n)
	k.lockctl(at, "break", "db", "--reason", "test", "--token", strconv.Itoa(k.tokens()[n-1]))
}

// expect reads the next line of h, which must begin with word.
func (k *recipes) expect(h *holding, word string) string {
	k.t.Helper()
	line := h.awaitLine(k.t)
	if !strings.HasPrefix(line, word) {
		k.t.Fatalf("the program says %q, want %s", line, word)
	}
	return line
}

// awaitLeader is expect for a follower, which may first see that nobody leads.
func (k *recipes) awaitLeader(follower *holding, address string) {
	k.t.Helper()
	if follower.awaitLine(k.t) != address+"\n" {
		k.expect(follower, address)
	}
}

func (k *recipes) next(h *holding) {
	if _, err := io.WriteString(h.in, "\n"); err != nil {
		k.t.Fatal(err)
	}
}

// tokens returns what the work has written, without repeats.
func (k *recipes) tokens() (tokens []int) {
	for word := range strings.FieldsSeq(k.read(k.journal)) {
		token, err := strconv.Atoi(word)
		if err != nil {
			k.t.Fatal(err)
		}
		tokens = append(tokens, token)
	}
	return slices.Compact(tokens)
}

// checkTurns checks that n holders have written, and none after the next one had begun.
func (k *recipes) checkTurns(n int) {
	k.t.Helper()
	k.c.Await(maxGap, "the last holder writes", func() bool { return len(k.tokens()) >= n })
	if tokens := k.tokens(); len(tokens) != n || !slices.IsSorted(tokens) {
		k.t.Errorf("the work has written with the tokens %v, want %d holders in turn", tokens, n)
	}
}

// forEachFault gives test the node that fails, one that does not, and the fault.
func forEachFault(t *testing.T, test func(k *recipes, victim, sound *real.Node, fail func())) {
	for _, name := range []string{"killed leader", "hung leader", "killed follower"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			forEachLanguage(t, func(_ *testing.T, k *recipes) {
				victim := k.c.Leader()
				if name == "killed follower" {
					victim = k.c.Followers()[0]
				}
				fail := victim.Kill
				if name == "hung leader" {
					fail = func() { victim.Signal(syscall.SIGSTOP) }
				}
				test(k, victim, others(k.c, victim)[0], fail)
			})
		})
	}
}

func TestShortWorkGoesOnWhenANodeFails(t *testing.T) {
	t.Parallel()
	forEachFault(t, func(k *recipes, victim, sound *real.Node, fail func()) {
		holder, waiter := k.start(victim, "short", "db", "5"), k.start(victim, "short", "db", "30")
		k.next(holder)
		k.expect(holder, "granted")
		k.next(waiter)
		k.awaitWaiters(sound, 1)
		fail()
		k.next(holder)
		k.expect(holder, "released")

		line := k.expect(waiter, "granted")
		k.t.Log("waiting:", line)
		k.next(waiter)
		k.expect(waiter, "released")
		late := k.start(victim, "short", "db", "30")
		k.next(late)
		k.t.Log("afterwards:", k.expect(late, "granted"))
		k.next(late)
		k.expect(late, "released")
		k.checkTurns(3)
	})
}

func TestShortWorkHasItsLockUntilItsDeadline(t *testing.T) {
	t.Parallel()
	forEachLanguage(t, func(t *testing.T, k *recipes) {
		node := k.c.Leader()
		first, second := k.start(node, "short", "db", "5"), k.start(node, "short", "db", "5")
		began := time.Now()
		k.next(first)
		var waited, left float64
		if _, err := fmt.Sscanf(k.expect(first, "granted"), "granted %f %f", &waited, &left); err != nil || left < 20 {
			t.Fatalf("the work has %v s (%v)", left, err)
		}
		deadline := began.Add(time.Duration((waited + left) * float64(time.Second)))
		k.checkTurns(1)
		if err := first.cmd.Process.Kill(); err != nil {
			t.Fatal(err)
		}
		for k.next(second); !strings.HasPrefix(second.awaitLine(t), "granted"); k.next(second) {
			k.checkTurns(1)
			if time.Since(deadline) > 5*time.Second+maxGap {
				t.Fatal("the lock of a killed program does not expire")
			}
		}
		if early := time.Until(deadline); early > 0 {
			t.Errorf("the lock was granted again %v before the deadline of its work", early)
		}
		k.breakTurn(node, 2) // the next one waits until the work has ended
		third := k.start(node, "short", "db", "30")
		k.next(third)
		k.awaitWaiters(node, 1)
		k.next(second)
		k.expect(second, "released")
		k.expect(third, "granted")
		k.checkTurns(3)
	})
}

func TestLongWorkAndItsFollowerGoOnWhenANodeFails(t *testing.T) {
	t.Parallel()
	forEachFault(t, func(k *recipes, victim, sound *real.Node, fail func()) {
		follower := k.start(victim, "follow", "db")
		k.expect(follower, "nobody")
		first := k.start(victim, "long", "db", "a:1")
		k.expect(first, "granted")
		k.expect(follower, "a:1")
		second := k.start(victim, "long", "db", "b:2")
		k.awaitWaiters(sound, 1)
		k.checkTurns(1)
		fail()
		failed := time.Now()
		first.finish(k.t)
		k.expect(second, "granted")
		k.t.Log("handed over after", time.Since(failed))
		k.awaitLeader(follower, "b:2")
		k.t.Log("followed after", time.Since(failed))
		k.checkTurns(2)
		second.finish(k.t)
		k.expect(follower, "nobody")
	})
}

func TestLongWorkEndsWithABreakOrACrash(t *testing.T) {
	t.Parallel()
	forEachLanguage(t, func(t *testing.T, k *recipes) {
		node := k.c.Leader()
		follower := k.start(node, "follow", "db")
		k.expect(follower, "nobody")
		broken := k.start(node, "long", "db", "a:1")
		k.expect(follower, "a:1")
		gone := k.start(node, "long", "db", "c:3")
		k.awaitWaiters(node, 1)
		if err := gone.cmd.Process.Kill(); err != nil {
			t.Fatal(err)
		}
		k.awaitWaiters(node, 0)
		killed := k.start(node, "long", "db", "b:2")
		k.awaitWaiters(node, 1)
		k.breakTurn(node, 1)
		broken.awaitLoss(t, maxGap)
		k.awaitLeader(follower, "b:2")
		k.checkTurns(2)

		if err := killed.cmd.Process.Kill(); err != nil {
			t.Fatal(err)
		}
		k.expect(follower, "nobody")
		if history := k.lockctl(node, "history", "db"); !strings.Contains(history, "sh exited with 1") {
			t.Errorf("the crash is no failure:\n%s", history)
		}
		k.checkTurns(2)
	})
}

func TestShortWorkGivesUpWhenAllNodesHang(t *testing.T) {
	t.Parallel()
	forEachLanguage(t, func(t *testing.T, k *recipes) {
		caller := k.start(k.c.Leader(), "short", "db", "5")
		for _, n := range k.c.Nodes {
			n.Signal(syscall.SIGSTOP)
		}
		k.next(caller)
		var seconds float64
		line := k.expect(caller, "refused")
		if _, err := fmt.Sscanf(line, "refused %f", &seconds); err != nil || seconds > 10+slack.Seconds() {
			t.Errorf("with a wait of 5 s: %s", line)
		}
	})
}
