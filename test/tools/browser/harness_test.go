package browser

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"lockd/api"
	"lockd/test/real"
)

const patience = 30 * time.Second

var binaries real.Binaries

func TestMain(m *testing.M) {
	real.KeepDataInMemory()
	os.Exit(real.BuildAndRun(m, &binaries, false))
}

// cluster is three nodes that need tokens. Its methods act as an admin.
type cluster struct {
	*real.Cluster
	t *testing.T
	// sessions has the session of each run's last acquire.
	sessions map[string]string
}

func newCluster(t *testing.T) *cluster {
	c := &cluster{real.NewClosed(t, binaries, 3), t, make(map[string]string)}
	c.StartAll()
	c.post("/v1/access/close", "{}")
	return c
}

// post sends a request that must not be refused. Its body is a format.
func (c *cluster) post(path, body string, args ...any) []byte {
	response, err := c.HTTP.Post(c.Leader().URL+path, api.ContentJSON, strings.NewReader(fmt.Sprintf(body, args...)))
	if err != nil {
		c.t.Error(err)
		return nil
	}
	defer response.Body.Close()
	answer, _ := io.ReadAll(response.Body)
	if response.StatusCode >= http.StatusBadRequest {
		c.t.Errorf("%s: %s", path, answer)
	}
	return answer
}

// session opens a session that no client renews. client is "PROGRAM on HOST", or a host alone.
func (c *cluster) session(client, ttl string) string {
	program, host, found := strings.Cut(client, " on ")
	if !found {
		program, host = "", client
	}
	var session api.SessionOpened
	opened := c.post("/v1/sessions", `{"ttl":%q,"client":{"name":%q,"host":%q,"pid":20911}}`, ttl, program, host)
	_ = api.Unmarshal(opened, &session) // or the acquire fails
	return session.ID
}

// acquire takes a reference or joins its queue. fields are more fields of the request.
func (c *cluster) acquire(ref, run, client, reason, fields string) {
	c.sessions[run] = c.session(client, "10m")
	c.post("/v1/locks/acquire", `{"ref":%q,"run_id":%q,"session":%q,"reason":%q,"wait":"1h","poll":"0s"%s}`,
		ref, run, c.sessions[run], reason, fields)
}

func (c *cluster) release(ref, run string) {
	c.post("/v1/locks/release", `{"ref":%q,"run_id":%q,"session":%q,"success":true}`, ref, run, c.sessions[run])
}

func (c *cluster) fail(ref, run, failure string) {
	c.post("/v1/locks/release", `{"ref":%q,"run_id":%q,"session":%q,"failure":%q}`, ref, run, c.sessions[run], failure)
}

// user adds a user and returns the content of the credentials file.
func (c *cluster) user(name, rule string) string {
	return string(c.post("/v1/users", `{"name":%q,"allow":[%q]}`, name, rule))
}

// link returns what "lockctl ui" prints.
func (c *cluster) link(n *real.Node, credentials string) string {
	ui := exec.Command(binaries.Lockctl(), "ui", "--print", "--addr", n.URL)
	ui.Env = []string{"LOCKD_CREDENTIALS=" + credentials}
	link, err := ui.CombinedOutput()
	if err != nil {
		c.t.Fatalf("lockctl ui: %v: %s", err, link)
	}
	return strings.TrimSpace(string(link))
}

func (c *cluster) awaitEventStreams(n *real.Node, count int) {
	c.t.Helper()
	c.Await(patience, fmt.Sprint(count, " event streams"), func() bool {
		_, metrics := n.Get("/metrics")
		return strings.Contains(string(metrics), fmt.Sprintf("\nlockd_http_event_streams %d\n", count))
	})
}

// tab is one tab of a browser. An exception or a violation of the security policy fails the test.
type tab struct {
	t     *testing.T
	ctx   context.Context
	close func()
}

// newBrowser starts Chromium and returns its first tab.
func newBrowser(t *testing.T, more ...chromedp.ExecAllocatorOption) *tab {
	path, err := exec.LookPath("chromium")
	if err != nil {
		t.Skip("Chromium is missing: run 'make deps SUITE=browser'")
	}
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(path), chromedp.NoSandbox, chromedp.DisableGPU, chromedp.WindowSize(1280, 900))
	ctx, cancel := chromedp.NewExecAllocator(context.Background(), append(options, more...)...)
	t.Cleanup(cancel)
	return (&tab{t: t, ctx: ctx}).another()
}

func (b *tab) another() *tab {
	ctx, cancel := chromedp.NewContext(b.ctx)
	if err := chromedp.Do(ctx); err != nil {
		b.t.Fatal(err)
	}
	messages := chromedp.Console(ctx)
	var listening sync.WaitGroup
	listening.Go(func() {
		for m, err := range messages {
			if err != nil {
				return
			}
			if m.IsException() || m.Source == "security" {
				b.t.Errorf("in the browser: %v", m)
			}
		}
	})
	next := &tab{b.t, ctx, sync.OnceFunc(func() { cancel(); listening.Wait() })}
	b.t.Cleanup(next.close)
	return next
}

func run[T any](b *tab, action chromedp.Action[T]) T {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, patience)
	defer cancel()
	result, err := chromedp.Run(ctx, action)
	if err != nil {
		b.t.Fatal(err)
	}
	return result
}

func call[P, R any](b *tab, command cdp.Command[P, R], params P) {
	b.t.Helper()
	if _, err := chromedp.Call(b.ctx, command, params); err != nil {
		b.t.Fatal(err)
	}
}

func (b *tab) open(url string)   { b.t.Helper(); run(b, chromedp.Navigate(url)) }
func (b *tab) press(keys string) { b.t.Helper(); run(b, chromedp.KeyEvent(keys)) }
func (b *tab) click(css string)  { b.t.Helper(); run(b, chromedp.Click(chromedp.CSS(css))) }
func (b *tab) toFront()          { b.t.Helper(); call(b, page.BringToFront, cdp.Empty{}) }

// pressSlash differs from press in that the page can keep the character from being typed.
func (b *tab) pressSlash() {
	call(b, input.DispatchKeyEvent, input.DispatchKeyEventParams{Type: "keyDown", Key: "/", Text: "/"})
}

func (b *tab) evaluate(expression string) string {
	b.t.Helper()
	return run(b, chromedp.Evaluate[string]("String("+expression+")"))
}

// show changes the fragment of the address.
func (b *tab) show(fragment string) {
	b.t.Helper()
	b.evaluate("location.hash = " + strconv.Quote(fragment))
}

// clickOn waits for the visible button whose label begins with label, and clicks it.
func (b *tab) clickOn(label string) {
	b.t.Helper()
	click := fmt.Sprintf(`[...document.querySelectorAll("button")].
		find(e => e.checkVisibility() && e.innerText.startsWith(%q))?.dispatchEvent(new MouseEvent("click"))`, label)
	real.Await(b.t, patience, "the button "+label, func() bool { return b.evaluate(click) == "true" })
}

// text returns what can be read in the visible elements that match css, with single spaces.
func (b *tab) text(css string) string {
	text, _ := chromedp.Run(b.ctx, chromedp.Evaluate[string](fmt.Sprintf( // it fails while the page loads
		`[...document.querySelectorAll(%q)].filter(e => e.checkVisibility()).map(e => e.innerText ?? e.ariaLabel).join(" ")`, css)))
	return strings.Join(strings.Fields(text), " ")
}

// sees waits until the text matches a regular expression.
func (b *tab) sees(css, pattern string) {
	b.t.Helper()
	seen, want := false, regexp.MustCompile(pattern)
	defer func() {
		if !seen {
			b.t.Logf("the page: %.2000s", b.text("body"))
		}
	}()
	real.Await(b.t, patience, css+" shows "+pattern, func() bool { return want.MatchString(b.text(css)) })
	seen = true
}

// look checks that the page fits a phone, and takes the screenshots.
func (b *tab) look(name string) {
	b.t.Helper()
	for _, screen := range []struct {
		name, scheme string
		width        int64
	}{{"phone", "light", 375}, {"dark", "dark", 1280}, {"light", "light", 1280}} {
		run(b, chromedp.EmulateViewport(screen.width, 800))
		call(b, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: screen.scheme}}})
		if wide := b.evaluate(`[...document.querySelectorAll("html, section, dialog")].filter(e => e.scrollWidth > e.clientWidth)`); wide != "" {
			b.t.Errorf("%s, %s: too wide: %s", name, screen.name, wide)
		}
		b.screenshot(name + "-" + screen.name)
	}
	call(b, emulation.SetEmulatedVisionDeficiency, emulation.SetEmulatedVisionDeficiencyParams{Type: "achromatopsia"})
	b.screenshot(name + "-grey")
	call(b, emulation.SetEmulatedVisionDeficiency, emulation.SetEmulatedVisionDeficiencyParams{Type: "none"})
}

func (b *tab) screenshot(name string) {
	b.t.Helper()
	folder := os.Getenv("LOCKD_SCREENSHOTS")
	if folder == "" {
		return
	}
	picture := run(b, chromedp.CaptureScreenshot())
	if err := os.WriteFile(filepath.Join(folder, name+".png"), picture, 0o644); err != nil {
		b.t.Fatal(err)
	}
}
