package clients

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"lockd/api"
	"lockd/test/real"
)

// An attempt is one run of a caller, which trusts only the file ca and speaks only one version of TLS.
type attempt struct {
	ca, version string
	hosts       []string
	node        int
}

// urls has a URL for each host, at one node.
func (a attempt) urls() (urls []string) {
	for _, host := range a.hosts {
		urls = append(urls, "https://"+numbered(host, a.node)+"/livez")
	}
	return urls
}

// A caller is a program that connects with TLS.
type caller struct {
	name string
	// run returns a text for each host, which is empty if the call has worked.
	run       func(*certifiedCluster, attempt) []string
	canTry    func(host, version string) bool
	sendsName func(host string) bool
}

func triesAll(_, _ string) bool      { return true }
func isName(host string) bool        { return net.ParseIP(numbered(host, 1)) == nil }
func isDotted(host string) bool      { return isName(host) && strings.Contains(host, ".") }
func triesNames(host, _ string) bool { return isName(host) }

// triesNoFinalDot is for programs that refuse such a host, or send it with the dot, which RFC 6066 and Go forbid.
func triesNoFinalDot(host, _ string) bool { return !strings.HasSuffix(host, ".") }

var otherCallers = []caller{
	{"curl", callWithCurl, triesAll, isName},
	{"Chromium", callWithChromium, triesNoFinalDot, isName},
	{"nginx", callWithNginx("on"), triesPlainNames, isName},
	{"nginx without proxy_ssl_server_name", callWithNginx("off"), triesPlainNames, func(string) bool { return false }},
	{"Java's HttpClient", callWithJava("client"), triesNoFinalDot, isName},
	{"Java's HttpsURLConnection", callWithJava("connection"), triesNoFinalDot, isDotted},
}

// triesPlainNames is for nginx, which checks only DNS names.
func triesPlainNames(host, version string) bool {
	return triesNames(host, version) && triesNoFinalDot(host, version)
}

func ownCallers() []caller {
	onlyNewest := func(_, version string) bool { return version == "1.3" } // Go has no setting for the version
	all := []caller{{"lockctl", callWithLockctl, onlyNewest, isName}}
	for _, language := range languages {
		c := caller{language.name, callWithDriver(language.command), triesAll, isName}
		if language.name == "Go" {
			c.canTry = onlyNewest
		}
		all = append(all, c)
	}
	return all
}

// variables configure our own clients, except for the addresses.
func (x *certifiedCluster) variables(a attempt) []string {
	text, err := api.Marshal(api.Credentials{Token: x.credentials.Token})
	x.must(err)
	openssl := x.save("openssl.cnf", "openssl_conf = a\n[a]\nssl_conf = b\n[b]\nsystem_default = c\n[c]\n"+
		"MaxProtocol = TLSv"+a.version+"\n")
	return []string{
		"PYTHONPATH=site", "LOCKD_CREDENTIALS=" + string(text), "LOCKD_CACERT=" + a.ca, "HTTPS_PROXY=", "https_proxy=",
		"OPENSSL_CONF=" + openssl, "NODE_OPTIONS=--tls-max-v" + a.version,
		"JDK_JAVA_OPTIONS=-Djdk.tls.client.protocols=TLSv" + a.version,
	}
}

// addressesAt returns the addresses of all nodes.
func addressesAt(host string) []string {
	url := "https://" + host + ":443"
	return slices.Compact([]string{numbered(url, 1), numbered(url, 2), numbered(url, 3)})
}

func callWithDriver(command []string) func(*certifiedCluster, attempt) []string {
	return func(x *certifiedCluster, a attempt) (failures []string) {
		x.env = x.variables(a)
		x.command, _ = x.withNameServer(command...)
		d := x.console()
		for _, host := range a.hosts {
			line := d.do(step{
				Do: "lock", Client: host, Config: options{"addresses": addressesAt(host)},
				Options: options{"shared": true, "wait": 5},
			}).next()
			failures = append(failures, regexp.MustCompile(`^held .*`).ReplaceAllString(line, ""))
		}
		x.must(d.in.Close())
		return failures
	}
}

// call runs a program with a name server. The failure is empty if it has succeeded.
func (x *certifiedCluster) call(env []string, command ...string) (output, failure string) {
	ctx, cancel := context.WithTimeout(x.Context(), patience)
	defer cancel()
	command, _ = x.withNameServer(command...)
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	var messages strings.Builder
	cmd.Env, cmd.Stderr = append(os.Environ(), env...), &messages
	text, err := cmd.Output()
	if err != nil {
		failure = fmt.Sprint(err, ": ", &messages)
	}
	return string(text), failure
}

func callWithLockctl(x *certifiedCluster, a attempt) (failures []string) {
	for _, host := range a.hosts {
		_, failure := x.call(x.variables(a), binaries.Lockctl(), "--timeout=5s",
			"--addr="+strings.Join(addressesAt(host), ","), "run", "-n", "--shared", name, "--", "true")
		failures = append(failures, failure)
	}
	return failures
}

func callWithCurl(x *certifiedCluster, a attempt) (failures []string) {
	for _, url := range a.urls() {
		_, failure := x.call(nil, "curl", "-fsS", "--noproxy", "*", "--cacert", a.ca, "--tls-max", a.version, url)
		failures = append(failures, failure)
	}
	return failures
}

// failuresIn reads the results of a program that reports each call as [ok] or [CAUSE].
func (x *certifiedCluster) failuresIn(a attempt, output, failure string) (failures []string) {
	for _, result := range regexp.MustCompile(`\[(.*)\]`).FindAllStringSubmatch(output, -1) {
		failures = append(failures, strings.TrimPrefix(result[1], "ok"))
	}
	if len(failures) != len(a.hosts) {
		x.Fatalf("want %d results: %s %s", len(a.hosts), output, failure)
	}
	return failures
}

func callWithJava(kind string) func(*certifiedCluster, attempt) []string {
	return func(x *certifiedCluster, a attempt) []string {
		command := []string{"java", "-Djdk.tls.client.protocols=TLSv" + a.version, "testdata/Fetch.java", kind, a.ca}
		output, failure := x.call(nil, append(command, a.urls()...)...)
		return x.failuresIn(a, output, failure)
	}
}

func callWithChromium(x *certifiedCluster, a attempt) []string {
	home := x.TempDir()
	store := filepath.Join(home, ".pki", "nssdb")
	x.must(os.MkdirAll(store, 0o700))
	x.output("certutil", "-d", "sql:"+store, "-N", "--empty-password")
	x.output("certutil", "-d", "sql:"+store, "-A", "-t", "C,,", "-n", "ca", "-i", a.ca)
	page := x.save("page.html", fmt.Sprintf(`<script type="module">
		const urls = %q.split(" ");
		const results = await Promise.all(urls.map((url) => fetch(url, {mode: "no-cors"}).then(() => "ok", String)));
		document.documentElement.textContent = results.map((result) => "[" + result + "]\n").join("");
		</script>`, strings.Join(a.urls(), " ")))
	output, failure := x.call([]string{"HOME=" + home}, "chromium", "--headless", "--no-sandbox", "--no-proxy-server",
		"--disable-background-networking", "--disable-component-update", "--ssl-version-max=tls"+a.version,
		"--virtual-time-budget=20000", "--dump-dom", "file://"+page)
	return x.failuresIn(a, output, failure)
}

func callWithNginx(sendsName string) func(*certifiedCluster, attempt) []string {
	return func(x *certifiedCluster, a attempt) (failures []string) {
		dir, address := x.TempDir(), x.newIP()+":80"
		config := "daemon off; master_process off; user root root; pid pid; events {} http { access_log off; "
		for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
			config += kind + "_temp_path .; "
		}
		config += fmt.Sprintf("proxy_ssl_verify on; proxy_ssl_trusted_certificate %q; proxy_ssl_protocols TLSv%s; "+
			"proxy_ssl_server_name %s; server { listen %s; ", a.ca, a.version, sendsName, address)
		for i, url := range a.urls() {
			config += fmt.Sprintf("location = /%d { proxy_pass %s; } ", i, url)
		}
		command, _ := x.withNameServer("nginx", "-p", dir, "-e", "stderr", "-c", x.save("nginx.conf", config+"}}"))
		cmd := exec.Command(command[0], command[1:]...)
		cmd.Stderr = x.Output()
		exited, err := real.Spawn(cmd)
		x.must(err)
		defer func() { x.must(cmd.Process.Kill()); <-exited }()
		for i := range a.hosts {
			var response *http.Response
			real.Await(x.T, patience, "nginx responds", func() bool {
				response, err = http.Get(fmt.Sprintf("http://%s/%d", address, i))
				return err == nil
			})
			_, err = io.Copy(io.Discard, response.Body)
			x.must(cmp.Or(err, response.Body.Close()))
			failures = append(failures, strings.TrimPrefix(response.Status, "200 OK"))
		}
		return failures
	}
}
