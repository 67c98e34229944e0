package client

import (
	"crypto/rand"
	"strings"
	"testing"
	"time"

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
	n.traffic.busyUntil = time.Now().Add(time.Hour)
	want := func(url string) *node {
		t.Helper()
		at, _ := n.pickFor(new(call))
		if at.url != "https://"+url {
			t.Fatalf("picked %s, want %s", at.url, url)
		}
		return at
	}
	n.learn([]string{"https://a", "https://b"}, "v")
	n.answered(n.given[0], "https://b")
	n.failed(want("a"), 0)
	learned := want("b")
	n.learn([]string{"https://a", "https://b", "https://c"}, "v")
	n.answered(learned, "https://c")
	want("c")
	n.learn([]string{"https://d"}, "v")
	n.answered(learned, "") // a late answer of a forgotten node
	if want("d"); n.count() != 2 {
		t.Errorf("%d nodes, want a and d", n.count())
	}
}

func TestLearnedNodesAreForgottenOnceAnotherCAIsTrusted(t *testing.T) {
	given, voters := []string{"https://a"}, []string{"https://a", "https://b"}
	n := newNodes(given)
	n.learn(voters, "v")
	n.setGiven(given, true)
	if n.count() != 2 {
		t.Errorf("%d nodes after a key rotation, want 2", n.count())
	}
	n.setGiven(given, false)
	n.learn(voters, "v")
	if n.count() != 1 {
		t.Errorf("%d nodes with another CA, want 1", n.count())
	}
}
