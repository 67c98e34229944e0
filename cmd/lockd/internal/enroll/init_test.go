package enroll

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"lockd/cluster/datadir"
	"lockd/cmd/lockd/internal/config"
	"lockd/internal/clusterkey"
)

func TestInitPrintsTheLinesForTheOthers(t *testing.T) {
	c := &config.Config{Name: "n1", DataDir: filepath.Join(t.TempDir(), "data")}
	c.Peer.Advertise = "10.0.0.1:7411"
	var stdout bytes.Buffer
	dir := NewDir(c, &stdout, func() bool { return false })
	if err := dir.Init(); err != nil {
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
	if err := dir.Init(); err != nil || strings.Count(stdout.String(), identity.Cluster) != 2 {
		t.Errorf("again before the node has run: %v: %s", err, &stdout)
	}
	identity.HasLog = true
	text, _ := json.Marshal(identity)
	if err := os.WriteFile(filepath.Join(c.DataDir, "cluster.json"), text, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := dir.Init(); err == nil || !strings.Contains(err.Error(), identity.Cluster) {
		t.Errorf("a second time: %v", err)
	}
}
