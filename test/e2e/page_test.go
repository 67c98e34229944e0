package e2e

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"lockd/api"
	"lockd/test/badnode"
	"lockd/test/real"
)

const (
	// pageTTL is the ttl of the programs in docs/HTTP.md, and pageKeepalive how often they
	// renew it.
	pageTTL       = 30 * time.Second
	pageKeepalive = 10 * time.Second
	// pageGrace is how long a command may take to end.
	pageGrace = 2 * time.Second
	// maxPageLines and maxPageColumns keep the programs small enough to be reviewed before they are
	// copied. Without the second, a program would meet the first by growing wide.
	maxPageLines   = 70
	maxPageColumns = 100
)

// pageProgram is a program in docs/HTTP.md. It writes a line when it has its lock, and
// works until it reads a line.
type pageProgram struct {
	name, file string
	// tools are its interpreter and what else it needs.
	tools []string
	// work are further arguments.
	work []string
	// caller is appended to a program that is only a function.
	caller string
	// token is that of a user, or empty.
	token string
	// wait is the longest wait in seconds, or empty.
	wait string
}

// pythonCaller works until it reads a line. With a number, it has that many threads increment a counter instead.
const pythonCaller = `
import select, sys

def increment():
    global counter
    for _ in range(25):
        with locked(sys.argv[1]) as token:
            seen = counter
            time.sleep(0.01)
            token()
            counter = seen + 1
            if counter == 20:
                print("under way", flush=True)

if len(sys.argv) > 2:
    counter, threads = 0, [threading.Thread(target=increment) for _ in range(int(sys.argv[2]))]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    sys.exit(print(counter))
try:
    with locked(sys.argv[1], float(os.getenv("LOCK_WAIT", 3600))) as token:
        print("token", token(), flush=True)
        while not select.select([sys.stdin], [], [], 0.1)[0]:
            try:
                token()
            except LockError:
                os._exit(79)  # the tests time the end of the work, and not that of the release
except LockError as error:
    sys.exit(str(error))
`

// pageBlocks returns the blocks of docs/HTTP.md: the examples with curl, and the programs to copy.
func pageBlocks(t *testing.T) (examples, programs []real.Block) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(real.Root(), "docs", "HTTP.md"))
	if err != nil {
		t.Fatal(err)
	}
	for _, b := range real.Blocks(string(text)) {
		if b.Language == "sh" || b.Language == "json" {
			examples = append(examples, b)
		} else if b.Language != "ruby" { // page_recipes_test.go runs those
			programs = append(programs, b)
		}
	}
	return examples, programs
}

// pagePrograms returns the programs in docs/HTTP.md. It skips those whose tools are missing.
func pagePrograms(t *testing.T) []pageProgram {
	t.Helper()
	_, blocks := pageBlocks(t)
	known := map[string]pageProgram{
		"python": {file: "lock.py", tools: []string{"python3"}, caller: pythonCaller},
	}
	var programs []pageProgram
	for _, b := range blocks {
		p, ok := known[b.Language]
		if lines := strings.Count(b.Text, "\n"); !ok || lines > maxPageLines {
			t.Fatalf("line %d: a program of %d lines in %q", b.Line, lines, b.Language)
		}
		for line := range strings.SplitSeq(b.Text, "\n") {
			if len(line) > maxPageColumns {
				t.Fatalf("the program at line %d has a line of %d columns: %s", b.Line, len(line), line)
			}
		}
		delete(known, b.Language)
		p.name, p.file = b.Language, filepath.Join(t.TempDir(), p.file)
		if err := os.WriteFile(p.file, []byte(b.Text+p.caller), 0o600); err != nil {
			t.Fatal(err)
		}
		if missing := p.missingTool(); missing != "" {
			t.Run(p.name, func(t *testing.T) {
				t.Skipf("%s is missing: run 'make deps SUITE=e2e'", missing)
			})
			continue
		}
		programs = append(programs, p)
	}
	if len(known) > 0 {
		t.Fatalf("the page lacks programs: %v", known)
	}
	return programs
}

func (p *pageProgram) missingTool() string {
	for _, tool := range p.tools {
		if _, err := exec.LookPath(tool); err != nil {
			return tool
		}
	}
	return ""
}

// start starts the program. It talks to the first of the URLs as long as that works.
func (p *pageProgram) start(t *testing.T, name, urls string) *holding {
	t.Helper()
	cmd := exec.Command(p.tools[0], append([]string{p.file, name}, p.work...)...)
	cmd.Env = append(os.Environ(), "LOCKD_ADDR="+urls, "LOCKD_TOKEN="+p.token, "LOCK_WAIT="+cmp.Or(p.wait, "3600"))
	return start(t, cmd)
}

// hold starts the program and waits until it works.
func (p *pageProgram) hold(t *testing.T, name, urls string) *holding {
	t.Helper()
	h := p.start(t, name, urls)
	h.awaitLine(t)
	return h
}

// finish ends the work and expects that the program succeeds.
func (h *holding) finish(t *testing.T) {
	t.Helper()
	_, _ = io.WriteString(h.in, "\n") // fails if the program has ended
	if code := h.end(); code != 0 {
		t.Errorf("%v: exit %d: %s", h.cmd.Args, code, h.err)
	}
}

// awaitLoss waits until the program has ended its work because it lost the lock, and returns its exit code.
func (h *holding) awaitLoss(t *testing.T, within time.Duration) int {
	t.Helper()
	late := time.AfterFunc(within, func() {
		_ = h.cmd.Process.Kill()
		_ = h.in.Close() // ends a command that the program has left behind
	})
	_, _ = io.Copy(io.Discard, h.lines) // until no process is left that could write
	inTime := late.Stop()
	code := exit(h.cmd)
	if !inTime || code == 0 {
		t.Errorf("%v: has lost its lock; in time: %v, exit %d: %s", h.cmd.Args, inTime, code, h.err)
	}
	return code
}

// loseAnswers returns the URL of a proxy that passes all requests to the node and loses every
// other answer.
func loseAnswers(t *testing.T, n *real.Node) string {
	t.Helper()
	node, err := url.Parse(n.URL)
	if err != nil {
		t.Fatal(err)
	}
	var answers atomic.Uint64
	proxy := httputil.NewSingleHostReverseProxy(node)
	proxy.ModifyResponse = func(*http.Response) error {
		if answers.Add(1)%2 == 1 {
			return errors.New("lost")
		}
		return nil
	}
	proxy.ErrorHandler = func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) }
	server := httptest.NewServer(proxy)
	t.Cleanup(server.Close)
	return server.URL
}

var (
	pageSessionID = regexp.MustCompile(`s\d+-[0-9a-f]+`)
	pageRunID     = regexp.MustCompile(`run-[a-z2-7]{26}`)
	pageVarying   = regexp.MustCompile(pageSessionID.String() + "|" + pageRunID.String() + `|[\d.]+m?s\)|[\d.]+|\s`)
)

// isShown reports whether the page shows response, apart from ids, numbers and spaces.
func isShown(response []byte, shown real.Block) bool {
	return pageVarying.ReplaceAllString(string(response), "") == pageVarying.ReplaceAllString(shown.Text, "")
}

func usesCredentials(example real.Block) bool {
	return strings.Contains(example.Text, "LOCKD_CREDENTIALS")
}

func TestThePagesResponsesAreReal(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("curl is missing: run 'make deps SUITE=e2e'")
	}
	examples, _ := pageBlocks(t)
	if len(examples) == 0 || len(examples)%2 != 0 {
		t.Fatalf("the page has %d blocks of requests and responses, want pairs", len(examples))
	}
	node := real.Start(t, binaries, 1).Leader()
	var session string // that of the first grant
	for pair := range slices.Chunk(examples, 2) {
		if usesCredentials(pair[0]) {
			continue // TestThePageWorksWithTLSAndCredentials runs it
		}
		command := strings.ReplaceAll(pair[0].Text, "http://127.0.0.1:7420", node.URL)
		got, err := exec.Command("sh", "-c", pageSessionID.ReplaceAllString(command, session)).Output()
		if err != nil || !isShown(got, pair[1]) {
			t.Fatalf("line %d prints (error: %v)\n%s\nand the page shows\n%s", pair[0].Line, err, got, pair[1].Text)
		}
		if session == "" {
			session = string(pageSessionID.Find(got))
		}
	}
}

func TestThePageWorksWithTLSAndCredentials(t *testing.T) {
	t.Parallel()
	real.NeedTools(t, "e2e", "curl", "jq")
	examples, _ := pageBlocks(t)
	i := slices.IndexFunc(examples, usesCredentials)
	if i < 0 {
		t.Fatal("no example uses credentials")
	}
	c := real.NewClosed(t, binaries, 1)
	c.ServeTLS()
	c.StartAll()
	credentials := c.AddUser("ci", "lock prod")
	shell := func(script string, args ...string) *exec.Cmd {
		cmd := exec.Command("sh", append([]string{"-c", script, "sh"}, args...)...)
		cmd.Dir, cmd.Env = t.TempDir(), append(os.Environ(), "LOCKD_CREDENTIALS="+credentials, "LOCK_WAIT=5")
		return cmd
	}
	if got, err := shell(examples[i].Text).Output(); err != nil || !isShown(got, examples[i+1]) {
		t.Fatalf("line %d prints (error: %v)\n%s\nand the page shows\n%s",
			examples[i].Line, err, got, examples[i+1].Text)
	}
	for _, p := range pagePrograms(t) {
		script := "{\n" + examples[i].Text + `} >/dev/null
			SSL_CERT_FILE=lockd-ca.pem exec "$@"`
		h := start(t, shell(script, append([]string{p.tools[0], p.file, "prod/" + p.name}, p.work...)...))
		h.awaitLine(t)
		h.finish(t)
	}
}

func TestThePagesProgramsReleaseOnlyTheirOwnGrant(t *testing.T) {
	t.Parallel()
	c := real.Start(t, binaries, 1)
	k := newCaller(t, c)
	for _, p := range pagePrograms(t) {
		h := p.hold(t, p.name, c.URLs())
		stronger := api.LockAcquire{Ref: p.name, Persistent: true, RunID: k.lock(p.name).Holders[0].RunID, Scope: api.Tree}
		k.post(http.StatusOK, "/v1/locks/acquire", stronger) // gives the hold a new fencing token
		h.finish(t)
		if k.lock(p.name).HolderCount == 0 {
			t.Errorf("%s has released a later grant of its run", p.name)
		}
	}
}

func TestThePagesProgramsHoldTheLockWhileTheyWork(t *testing.T) {
	t.Parallel()
	c := real.Start(t, binaries, 3)
	k := newCaller(t, c)
	urls := loseAnswers(t, c.Nodes[0])
	for _, p := range pagePrograms(t) {
		p.token = read[api.Credentials](k.post(http.StatusOK, "/v1/users", api.UserAdd{Name: p.name, Allow: []string{"lock *"}})).Token
		first := p.hold(t, p.name, urls)
		second := p.start(t, p.name, urls)
		c.Await(maxGap, "the second program waits", func() bool { return len(k.lock(p.name).Waiters) == 1 })
		first.finish(t)
		line := second.awaitLine(t)
		if got := k.lock(p.name); got.HolderCount == 0 || got.Holders[0].User != p.name {
			t.Errorf("%s works without the lock, or without its user", p.name)
		} else if token := got.Holders[0].Token; !regexp.MustCompile(fmt.Sprintf(`token %d\b`, token)).MatchString(line) {
			t.Errorf("%s says %q; its token is %d", p.name, line, token)
		}
		second.finish(t)
		if got := k.lock(p.name); got.HolderCount > 0 {
			t.Errorf("%s has not released the lock: %+v", p.name, got)
		}
	}
}

func TestThePagesProgramsEndTheirWorkWhenTheLockIsLost(t *testing.T) {
	t.Parallel()
	c := real.Start(t, binaries, 3)
	k := newCaller(t, c)
	var all []*holding
	for _, p := range pagePrograms(t) {
		all = append(all, p.hold(t, p.name+"-broken", c.URLs()), p.hold(t, p.name+"-closed", c.URLs()))
		k.post(http.StatusOK, "/v1/locks/break",
			api.LockBreak{Ref: p.name + "-broken", Token: k.lock(p.name + "-broken").Holders[0].Token, Reason: "test"})
		k.call(http.StatusOK, http.MethodDelete, "/v1/sessions/"+k.lock(p.name + "-closed").Holders[0].Session, nil)
	}
	deadline := time.Now().Add(pageKeepalive + pageGrace + slack)
	for _, h := range all {
		code := h.awaitLoss(t, time.Until(deadline))
		if code != 79 {
			t.Errorf("%v: exit %d, want 79 as from lockctl run", h.cmd.Args, code)
		}
	}
}

func TestThePagesProgramsEndTheirWorkBeforeTheLeaseIsOver(t *testing.T) {
	t.Parallel()
	c := real.Start(t, binaries, 3)
	began := make(map[*holding]time.Time)
	for _, p := range pagePrograms(t) {
		now := time.Now()
		began[p.hold(t, p.name, c.URLs())] = now
	}
	for _, n := range c.Nodes {
		n.Signal(syscall.SIGSTOP)
	}
	var all sync.WaitGroup
	for h, at := range began {
		all.Go(func() {
			if code := h.awaitLoss(t, time.Until(at.Add(pageTTL))); code != 79 {
				t.Errorf("%v: exit %d, want 79 as from lockctl run", h.cmd.Args, code)
			}
		})
	}
	all.Wait()
}

func TestThePagesProgramsSurviveTheLossOfTheLeader(t *testing.T) {
	t.Parallel()
	for name, signal := range map[string]syscall.Signal{"killed": syscall.SIGKILL, "frozen": syscall.SIGSTOP} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			surviveLossOfLeader(t, signal)
		})
	}
}

// surviveLossOfLeader sends signal to the node that the programs talk to.
func surviveLossOfLeader(t *testing.T, signal syscall.Signal) {
	c := real.Start(t, binaries, 3)
	k := newCaller(t, c)
	leader := c.Leader()
	k.nodes = others(c, leader)
	urls := leader.URL
	for _, n := range k.nodes {
		urls += "," + n.URL
	}
	held := make(map[string]*holding)
	for _, p := range pagePrograms(t) {
		held[p.name] = p.hold(t, p.name, urls)
	}
	k.post(http.StatusOK, "/v1/keys/acquire", api.KeyAcquire{Key: "silent", RunID: "silent", TTL: api.Duration(pageTTL)})
	leader.Signal(signal)
	c.Await(pageTTL+maxGap, "a lock without keepalives ends", func() bool {
		r, err := k.attempt(http.MethodGet, "/v1/keys/silent", nil)
		return err == nil && r.Status == http.StatusOK && !read[api.KeyState](r).Occupied
	})
	for name, h := range held {
		if got := k.lock(name); got.HolderCount == 0 {
			t.Errorf("%s has lost its lock", name)
		}
		h.finish(t)
		if got := k.lock(name); got.HolderCount > 0 {
			t.Errorf("%s has not released the lock: %+v", name, got)
		}
	}
}

func TestThePagesFunctionExcludesThreadsWhileTheLeaderDies(t *testing.T) {
	t.Parallel()
	c := real.Start(t, binaries, 3)
	leader := c.Leader()
	urls := []string{leader.URL}
	for _, n := range others(c, leader) {
		urls = append(urls, n.URL)
	}
	for _, p := range pagePrograms(t) {
		p.work = []string{"4"}
		h := p.hold(t, "counter", strings.Join(urls, ","))
		leader.Kill()
		if line := h.awaitLine(t); strings.TrimSpace(line) != "100" {
			t.Errorf("100 increments have left the counter at %s%s", line, h.err)
		}
		h.finish(t)
	}
}

// loseWaits has each wait end between two polls, so that the next poll begins it again.
func loseWaits(t *testing.T, n *real.Node) string {
	return badnode.Proxy(func(node http.Handler, w http.ResponseWriter, r *http.Request) {
		response := httptest.NewRecorder()
		node.ServeHTTP(response, r)
		if response.Code == http.StatusAccepted {
			real.Pause(r.Context(), 3*time.Second)
		}
		w.WriteHeader(response.Code)
		_, _ = response.Body.WriteTo(w) // the program may have gone
	})(t, n.URL)
}

func TestThePagesProgramsKeepTheirOwnDeadline(t *testing.T) {
	t.Parallel()
	c := real.Start(t, binaries, 1)
	k, urls := newCaller(t, c), loseWaits(t, c.Nodes[0])
	k.post(http.StatusOK, "/v1/locks/acquire", api.LockAcquire{Ref: "busy", Persistent: true, RunID: "other"})
	var waiting []*holding
	for _, p := range pagePrograms(t) {
		p.wait = "5"
		waiting = append(waiting, p.start(t, "busy", urls))
	}
	for _, h := range waiting {
		h.awaitLoss(t, time.Minute)
	}
	if left := k.lock("busy").Waiters; len(left) > 0 {
		t.Errorf("these still wait: %+v", left)
	}
}

func TestThePagesProgramsDoNotWorkWhenTheyAreRefused(t *testing.T) {
	t.Parallel()
	c := real.Start(t, binaries, 3)
	k := newCaller(t, c)
	for _, p := range pagePrograms(t) {
		for _, run := range []string{"first", "second"} { // the refusal shows their sessions and tokens
			k.post(http.StatusOK, "/v1/locks/acquire", api.LockAcquire{Ref: p.name, RunID: run, Mode: api.Shared, TTL: api.Duration(time.Minute)})
		}
		h := p.start(t, p.name, c.URLs())
		c.Await(maxGap, "the program waits", func() bool { return len(k.lock(p.name).Waiters) == 1 })
		k.call(http.StatusOK, http.MethodDelete, "/v1/runs/"+k.lock(p.name).Waiters[0].RunID, nil)
		if line, err := h.lines.ReadString('\n'); err == nil {
			t.Errorf("%s works without the lock: %s", p.name, line)
		}
		h.awaitLoss(t, maxGap)
	}
}
