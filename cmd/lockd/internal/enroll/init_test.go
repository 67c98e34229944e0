package enroll

import (
	"bytes"
	"encoding/json"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"lockd/cluster/datadir"
	"lockd/cmd/lockd/internal/config"
	"lockd/cmd/lockd/internal/host"
	"lockd/internal/clusterkey"
	"lockd/transport/peer/addressbook"
)

func TestInitPrintsTheLinesForTheOthers(t *testing.T) {
	c := &config.Config{Name: "n1", DataDir: filepath.Join(t.TempDir(), "data")}
	c.Peer.Advertise, c.Peer.Listen = "10.0.0.1:7411", "127.0.0.1:0"
	var stdout bytes.Buffer
	dir := NewDir(c, &stdout, func() bool { return false })
	if err := dir.Init(t.Context()); err != nil {
		t.Fatal(err)
	}
	pattern := regexp.MustCompile(`(?m)^  sudo lockd join 10\.0\.0\.1:7411 (\S+)$`)
	lines := pattern.FindAllStringSubmatch(stdout.String(), -1)
	if len(lines) != 2 {
		t.Fatalf("%q", lines)
	}
	for i, name := range []string{"n2-", "n3-"} {
		if token, err := clusterkey.ParseToken(lines[i][1]); err != nil || !strings.HasPrefix(token.ID, name) {
			t.Errorf("%v, %v", token, err)
		}
	}
	identity, err := datadir.ReadIdentity(c.DataDir)
	if err != nil || !identity.Founder || identity.HasLog {
		t.Errorf("%+v, %v", identity, err)
	}
	if err := dir.Init(t.Context()); err != nil || strings.Count(stdout.String(), identity.Cluster) != 2 {
		t.Errorf("again before the node has run: %v: %s", err, &stdout)
	}
	identity.HasLog = true
	text, _ := json.Marshal(identity)
	if err := os.WriteFile(filepath.Join(c.DataDir, "cluster.json"), text, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := dir.Init(t.Context()); err != nil || strings.Count(stdout.String(), "already a member") != 2 {
		t.Errorf("after the node has run: %v: %s", err, &stdout)
	}
	if after, err := datadir.ReadIdentity(c.DataDir); err != nil || *after != *identity {
		t.Errorf("the identity went from %+v to %+v: %v", identity, after, err)
	}
}

func TestInitListsTheOtherCandidates(t *testing.T) {
	nat := host.Candidate{IP: netip.MustParseAddr("10.0.2.15"), Interface: "eth0"}
	common := host.Candidate{IP: netip.MustParseAddr("fd00::11"), Interface: "eth1"}
	if text := explainGuess("10.0.2.15:7411", []host.Candidate{nat}); text != "" {
		t.Errorf("one candidate: %s", text)
	}
	both := []host.Candidate{nat, common}
	if text := explainGuess("10.0.2.15:7411", both); !strings.Contains(text, "[fd00::11]:7411") {
		t.Errorf("two candidates: %s", text)
	}
	if text := explainGuess("127.0.0.1:7411", nil); !strings.Contains(text, "peer-advertise") {
		t.Errorf("no candidate: %s", text)
	}
}

func TestOnlyALoneFounderGivesUpAnAddressThatItHasGuessed(t *testing.T) {
	const self, first, works = "n1-00000001", "10.0.2.15:7411", "10.0.3.1:7411"
	other := []addressbook.Entry{{ID: "n2-00000002", Address: "10.0.2.16:7411", Change: 1}}
	for name, c := range map[string]struct {
		guessed, suggested string
		others             []addressbook.Entry
		want               string
	}{
		"guessed":            {first, works, nil, works},
		"chosen":             {"", works, nil, first},
		"changed since":      {"10.0.2.14:7411", works, nil, first},
		"relied on":          {first, works, other, first},
		"loopback suggested": {first, "127.0.0.1:7411", nil, first},
		"link-local":         {first, "169.254.0.1:7411", nil, first},
	} {
		book, _ := addressbook.Open("", self, first)
		book.Learn(c.others)
		m := &Member{Identity: &datadir.Identity{ID: self}, Book: book, guessed: c.guessed}
		adopted, err := m.AdoptAddress(c.suggested)
		if got := book.Address(self); err != nil || got != c.want || adopted != (got != first) {
			t.Errorf("%s: %s, %v, %v", name, got, adopted, err)
		}
	}
}
