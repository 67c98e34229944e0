package fault

import (
	"strings"
	"testing"

	"lockd/test/real"
)

// An old node and a new one refuse what level 4 adds in different ways, and lockctl must understand both.
func TestOperationsOnResourcesAtLevel3(t *testing.T) {
	inMemoryAndParallel(t)
	u := newUpgraded(t, buildRelease(t, real.Releases[2]))
	u.Cluster = real.Start(t, u.bin, 3)
	current, old := u.Nodes[0], u.Nodes[2]
	u.roll(binaries.Lockd(), current)
	for _, n := range []*real.Node{old, current} {
		u.lead(n)
		lockctl := func(code int, words, line string) {
			t.Helper()
			command := []string{binaries.Lockctl(), "--timeout", "30s", "--addr", n.URL}
			expectExit(t, code, words, append(command, strings.Fields(line)...)...)
		}
		ref := "lab/" + n.Name
		lockctl(0, "add", "resource set "+ref+" a=1 b=2")
		lockctl(0, "change", "resource set "+ref+" b= c=3")
		lockctl(0, "a=1 c=3", "resource list "+ref)
		lockctl(64, "too old for --expect", "resource set --expect 1h "+ref)
		lockctl(64, "too old for --where", "run --where a~=1 lab -- true")
		lockctl(3, "too old for --overdue", "check --overdue lab")
	}
	u.lead(old)
	expectExit(t, 64, "too old for --where",
		binaries.Lockctl(), "--timeout", "30s", "--addr", current.URL, "resource", "list", "--where", "a~=1")
}
