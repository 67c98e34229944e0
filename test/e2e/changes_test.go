package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"lockd/test/real"
)

// changeLine matches a line of a node's log that reports a change, but not its time and index.
var changeLine = regexp.MustCompile(`(?m)lockd\.(?:changes: (.*) at=\S+|cluster: (hold broken).*) index=\d+$`)

func loggedChanges(n *real.Node) (changes []string) {
	log, _ := os.ReadFile(n.Log) // a missing file contains no changes
	for _, match := range changeLine.FindAllStringSubmatch(string(log), -1) {
		changes = append(changes, match[1]+match[2])
	}
	return changes
}

func TestTheLogOfEachNodeTellsWhoChangedWhatOnce(t *testing.T) {
	t.Parallel()
	c := real.Start(t, binaries, 3)
	k, ctl, ann := newCaller(t, c), newTool(t, c), filepath.Join(t.TempDir(), "ann.lockd")
	asAnn := func(args ...string) { ctl.run(0, append(args, "--credentials", ann)...) }
	ctl.run(0, "user", "add", "ann", "--allow", "admin", "--file", ann)
	asAnn("user", "add", "ben", "--file", "-")
	asAnn("user", "set", "ben", "--allow", "lock prod")
	asAnn("user", "rotate", "ben", "--now", "--file", "-")
	asAnn("user", "remove", "ben")
	ctl.run(0, "run", "ordinary", "--", "true")
	asAnn("freeze", "brief", "--for", "1s", "--reason", "it expires")
	ctl.run(0, "run", "brief", "--", "true")
	asAnn("freeze", "prod", "--reason", "an incident")
	asAnn("unfreeze", "prod")
	ctl.run(0, "hold", "lab", "--run-id", "repair", "--reason", "a repair")
	asAnn("release", "lab", "--user", "nobody", "--reason", "repaired")
	asAnn("break", "--key", "k", "--reason", "stuck", "--token", fmt.Sprint(k.acquireKey("k", "r").Token))

	const byAnn = ": by=ann address=127.0.0.1 "
	want := []string{
		`cluster_founded: by=root member=n1-\w+`,
		`member_joined: by=root member=n[23]-\w+`,
		`member_joined: by=root member=n[23]-\w+`,
		`user_added: by=nobody address=127.0.0.1 name=ann allow=\["admin"\]`,
		"user_added" + byAnn + "name=ben",
		"rules_set" + byAnn + `name=ben allow=\["lock prod"\]`,
		"token_rotated" + byAnn + "name=ben now=true",
		"user_removed" + byAnn + "name=ben",
		"frozen" + byAnn + `ref=brief owner=ann freeze_id=\S+ for=1s reason="it expires"`,
		"frozen" + byAnn + `ref=prod owner=ann freeze_id=\S+ reason="an incident"`,
		"unfrozen" + byAnn + `ref=prod owner=ann freeze_id=\S+ reason="an incident"`,
		"lifted" + byAnn + `ref=lab run=repair token=\d+ reason=repaired`,
		"hold broken",
	}
	expectChanges(t, c, want)
	for _, n := range c.Nodes {
		n.Kill()
	}
	c.StartAll()
	asAnn("user", "add", "cy", "--file", "-")
	expectChanges(t, c, append(want, "user_added"+byAnn+"name=cy"))
}

// expectChanges waits until each node has logged the last change, and compares all its changes with the patterns.
func expectChanges(t *testing.T, c *real.Cluster, patterns []string) {
	t.Helper()
	matches := func(line, pattern string) bool { return regexp.MustCompile("^" + pattern + "$").MatchString(line) }
	isLast := func(line string) bool { return matches(line, patterns[len(patterns)-1]) }
	for _, n := range c.Nodes {
		c.Await(time.Minute, n.Name+" logs the last change", func() bool {
			return slices.ContainsFunc(loggedChanges(n), isLast)
		})
		if got := loggedChanges(n); !slices.EqualFunc(got, patterns, matches) {
			t.Fatalf("%s has logged\n%q\nwant\n%q", n.Name, got, patterns)
		}
	}
}
