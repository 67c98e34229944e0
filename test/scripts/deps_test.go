package scripts

import (
	"strings"
	"testing"
)

// withoutLinters starts a command with a PATH that has what the Makefile and scripts/deps need, but
// no linter and no apt.
const withoutLinters = `mkdir -p path && cp "$ROOT/Makefile" . &&
	for tool in bash cksum cut dirname echo id make sed sort xargs; do ln -sf "$(which $tool)" path; done &&
	PATH=$PWD/path `

func TestASuiteThatLacksAToolNamesTheCommandThatInstallsIt(t *testing.T) {
	c := newClone(t)
	c.fails(withoutLinters+"scripts/deps check lint", "shellcheck: run 'make deps SUITE=lint'")
	c.fails(withoutLinters+"make compat", "run 'make deps SUITE=compat'")
	c.fails(withoutLinters+"make deps SUITE=e3e", "there is no suite e3e")
}

func TestAMissingToolIsAWarningExceptWithNoSkips(t *testing.T) {
	c := newClone(t)
	if out := c.succeeds(withoutLinters + "make e2e GO=echo"); !strings.Contains(out, "make deps SUITE=e2e") {
		t.Errorf("no warning names make deps:\n%s", out)
	}
	c.write("scripts/test-without-skips", "#!/bin/sh\n")
	c.fails(withoutLinters+"make e2e GO=echo NO_SKIPS=1", "run 'make deps SUITE=e2e'")
}

func TestAnOldNodeJSCountsAsMissing(t *testing.T) {
	c := newClone(t)
	const withNode = `mkdir -p old && printf '#!/bin/sh\necho v24.1.0\n' >old/node && chmod +x old/node && PATH=$PWD/old:$PATH `
	c.fails(withNode+"scripts/deps check lint", "Node.js 26")
}
