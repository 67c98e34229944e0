package browser

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"lockd/api"
	"lockd/test/real"
)

// withThreeLocks takes prod/db with all below it, prod/api, for which two runs wait, and a key.
func (c *cluster) withThreeLocks() {
	c.acquire("prod/db", "maintenance", "move-disks on ops-1", "moving disks until 14:00", `,"scope":"tree"`)
	c.acquire("prod/api", "ci-4698", "deploy.sh on runner-2", "deploy v41", "")
	c.release("prod/api", "ci-4698")
	c.acquire("prod/api", "ci-4711", "deploy.sh on runner-3", "deploy v42", "")
	c.acquire("prod/api", "ci-4712", "deploy.sh on runner-5", "deploy v43", "")
	c.acquire("prod/api", "backup", "pg_dump on ops-1", "", `,"mode":"shared"`)
	c.post("/v1/keys/acquire", `{"key":"devices","run_id":"nightly-17","limit":5,"reason":"UI tests",`+
		`"session":%q,"persistent":true}`, c.session("pytest on lab-1", "10m"))
}

func TestFindOpenAndBreakByKeyboardWhileTheLeaderIsKilled(t *testing.T) {
	c, b := newCluster(t), newBrowser(t)
	node := c.Followers()[0]
	b.open(c.link(node, c.user("anna", "break *")))
	b.sees("body", "3 of 3 nodes, tolerates 1 failure.* · live anna.*No lock that you may read is held")
	b.look("empty")
	c.withThreeLocks()
	b.sees("#list .name", "^prod/api prod/db devices$")

	b.pressSlash()
	b.press("RUNNER-5")
	b.sees("#list .name", "^prod/api$")
	run(b, chromedp.Reload())
	b.sees("#list .name", "^prod/api$")
	b.pressSlash()
	b.press(kb.ArrowDown + kb.Enter)
	b.sees("#lock", `Holder deploy.sh on runner-3.* deploy v42 .*Last heard \d+ s ago .*ends in \d+ min.* Run ci-4711`+
		`.* 1 deploy.sh on runner-5 deploy v43 .*ci-4712 behind deploy.sh on runner-3.* 2 pg_dump on ops-1`+
		`.* deploy.sh on runner-2 released.*lockctl why prod/api`)
	b.sees(".graph", "^$")
	b.press(kb.Escape)
	b.sees(":focus", "^prod/api$")
	b.show("ref=prod/api")
	b.sees("main", "devices.*Break …")
	b.look("three")

	b.press(kb.Tab + kb.Tab + kb.Tab + kb.Enter)
	b.sees("dialog", "Holder deploy.sh on runner-3.* Held for .* is told .* Waiting deploy.sh on runner-5")
	b.look("break")
	c.Leader().Kill()
	b.sees("#health", "2 of 3 nodes, tolerates no failure · n. leads · live")
	b.press(kb.Enter + "runner is dead" + kb.Enter) // the first Enter lacks a reason
	b.sees("#lock", "Holder deploy.sh on runner-5.*runner-3 broken after .* by anna: “runner is dead”")

	b.click("#lock .danger")
	b.sees("dialog", "Holder deploy.sh on runner-5")
	c.release("prod/api", "ci-4712")
	b.sees("#lock", "Holder pg_dump")
	b.press("too late" + kb.Enter)
	b.sees("dialog", "Holder deploy.sh on runner-5.*has already ended")
	b.press(kb.Escape)

	b.show("view=cluster")
	b.sees("#cluster", `does not answer.*Holds 3 .*[2-9] elections`)
	b.look("cluster")
	for _, n := range c.Nodes {
		if n != node && n.Running() {
			n.Kill()
		}
	}
	b.sees("#health", "1 of 3 nodes, too few · no leader known · not live")
	b.show("ref=prod/api")
	b.sees("body", "knows no leader.*prod/db.*runner is dead.*Holder pg_dump.*no lock can be changed")
	b.sees("#banner", `running jobs are stopped`)
	b.sees("#banner",
		`Next: open this page on n\d and n\d.*repair.*start lockd there.*stop lockd on n\d and run sudo lockd recover`)
	b.sees("main button", "^$")
	b.look("no-leader")
	node.Kill()
	b.sees("#banner", "This node does not answer. What you see is from")
	node.Start()
	b.sees("body", "knows no leader.*has not caught up since it started.*does not know the locks yet")
	b.look("restarted")
	b.show("view=cluster")
	b.sees("#cluster", "1 of 3 nodes, too few.*does not answer")
	node.Kill()
	c.StartAll()
	b.sees("#health", "3 of 3 nodes.* · live")
}

func TestAUserSeesWhatTheRulesAllow(t *testing.T) {
	c, b := newCluster(t), newBrowser(t)
	c.withThreeLocks()
	const hostile = `<img src=x onerror=alert(1)>'$(reboot)`
	c.acquire("prod/"+hostile, hostile, hostile, strings.Repeat("x", 500), "")
	credentials := c.user("bob", "read prod")
	link := c.link(c.Nodes[0], credentials)
	b.open(link)
	b.sees("#list .name", "^prod/api prod/db prod/<img .*reboot.$")
	if left := b.evaluate("document.cookie + location.hash"); left != "" {
		t.Errorf("scripts can read %q", left)
	}
	b.click("#list tr:last-child .name")
	b.sees("#lock", `Holder <img.*lockctl why --literal 'prod/<img .*>'\\''\$\(reboot\)'`)
	b.sees("main button", "^$")
	b.sees(".rights", "For a tree lock, you need a rule such as lock prod/.* such as break prod/")
	b.look("hostile")
	b.show("key=devices")
	b.sees("#lock", "bob has no rule")

	b.click("#user button")
	b.sees("body", "^lockd Sign in")
	b.show(link[strings.Index(link, "#"):])
	b.sees("#login", "link was used before")
	b.look("login")
	b.press(strings.TrimSpace(credentials) + kb.Enter)
	b.sees("body", "bob.*prod/api")
	c.post("/v1/users/bob/rotate", `{"now":true}`)
	b.sees("body", "^lockd Sign in.*token was replaced")
}

func TestTheTreeOpensAndTheGraphLeadsToTheCause(t *testing.T) {
	c, b := newCluster(t), newBrowser(t)
	c.withThreeLocks()
	c.acquire("prod/api", "report", "report.py on bi-2", "", `,"mode":"shared"`)
	c.acquire("prod/db/users", "ci-4711", "deploy.sh on runner-3", "migration", "")
	b.open(c.link(c.Nodes[0], real.Credentials()) + "&order=tree")
	b.sees("#list .name", "^prod devices$")
	b.click(`[aria-label="Below prod"]`)
	b.sees("#list .name", "^prod api db devices$")
	b.click(`[aria-label="Below prod/db"]`)
	b.sees("#list", "db and all below .* users covered by prod/db")
	b.click(`[data-key="ref prod/db"] .name`)
	b.sees("#lock", "It covers prod/db/users 1 waiting")
	b.click(`[data-key="ref prod/api"] .name`)
	b.sees(".graph", "^deploy.sh on runner-3 waits for move-disks on ops-1. "+
		"deploy.sh on runner-5 waits for deploy.sh on runner-3. pg_dump on ops-1 waits for deploy.sh on runner-5. "+
		"report.py on bi-2 waits for deploy.sh on runner-5.$")
	b.look("tree")
	run(b, chromedp.EmulateViewport(1280, 1100))
	b.screenshot("tree-tall") // for docs/page.png
}

func TestTenTabsShareOneStream(t *testing.T) {
	c, first := newCluster(t), newBrowser(t)
	node := c.Nodes[0]
	first.open(c.link(node, real.Credentials()))
	first.sees("#health", "· live")
	tabs := []*tab{first}
	for range 9 {
		b := first.another()
		b.open(node.URL)
		b.sees("#list", "No lock that")
		tabs = append(tabs, b)
	}
	c.awaitEventStreams(node, 1)
	// The page also reads again without events, so listen to what the tabs tell each other.
	first.evaluate(`(window.spy = new BroadcastChannel("lockd events /")).onmessage = ({data}) => window.heard = data.changed`)
	c.acquire("news", "r", "h", "", "")
	c.Await(patience, "the first tab hears of events", func() bool { return first.evaluate("window.heard") == "true" })
	tabs[9].close() // it has the stream
	for _, b := range tabs[:9] {
		b.toFront()
		b.sees("body", "· live.*news")
	}
	c.awaitEventStreams(node, 1)
}

func TestTenThousandHoldsAndAQueueOfTenThousand(t *testing.T) {
	const many = 10_000
	nodes := real.Start(t, binaries, 3, "--proxy=127.0.0.1") // behind a proxy, one address may fill a queue
	c := &cluster{nodes, t, make(map[string]string)}
	var session api.SessionOpened
	_ = api.Unmarshal(c.post("/v1/sessions", `{"ttl":"10m","client":{"host":"worker-7"}}`), &session)
	for i := range many / 50 {
		var refs []string
		for j := range 50 {
			refs = append(refs, fmt.Sprintf(`{"ref":"shards/%d/%d"}`, i, j))
		}
		c.post("/v1/locks/acquire", `{"refs":[%s],"run_id":"indexer-%d","session":%q,"reason":"reindexing"}`, strings.Join(refs, ","), i, session.ID)
	}
	var queueing sync.WaitGroup
	for i := range 50 {
		queueing.Go(func() {
			for j := range many / 50 {
				c.post("/v1/locks/acquire", `{"ref":"shards/77/7","run_id":"job-%d-%d","session":%q,"wait":"1h","poll":"0s"}`, i, j, session.ID)
			}
		})
	}
	queueing.Wait()
	b := newBrowser(t)
	b.open(c.Nodes[0].URL + "/livez") // the browser has started when the time begins
	b.open(c.Nodes[0].URL + "/#ref=shards/77/7")
	b.sees("main", "Waiting shards/77/7 .* 1 to 100 of 10,000 names.* Waiting: 10,000")
	t.Logf("shown after %s ms", b.evaluate("Math.round(performance.now())"))
	if b.evaluate(`document.querySelectorAll("*").length < 3000`) != "true" {
		t.Error("the page has more than 3000 elements")
	}
	b.look("many")
	b.click(`#list [data-key="next"]`)
	b.sees("#list", "101 to 200 of")
	b.click(`#lock p a`)
	b.sees("#lock", "Waiting: 10,000 21 worker-7 job")
}

func TestARestoredClusterSaysSo(t *testing.T) {
	c, b := newCluster(t), newBrowser(t)
	c.withThreeLocks()
	survivor := c.Leader()
	for _, n := range c.Nodes {
		n.Kill()
	}
	survivor.Command, survivor.Args = "recover", []string{"--apply"}
	survivor.Start()
	b.open(c.link(survivor, real.Credentials()) + "&ref=prod/api")
	b.sees("body", "The cluster is restored and not yet thawed.*lockctl thaw.*devices.*runner-3.*Break …")
	b.look("restored")
	c.post("/v1/thaw", `{"now":true}`)
	b.sees("#banner, #list .name", "^devices$")
}
