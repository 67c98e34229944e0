package lockctl

import (
	"net/http"
	"net/http/httptest"
	"os"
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
unit() { $(sed -n "s/^ExecStart=//p" *.service); }
`

// recipes has the program that each page needs, and what runs its files in place of a CI system or
// systemd. That prints nothing if all is well.
var recipes = map[string]struct{ needs, check string }{
	"terraform.md": {"tofu", `lockctl history infra/network -o json | grep -q '"user": "ci"' || echo no user`},
	"reboot.md": {"curl", `
		printf 'enable reboot-done.service\nreboot\n' | diff - ran
		lockctl run -n shop/reboot -- echo too early 2>/dev/null; test $? = 75
		tail -2 reboot-done.sh | sh >/dev/null; lockctl run -n shop/reboot -- true`},
	"leader.md": {"", `
		unit 2>>log & unit 2>>log &
		until grep -sq waiting log; do sleep 0.1; done
		for n in 1 2; do until test "$(grep -sc . ran)" = $n; do sleep 0.1; done; kill $(tail -1 ran); done; wait`},
}

// ciSystems is like recipes, for the files in docs/lockctl/deploys.md.
var ciSystems = map[string]struct{ needs, check string }{
	"GitLab": {"", `
		lockctl lock acquire --persistent prod/shop --run-id first >/dev/null
		for push in $(seq 9); do
			(CI_PIPELINE_IID=$push sh -c "$(sed -n '/script:/,$s/^ *- //p' .gitlab-ci.yml)" 2>>log; echo $? >>codes) &
		done
		until test "$(grep -sc superseded log)" = 8; do sleep 0.1; done
		lockctl lock release prod/shop --run-id first >/dev/null; wait
		test $(grep -cx 75 codes),$(grep -cx 0 codes) = 8,1 || cat codes
		grep allow_failure .gitlab-ci.yml
		lockctl why prod/shop | grep -q 'granted is 9' || echo the newest build has not run
		echo prod/shop | diff - ran`},
	"GitHub": {"", `
		sed '1,/run: |/d' deploy.yml >step.sh; export SECRET=$(cat credentials) RUNNER_TEMP=$PWD
		step='env --default-signal=INT -u LOCKD_ADDR -u LOCKD_TOKEN GITHUB_RUN_NUMBER=7 bash -e step.sh'
		lockctl lock acquire --persistent prod/shop --run-id first >/dev/null
		mkdir older; RUNNER_TEMP=older $step 2>older/log & older=$!; await 'grep waiting older/log'
		$step 2>log & await 'grep waiting log'; kill -INT $! # as the runner cancels a step
		wait $older; test $? = 75 || echo the run that gave up is not red
		await 'lockctl list prod/shop -o plain | cut -f4 | grep -x 0'
		lockctl lock release prod/shop --run-id first >/dev/null; wait
		$step 2>log || cat log
		echo prod/shop | diff - ran`},
	"Jenkins": {"pgrep", jenkinsCheck},
}

// recipesWithServers are the pages that need more than one node and a shell.
var recipesWithServers = map[string]struct {
	needs string
	test  func(t *testing.T, page string)
}{
	"chat.md":     {"curl", testChat},
	"handover.md": {"jq", testHandover},
	"haproxy.md":  {"haproxy", testHAProxy},
	"nginx.md":    {"nginx", testNginx},
	"spring.md":   {"javac", testSpring},
}

// recipesWithTargets are the pages that need sshd or databases. They keep the CPUs busy, so they do not
// run beside the others.
var recipesWithTargets = map[string]func(t *testing.T, page string){
	"ansible.md":    testAnsible,
	"daemons.md":    testDaemons,
	"dispatcher.md": testDispatcher,
	"fencing.md":    testFencing,
}

// jenkinsCheck runs the sh step of the Jenkinsfile. abort signals the processes of a step as Jenkins's
// ProcessTree.killRecursively does: children first, each once, with one deadline for all to exit.
const jenkinsCheck = `
	sed -n "s/^ *sh script: '\(.*\)'$/\1/p" Jenkinsfile >script.sh
	export LOCKD_CREDENTIALS=$PWD/credentials BUILD_URL=https://ci.example.com/job/shop/7/ BUILD_NUMBER=7
	build() { rm -f started; env -u LOCKD_ADDR -u LOCKD_TOKEN sh -xe script.sh >log 2>&1 & step=$!; }
	tree() { for child in $(pgrep -P $1); do tree $child; done; echo $1; }
	abort() {
		ticks=5
		for pid in $(tree $step); do
			kill $pid
			while test -e /proc/$pid && ((ticks-- > 0)); do sleep 0.1; done
		done
		wait $step
	} 2>/dev/null
	next() { lockctl run --wait 10s prod/shop -- "$@" 2>next.log || echo "after an abort: $* fails: $(cat next.log)"; }

	build; wait $step || cat log
	lockctl history prod/shop -o json | grep -q $BUILD_URL || echo no link to the build
	lockctl lock acquire --persistent prod/shop --run-id first >/dev/null
	build; await 'grep waiting log'; abort
	await 'lockctl list prod/shop -o plain | cut -f4 | grep -x 0'
	lockctl lock release prod/shop --run-id first >/dev/null
	echo prod/shop | diff - ran

	printf '%s\n' '#!/bin/sh' 'clean() { trap "" TERM; sleep 1; touch cleaned; exit 1; }' \
		'trap clean TERM; touch started; for i in $(seq 60); do sleep 1; done' >deploy.sh
	build; await 'test -e started'; abort; next test -e cleaned
	printf '#!/bin/sh\ntrap "" TERM; echo $$ >started; exec sleep 60\n' >deploy.sh
	build; await 'test -s started'; abort; next test ! -e /proc/$(cat started)`

func shellSteps(text string) []step { return []step{{Block: real.Block{Text: text}}} }

// shellCheck returns a step that must print want, which is compared like the output on a page.
func shellCheck(text, want string) []step {
	return []step{{Block: real.Block{Text: text}, output: &real.Block{Text: want}}}
}

// readSection returns the steps between a heading of the page and the next heading.
func readSection(t *testing.T, page, heading string) []step {
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, found := strings.Cut(string(text), "## "+heading+"\n")
	if !found {
		t.Fatalf("%s has no heading %q", page, heading)
	}
	section, _, _ := strings.Cut(rest, "\n##")
	first := strings.Count(before, "\n") + 2
	last := first + strings.Count(section, "\n")
	return slices.DeleteFunc(readSteps(t, page), func(s step) bool { return s.Line < first || s.Line > last })
}

// saveAsJob returns a step that writes the commands of s to job.sh.
func saveAsJob(s step) []step { return shellSteps("cat >job.sh <<'EOF'\n" + s.Text + "EOF") }

func TestTheRecipesWork(t *testing.T) {
	emptyState := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(emptyState.Close)
	pages, _ := filepath.Glob(filepath.Join(real.Root(), "docs/recipes/*.md"))
	pages = slices.DeleteFunc(pages, func(page string) bool { return filepath.Base(page) == "php.md" }) // see test/e2e
	if tested := len(recipes) + len(recipesWithServers) + len(recipesWithTargets); len(pages) != tested {
		t.Fatalf("%d recipes are tested of %s", tested, strings.Join(pages, ", "))
	}
	for name, recipe := range recipes {
		t.Run(name, func(t *testing.T) {
			needProgram(t, recipe.needs)
			page := readSteps(t, filepath.Join(real.Root(), "docs/recipes", name))
			setUp := shellSteps(recipeSetUp + "export TF_HTTP_ADDRESS=" + emptyState.URL)
			if name == "terraform.md" {
				setUp[0].Text += " LOCKD_CREDENTIALS=$PWD/credentials; unset LOCKD_ADDR LOCKD_TOKEN"
			}
			runSteps(t, real.Start(t, binaries, 1), slices.Concat(setUp, page, shellSteps(recipe.check)))
		})
	}
	for name, system := range ciSystems {
		t.Run(name, func(t *testing.T) {
			needProgram(t, system.needs)
			page := readSteps(t, filepath.Join(real.Root(), "docs/lockctl/deploys.md"))
			isFile := func(s step) bool { return s.Language == "yaml" || s.Language == "groovy" }
			page = slices.DeleteFunc(page, func(s step) bool { return !isFile(s) })
			runSteps(t, real.Start(t, binaries, 1), slices.Concat(shellSteps(recipeSetUp), page, shellSteps(system.check)))
		})
	}
	for name, test := range recipesWithTargets {
		t.Run(name, func(t *testing.T) {
			needProgram(t, "pgrep")
			test(t, filepath.Join(real.Root(), "docs/recipes", name))
		})
	}
	for name, recipe := range recipesWithServers {
		t.Run(name, func(t *testing.T) {
			t.Parallel() // they mostly wait
			needProgram(t, recipe.needs)
			recipe.test(t, filepath.Join(real.Root(), "docs/recipes", name))
		})
	}
}
