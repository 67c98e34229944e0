package client

import (
	"crypto/rand"
	"slices"
	"strings"
	"testing"

	"lockd/internal/clusterkey"
	"lockd/test/badnode"
)

func TestAClientLearnsOnlyWhereTheClustersOwnCAProtectsItsToken(t *testing.T) {
	keys, err := clusterkey.New(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	pem, err := keys.ClientAuthority()
	if err != nil {
		t.Fatal(err)
	}
	own, foreign := string(pem), string(badnode.Authority())
	for _, c := range []struct {
		name, addrs, authority string
		want                   bool
	}{
		{"its own CA", "https://n1:7410 https://[::1]/", own, true},
		{"the system's CAs", "https://n1", "", false},
		{"another CA", "https://n1", foreign, false},
		{"another CA beside its own", "https://n1", own + foreign, false},
		{"plain HTTP", "https://n1 http://127.0.0.1", own, false},
		{"a Unix socket", "https://n1 unix:/run/lockd.sock", own, false},
		{"a proxy's path", "https://n1 https://proxy/lockd", own, false},
	} {
		tls, _, err := (&Config{authority: c.authority}).tls()
		if err != nil {
			t.Fatal(err)
		}
		if got := mayLearn(strings.Fields(c.addrs), tls); got != c.want {
			t.Errorf("%s: %v", c.name, got)
		}
	}
}

func TestLearnedNodesComeAfterTheGivenOnesAndReplaceEachOther(t *testing.T) {
	n := newNodes([]string{"https://a"})
	n.answers = followAfter
	want := func(urls ...string) (order []*node) {
		t.Helper()
		for at, _ := n.pick(nil); at != nil; at, _ = n.pick(order) {
			order = append(order, at)
		}
		if !slices.EqualFunc(order, urls, func(at *node, url string) bool { return at.url == "https://"+url }) {
			t.Fatalf("%d nodes, first %s; want %q", len(order), order[0].url, urls)
		}
		return order
	}
	n.learn([]string{"https://a", "https://b", "https://c"})
	n.answered(n.given[0], "https://c")
	order := want("a", "b", "c")
	n.failed(order[0], "", 0)
	n.answered(order[1], "https://c")
	want("b", "c", "a")
	n.answered(order[1], "https://c")
	want("c", "b", "a")
	n.learn([]string{"https://d"})
	n.answered(order[2], "") // a late answer of a forgotten node
	want("d", "a")
}

func TestLearnedNodesAreForgottenOnceAnotherCAIsTrusted(t *testing.T) {
	given, voters := []string{"https://a"}, []string{"https://a", "https://b"}
	n := newNodes(given)
	n.learn(voters)
	n.setGiven(given, true)
	if n.count() != 2 {
		t.Errorf("%d nodes after a key rotation, want 2", n.count())
	}
	n.setGiven(given, false)
	n.learn(voters)
	if n.count() != 1 {
		t.Errorf("%d nodes with another CA, want 1", n.count())
	}
}
