package lockctl

import (
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"

	"lockd/test/real"
)

// tofuSetUp prepares a configuration whose apply kills OpenTofu if CRASH is set. LOCK_URL is a node.
const tofuSetUp = `
cat >main.tf <<'EOF'
terraform {
  backend "http" {}
}
resource "terraform_data" "work" {
  provisioner "local-exec" { command = "test -z \"$CRASH\" || kill -KILL $PPID" }
}
EOF
token() { lockctl user add $1 --allow "$2" --file $1 >/dev/null 2>&1; grep -o 'lockd_[A-Za-z0-9_-]*' $1; }
unset TF_CLI_CONFIG_FILE
export TF_CLI_ARGS=-no-color TF_HTTP_USERNAME=ci TF_HTTP_PASSWORD=$(token ci 'lock infra')
export TF_HTTP_LOCK_ADDRESS=$LOCK_URL/v1/terraform/lock?ref=infra
export TF_HTTP_UNLOCK_ADDRESS=$LOCK_URL/v1/terraform/unlock?ref=infra
`

// tofuCluster skips the test without OpenTofu.
func tofuCluster(t *testing.T) *real.Cluster {
	needProgram(t, "tofu")
	return real.Start(t, binaries, 1)
}

// runTofu runs a script after tofuSetUp, and compares its output with want as that of a page.
func runTofu(t *testing.T, cluster *real.Cluster, lockURL, stateURL, script, want string) {
	script = fmt.Sprintf("export LOCK_URL=%s TF_HTTP_ADDRESS=%s%s%s", lockURL, stateURL, tofuSetUp, script)
	runSteps(t, cluster, []step{{Block: real.Block{Text: script}, output: &real.Block{Text: want}}})
}

// serveUntilCleanup returns the URL of a server that runs until the test ends.
func serveUntilCleanup(t *testing.T, handler http.Handler) string {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}

// noState is a state server that has no state and forgets what it gets.
var noState = http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})

func TestOpenTofuForceUnlocksAfterACrash(t *testing.T) {
	cluster := tofuCluster(t)
	runTofu(t, cluster, cluster.Leader().URL, serveUntilCleanup(t, noState), `
		crash() { { CRASH=1 tofu apply -auto-approve; } >/dev/null 2>&1; tofu plan 2>&1 | sed -n 's/.*ID=//p'; }
		unlock() { tofu force-unlock -force $1 2>&1 | grep -o 'successfully unlocked\|code [0-9]*'; }
		tofu init >/dev/null
		id=$(crash)
		unlock typo
		unlock $id
		id=$(crash)
		TF_HTTP_PASSWORD=$(token bob 'lock infra') unlock $id
		TF_HTTP_PASSWORD=$(token ann 'break infra') unlock $id
		tofu apply -auto-approve | grep -o 'Apply complete'
		lockctl history infra -o plain | grep -o -w 'released\|broken'`,
		"code 409\nsuccessfully unlocked\ncode 403\nsuccessfully unlocked\nApply complete\nreleased\nbroken\nreleased")
}

func TestOpenTofuRepeatsAnUnlockWhoseResponseIsLost(t *testing.T) {
	cluster := tofuCluster(t)
	node, _ := url.Parse(cluster.Leader().URL)
	var unlocks, writesWithID atomic.Int32
	proxy := httputil.NewSingleHostReverseProxy(node)
	proxy.ModifyResponse = func(response *http.Response) error {
		if response.Request.Method == "UNLOCK" && unlocks.Add(1) == 1 {
			response.StatusCode = http.StatusBadGateway
		}
		return nil
	}
	state := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost && r.URL.Query().Has("ID") {
			writesWithID.Add(1)
		}
	})
	runTofu(t, cluster, serveUntilCleanup(t, proxy), serveUntilCleanup(t, state),
		`tofu init >/dev/null && tofu apply -auto-approve >/dev/null && echo applied`, "applied")
	if unlocks.Load() != 2 {
		t.Errorf("OpenTofu sent %d unlocks, want 2", unlocks.Load())
	}
	if writesWithID.Load() == 0 {
		t.Error("the state server got no ID, but the recipe warns of that")
	}
}

func TestOpenTofuTrustsOnlyTheCAsOfItsSetting(t *testing.T) {
	cluster := tofuCluster(t)
	state := httptest.NewTLSServer(noState)
	t.Cleanup(state.Close)
	stateCA := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: state.Certificate().Raw})
	runTofu(t, cluster, cluster.Leader().URL, state.URL, `
		echo '`+string(stateCA)+`' >system.pem
		export SSL_CERT_FILE=$PWD/system.pem
		try() { tofu init -reconfigure 2>&1 | tr '\n' ' ' | grep -o 'successfully initialized\|unknown authority'; }
		try
		ca=$(lockctl ca --addr unix:`+cluster.Leader().Socket()+`)
		TF_HTTP_CLIENT_CA_CERTIFICATE_PEM=$ca try
		TF_HTTP_CLIENT_CA_CERTIFICATE_PEM=$(echo "$ca"; cat system.pem) try`,
		"successfully initialized\nunknown authority\nsuccessfully initialized")
}

// cancelDuringACall cancels job.sh while a provider works, and prints how the providers exited.
const cancelDuringACall = `
cat >main.tf <<'EOF'
terraform {
  required_providers {
    external = { source = "registry.terraform.io/hashicorp/external" }
  }
}
data "external" "call" { program = ["sh", "-c", "touch called; read line <finish; echo {}"] }
EOF
unset TF_CLI_CONFIG_FILE
export CHECKPOINT_DISABLE=1
tofu init -plugin-dir "$plugins" >/dev/null || exit
mkfifo finish; exec 3<>finish
TF_LOG=debug bash job.sh >out 2>log &
await 'test -e called'
kill $(pgrep -P $!); await 'grep "Interrupt received" out'
echo >&3; wait
grep -o 'plugin process exited\|signal: terminated' log | sort -u`

func TestOpenTofuStopsItsProviderItselfWhenCancelled(t *testing.T) {
	plugins := filepath.Join(real.Root(), "build/tofu/plugins")
	if _, err := os.Stat(plugins); err != nil {
		skipMissing(t, "a provider for OpenTofu")
	}
	recipe := readSection(t, filepath.Join(real.Root(), "docs/recipes/terraform.md"), "With lockctl run")
	runSteps(t, tofuCluster(t), slices.Concat(shellSteps(fmt.Sprintf("plugins=%q", plugins)), saveAsJob(recipe[0]),
		shellCheck(cancelDuringACall, "plugin process exited")))
}
