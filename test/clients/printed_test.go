package clients

import (
	"encoding/base64"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"lockd/api"
	"lockd/test/real"
)

// printers are the programs in testdata/printed. Their arguments are NAME, MODE and SECONDS. Each takes the lock
// "free" within SECONDS, tries NAME, and lets the first error end the process. With the MODE "all", it also prints
// each object and that error in all usual ways.
var printers = map[string][]string{
	"Go":         {"./printed"},
	"Python":     {python, "printed.py"},
	"TypeScript": {"node", "printed.mjs"},
	"Java":       {"java", "@java/printed.args"},
}

// runPrinter returns all output of a printer, for which the host "locks" is this machine.
func (x *trial) runPrinter(t *testing.T, language string, variables []string, args ...string) string {
	command := slices.Concat(x.withHosts(printers[language], "127.0.0.1"), args)
	cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
	cmd.Dir = drivers
	cmd.Env = slices.Concat(os.Environ(), x.env,
		[]string{"LOCKD_CREDENTIALS=" + real.Credentials(), "NO_PROXY=", "no_proxy="}, variables)
	output, err := cmd.CombinedOutput()
	if err == nil {
		t.Errorf("the program has not failed: %s", output)
	}
	return string(output)
}

// A secretSetting is an environment with a secret in it. want matches the error that it causes.
type secretSetting struct {
	name, want string
	variables  []string
}

const marker = "MARKER"

func (x *trial) secretSettings() []secretSetting {
	token, key := "lockd_"+strings.Repeat(marker, 8), "lockd_key_01234567."+strings.Repeat(marker, 7)
	credentials := func(address string) string {
		return fmt.Sprintf(`LOCKD_CREDENTIALS={"token":%q,"addresses":[%q]}`, x.token(), address)
	}
	closedPort := real.Ports(x.T, 1) // most clients pass over the proxy if they reach a node without it
	viaProxy := func(proxy string) []string {
		return []string{"HTTPS_PROXY=" + proxy, fmt.Sprint("LOCKD_ADDR=https://locks:", closedPort)}
	}
	proxy := x.startProxy()
	const inAddress, inFileName, unreachable = "an address contains", "LOCKD_CACERT", "proxy|locks:"
	return []secretSetting{
		{"valid", "occupied", nil},
		{"cut-off credentials", "cut off", []string{`LOCKD_CREDENTIALS={"token":"` + token}},
		{"token as credentials", "LOCKD_CREDENTIALS", []string{"LOCKD_CREDENTIALS=" + token}},
		{"key as credentials", "LOCKD_CREDENTIALS", []string{"LOCKD_CREDENTIALS=" + key}},
		{"credentials in base64", "LOCKD_CREDENTIALS", []string{"LOCKD_CREDENTIALS=eyJ0" + marker + "/w=="}},
		{"token as CA", inFileName, []string{"LOCKD_CACERT=" + token}},
		{"key as CA", inFileName, []string{"LOCKD_CACERT=" + key}},
		{"private key as CA", inFileName, []string{"LOCKD_CACERT=-----BEGIN PRIVATE KEY-----\n" + marker}},
		{"key as address", "an address is not a URL", []string{"LOCKD_ADDR=" + key}},
		{"password in the credentials' address", inAddress,
			[]string{"LOCKD_ADDR=", credentials(strings.Replace(x.Nodes[0].URL, "//", "//ci:"+marker+"@", 1))}},
		{"proxy refuses", unreachable, viaProxy(strings.Replace(proxy, "se%2Ecret", marker, 1))},
		{"proxy is down", unreachable, viaProxy(fmt.Sprint("http://ann:", marker, "@127.0.0.1:", closedPort))},
		{slashInPassword, unreachable, viaProxy(strings.Replace(proxy, "se%2Ecret", marker+"/x", 1))},
	}
}

// slashInPassword makes a parser take the user for the host, and the password for the port.
const slashInPassword = "slash in the proxy's password"

func (x *trial) token() string {
	var credentials api.Credentials
	x.must(api.Unmarshal([]byte(real.Credentials()), &credentials))
	return credentials.Token
}

func TestNoPrintedObjectShowsASecret(t *testing.T) {
	needDrivers(t)
	x := newTrial(t, nil, true)
	x.occupy(name)
	basic := base64.StdEncoding.EncodeToString([]byte("ann:" + marker))
	leak := regexp.MustCompile(`.{0,80}(` + marker + `|lockd_[\w-]{48}|` + basic + `)`)
	for _, setting := range x.secretSettings() {
		for language := range printers {
			if language == "Go" && setting.name == slashInPassword {
				continue // net/http would connect to a host called "http"
			}
			t.Run(setting.name+"/"+language, func(t *testing.T) {
				t.Parallel()
				seconds := "30"
				if strings.Contains(setting.want, "proxy") {
					seconds = "3" // the client tries for that long
				}
				output := x.runPrinter(t, language, setting.variables, name, "all", seconds)
				if found := leak.FindString(output); found != "" {
					t.Errorf("a secret is printed: %s", found)
				} else if !regexp.MustCompile(setting.want).MatchString(output) {
					t.Errorf("the output lacks %q: %.2000s", setting.want, output)
				}
			})
		}
	}
}
