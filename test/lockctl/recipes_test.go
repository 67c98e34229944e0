package lockctl

import (
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"lockd/test/real"
)

// recipeSetUp makes a user and the programs that the pages leave to their reader. No test may reboot.
const recipeSetUp = `
for program in deploy.sh migrate.sh systemctl; do printf '#!/bin/sh\necho $* $LOCKD_REF >>ran\n' >$program; done
printf '#!/bin/sh\necho $$ >>ran; exec sleep 60\n' >scheduler
chmod +x * && PATH=$PWD:$PATH && test "$(command -v systemctl)" = $PWD/systemctl || exit
lockctl user add ci --allow 'lock *' --file credentials >/dev/null 2>&1
export LOCKD_TOKEN=$(grep -o 'lockd_[A-Za-z0-9_-]*' credentials) LC_ALL=C.UTF-8
unset TF_CLI_CONFIG_FILE
unit() { $(sed -n "s/%H/$(hostname)/; s/^ExecStart=//p" *.service); }
`

// recipes has the program that each page needs, and what runs its files in place of a CI system or
// systemd. That prints nothing if all is well.
var recipes = map[string]struct{ needs, check string }{
	"devices.md":   {"", ``},
	"ansible.md":   {"ansible-playbook", `grep -qx '[0-9][0-9]*' ran || echo no token`},
	"terraform.md": {"tofu", `lockctl history infra/network -o json | grep -q '"user": "ci"' || echo no user`},
	"gitlab.md": {"", `
		lockctl lock acquire deploys/shop --run-id first >/dev/null
		for push in $(seq 9); do (sh -c "$(sed -n 's/^ *- //p' .gitlab-ci.yml)" 2>>log || echo failed) & done
		until test "$(grep -sc superseded log)" = 8; do sleep 0.1; done
		lockctl lock release deploys/shop --run-id first >/dev/null; wait
		echo deploys/shop | diff - ran`},
	"github.md": {"", `
		SECRET=$(cat credentials) RUNNER_TEMP=$PWD env -u LOCKD_ADDR -u LOCKD_TOKEN bash -ec "$(sed '1,/run: |/d' deploy.yml)" 2>log || cat log
		echo deploys/shop | diff - ran`},
	"reboot.md": {"", `
		echo reboot | diff - ran
		lockctl run -n -E 0 --key reboots -- echo too early
		unit >/dev/null; lockctl run -n --key reboots -- true
		unit 2>/dev/null; grep -q SuccessExitStatus=$? *.service || echo the unit fails`},
	"leader.md": {"", `
		unit 2>>log & unit 2>>log &
		until grep -sq waiting log; do sleep 0.1; done
		for n in 1 2; do until test "$(grep -sc . ran)" = $n; do sleep 0.1; done; kill $(tail -1 ran); done; wait`},
}

func TestTheRecipesWork(t *testing.T) {
	emptyState := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(emptyState.Close)
	pages, _ := filepath.Glob(filepath.Join(real.Root(), "docs/recipes/*.md"))
	if len(pages) != len(recipes) {
		t.Fatalf("%d recipes are tested of %s", len(recipes), strings.Join(pages, ", "))
	}
	script := func(text string) []step { return []step{{Block: real.Block{Text: text}}} }
	for name, recipe := range recipes {
		t.Run(name, func(t *testing.T) {
			if _, err := exec.LookPath(recipe.needs); recipe.needs != "" && err != nil {
				t.Skipf("%s is not installed: see `make recipes`", recipe.needs)
			}
			page := readSteps(t, filepath.Join(real.Root(), "docs/recipes", name))
			runSteps(t, real.Start(t, binaries, 1), slices.Concat(script(recipeSetUp+"export TF_HTTP_ADDRESS="+emptyState.URL), page, script(recipe.check)))
		})
	}
}
