package lockctl

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"lockd/test/real"
)

// outcomeHelpers are shell functions. "judge REF CMD" prints whether CMD has succeeded, which programs it
// has run, and what the cluster has recorded. The program that $FAIL names fails.
const outcomeHelpers = `
for name in migrate deploy; do printf '#!/bin/sh\necho %s >>ran; test "$FAIL" != %s\n' $name $name >$name.sh; done
judge() {
	: >ran
	lockctl resource set $1 --expect 1h >/dev/null
	if "${@:2}" </dev/null >>log 2>&1; then result=green; else result=red; fi
	echo $result $(cat ran) $(lockctl resource list -o json |
		jq -r '.resources[] | "\(.state) succeeded=\(has("succeeded_at")) failures=\(.failures // 0)"')
	lockctl resource remove $1 &>/dev/null
}`

// saveAs returns a step that writes the first visible step that contains text to a file.
func saveAs(t *testing.T, file string, page []step, text string) []step {
	i := slices.IndexFunc(page, func(s step) bool { return s.Language != "hidden" && strings.Contains(s.Text, text) })
	if i < 0 {
		t.Fatalf("no step contains %q", text)
	}
	return shellSteps(fmt.Sprintf("cat >%s <<'EOF'\n%sEOF", file, page[i].Text))
}

const playSetUp = `
echo '[{hosts: localhost, gather_facts: false, tasks: [command: ./deploy.sh]}]' >site.yml
play() { ansible-playbook -i localhost, -c local -e lockd=$LOCKD_ADDR $1; }`

func TestTheRecipesWorkWhenAPlayFails(t *testing.T) {
	needProgram(t, "ansible-playbook")
	page := readSteps(t, filepath.Join(real.Root(), "docs/recipes/ansible.md"))
	whole := saveAs(t, "whole", page, "site.yml")
	playbooks := slices.DeleteFunc(page, func(s step) bool { return s.Language != "yaml" })
	setUp := shellSteps(recipeSetUp + outcomeHelpers + playSetUp +
		"\nexport ANSIBLE_REMOTE_TMP=$PWD/tmp ANSIBLE_PYTHON_INTERPRETER=/usr/bin/python3")
	steps := slices.Concat(setUp, whole, playbooks)
	// Each play is a step of its own, because together they can exceed stepTime on a busy machine.
	for _, play := range []struct{ program, command string }{
		{"deploy", "judge prod/shop sh whole"},
		{"migrate", "judge migration play migrate.yml"},
		{"migrate", "judge migration play http.yml"},
	} {
		steps = slices.Concat(steps,
			shellCheck(play.command, "green "+play.program+" free succeeded=true failures=0"),
			shellCheck("FAIL="+play.program+" "+play.command, "red "+play.program+" free succeeded=false failures=1"))
	}
	runSteps(t, real.Start(t, binaries, 1), steps)
}
