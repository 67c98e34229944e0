package browser

import (
	"syscall"
	"testing"

	"lockd/test/real"
)

func TestADeadNodeShowsNoViewUnderAnotherTab(t *testing.T) {
	c, b := newCluster(t), newBrowser(t)
	c.withThreeLocks()
	b.open(c.link(c.Nodes[0], real.Credentials()) + "&ref=prod/db")
	b.sees("#lock", "Holder.*Break")
	c.Nodes[0].Kill()
	b.sees("#banner", "does not answer. What you see is from")
	b.sees("#list", "prod/db")
	b.sees("main button", "^$")
	for _, view := range []string{"Lost", "Resources", "Jobs", "Locks"} {
		b.follow("#views", view)
		b.sees("#list", "^This cannot be loaded.$")
	}
	b.show("ref=prod/api")
	b.sees("#lock", "^prod/api Close This cannot be loaded.$")
	b.look("dead-node")
	c.StartAll()
	b.sees("#lock", "^prod/api .*Break")

	c.Nodes[0].Signal(syscall.SIGSTOP)
	defer c.Nodes[0].Signal(syscall.SIGCONT)
	b.follow("#views", "Lost")
	b.sees("#views [aria-current]", "Lost")
	b.lacks("#list", "prod/db")
}

func TestANodeThatIsCutOffClaimsNothingAboutTheCluster(t *testing.T) {
	c := &cluster{real.NewClosed(t, binaries, 3), t, make(map[string]string)}
	partition := c.NewPartition()
	c.StartAll()
	c.post("/v1/resources/set", `{"ref":"lab/pixel"}`)
	c.acquire("prod/db", "ci-1", "deploy.sh on runner-3", "", "")
	victim, b := c.Leader(), newBrowser(t)
	b.open(c.link(victim, real.Credentials()) + "&view=resources&ref=prod/db")
	b.sees("main button", "Borrow .*Break")
	partition.Cut(victim)
	b.sees("#banner", "^"+victim.Name+" knows no leader.* may no longer be true.*only "+victim.Name+" is cut off")
	c.post("/v1/locks/acquire", `{"ref":"lab/pixel","run_id":"r","ttl":"1h"}`)
	b.sees("main button", "^$")
	b.show("view=resources&ref=lab/pixel")
	b.sees("#lock", "^lab/pixel Close reference · not known to be held")
	b.lacks("body", "There is no leader| live ·|· live")
	const isGreen = `[...document.querySelectorAll("main .free")].some(e => getComputedStyle(e).color !=
		getComputedStyle(document.querySelector(".sub")).color)`
	if b.evaluate(isGreen) != "false" {
		t.Error("a device that is in use looks free")
	}
	b.look("cut-off")
}
