package lockctl

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"lockd/test/badnode"
	"lockd/test/real"
)

// These tests run the recipes whose tools do not fail over by themselves.

// failingNode returns the URL of a node that fails at the worst moments. Each acquire and each release
// needs failures+1 attempts. A failed acquire is applied without a response, and a failed release is dropped.
func failingNode(t *testing.T, cluster *real.Cluster, failures int) string {
	var mu sync.Mutex
	attempts := make(map[string]int)
	mustFail := func(path string) bool {
		mu.Lock()
		defer mu.Unlock()
		attempts[path]++
		return attempts[path]%(failures+1) != 0
	}
	return badnode.Proxy(func(node http.Handler, w http.ResponseWriter, r *http.Request) {
		isAcquire := r.URL.Path == "/v1/locks/acquire" || r.URL.Path == "/v1/terraform/lock"
		isRelease := r.URL.Path == "/v1/locks/release" || r.URL.Path == "/v1/terraform/unlock"
		isCommand := isAcquire || isRelease
		if !isCommand || !mustFail(r.URL.Path) {
			node.ServeHTTP(w, r)
			return
		}
		if isAcquire {
			node.ServeHTTP(httptest.NewRecorder(), r)
		}
		panic(http.ErrAbortHandler)
	})(t, cluster.Leader().URL)
}

func TestOpenTofuLeavesNoLockWhenNodesFail(t *testing.T) {
	cluster := tofuCluster(t)
	// The first address is down. By default, OpenTofu gives up after three attempts.
	addresses := fmt.Sprintf(`["http://127.0.0.1:%d", %q]`, real.Ports(t, 1), failingNode(t, cluster, 3))
	setUp := shellSteps(recipeSetUp + fmt.Sprintf(`jq '.addresses = %s' credentials >failing
		export LOCKD_CREDENTIALS=failing TF_HTTP_ADDRESS=%s TF_HTTP_RETRY_WAIT_MIN=0`,
		addresses, serveUntilCleanup(t, noState)))
	page := readSteps(t, filepath.Join(real.Root(), "docs/recipes/terraform.md"))
	apply := slices.IndexFunc(page, func(s step) bool { return strings.HasPrefix(s.Text, "tofu apply") })
	runSteps(t, cluster, slices.Concat(setUp, page[:apply+1], shellSteps("lockctl run -n infra/network -- true")))
}

func TestTheRecipesWorkWhenANodeFailsDuringAPlay(t *testing.T) {
	needProgram(t, "ansible-playbook")
	cluster := real.Start(t, binaries, 1)
	page := readSteps(t, filepath.Join(real.Root(), "docs/recipes/ansible.md"))
	playbooks := slices.DeleteFunc(page, func(s step) bool { return s.Language != "yaml" })
	setUp := shellSteps(recipeSetUp + outcomeHelpers + playSetUp + `
		export ANSIBLE_REMOTE_TMP=$PWD/tmp ANSIBLE_PYTHON_INTERPRETER=/usr/bin/python3
		sed -i 's/^\( *\)retries:.*/&\n\1delay: 0/' migrate.yml http.yml
		LOCKD_ADDR=` + failingNode(t, cluster, 1))
	steps := slices.Concat(playbooks, setUp)
	for _, playbook := range []string{"migrate.yml", "http.yml"} {
		steps = slices.Concat(steps,
			shellCheck("judge migration play "+playbook, "green migrate free succeeded=true failures=0"))
		if real.Long() {
			steps = slices.Concat(steps,
				shellCheck("FAIL=migrate judge migration play "+playbook,
					"red migrate free succeeded=false failures=1"))
		}
	}
	runSteps(t, cluster, steps)
}

func TestTheRecipesWorkWhenANodeFailsDuringUnlock(t *testing.T) {
	cluster := real.Start(t, binaries, 1)
	jobs := gitLabJobs(t, filepath.Join(real.Root(), "docs/recipes/handover.md"))
	runSteps(t, cluster, slices.Concat(jobs, shellCheck(`
		FAIL=migrate job 1 migrate
		LOCKD_ADDR=`+failingNode(t, cluster, 1)+` job 1 unlock; report "unlock $?"
		is_free || echo still held`, "unlock 0: migrate")))
}
