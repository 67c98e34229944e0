package clients

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"lockd/api"
	"lockd/test/real"
)

// In the tables below, # stands for the number of a node. Node # listens at 10.0.0.#, and 203.0.113.# is forwarded to
// it. The names locks and locks.corp.test lead to all nodes, and lock# and n#.corp.test to one.

// The CAs that a caller may trust: the output of "lockctl ca" on the first node, or that of a company.
const ownCA, companyCA = "own", "company"

// An outcome says for which callers a certificate is right.
type outcome int

const (
	forAll outcome = iota
	forSendersOfNames
	forNone
)

// A way is a host at which callers try to reach the cluster, and the only CA that they trust.
type way struct {
	host, trusts string
	want         outcome
}

// A layout configures the certificates of a cluster.
type layout struct {
	name, advertise, allowHost, tlsCert string
	ways                                []way
}

var layouts = []layout{
	{"own CA", "10.0.0.#", "locks,locks.corp.test,n#.corp.test,203.0.113.#", "", []way{
		{"10.0.0.#", ownCA, forAll}, {"203.0.113.#", ownCA, forAll}, {"n#.corp.test", ownCA, forAll},
		{"locks", ownCA, forAll}, {"locks.corp.test", ownCA, forAll}, {"Locks.Corp.Test.", ownCA, forAll},
	}},
	{"own CA and names", "lock#", "N#.Corp.Test.", "", []way{
		{"lock#", ownCA, forAll}, {"n#.corp.test", ownCA, forAll}, {"10.0.0.#", ownCA, forNone},
	}},
	{"company for the page", "10.0.0.#", "", "locks locks.corp.test", []way{
		{"10.0.0.#", ownCA, forAll}, {"locks", companyCA, forSendersOfNames},
		{"locks.corp.test", companyCA, forSendersOfNames}, {"Locks.Corp.Test.", companyCA, forSendersOfNames},
	}},
	{"company for the nodes' names", "N#.Corp.Test.", "10.0.0.#", "n#.corp.test locks", []way{
		{"n#.corp.test", companyCA, forAll}, {"locks", companyCA, forAll}, {"10.0.0.#", ownCA, forNone},
	}},
	{"company for the nodes' addresses", "10.0.0.#", "locks.corp.test", "10.0.0.#", []way{
		{"10.0.0.#", companyCA, forAll}, {"locks.corp.test", ownCA, forSendersOfNames},
	}},
	{"company for forwarded addresses", "n#.corp.test", "203.0.113.#", "203.0.113.#", []way{
		{"203.0.113.#", companyCA, forAll}, {"n#.corp.test", ownCA, forSendersOfNames},
	}},
}

// "make clients" tries our own clients with one layout, and "make certificates" all callers with each.
func TestTheCertificateDependsOnlyOnTheNameThatIsSent(t *testing.T) {
	t.Parallel()
	isFull := os.Getenv("LOCKD_TEST_ALL_CALLERS") != ""
	for _, l := range layouts {
		if !isFull && l.name != "company for the page" {
			continue
		}
		t.Run(l.name, func(t *testing.T) {
			inOwnNetwork(t, func() {
				versions, others := []string{"1.3"}, []caller(nil)
				if isFull {
					real.NeedTools(t, "certificates", "curl", "nginx", "chromium", "certutil")
					versions, others = []string{"1.3", "1.2"}, otherCallers
				}
				x := newCertifiedCluster(t, l)
				x.try("before", 1, versions, slices.Concat(ownCallers(), others))
				x.stop(1)
				x.try("after", 2, versions, ownCallers())
				x.shareNames(2, 3) // the others do not all try a name's next address
				x.try("after", 2, versions, others)
			})
		})
	}
}

// A certifiedCluster has the certificates of a layout. It needs inOwnNetwork.
type certifiedCluster struct {
	*namedCluster
	layout
	files       string
	credentials api.Credentials
	stops       map[int]func()
}

func numbered(text string, node int) string { return strings.ReplaceAll(text, "#", fmt.Sprint(node)) }

func newCertifiedCluster(t *testing.T, l layout) *certifiedCluster {
	x := &certifiedCluster{
		namedCluster: &namedCluster{trial: &trial{T: t}}, layout: l, files: t.TempDir(), stops: map[int]func(){},
	}
	company := x.issueCA("company", nil)
	x.save(companyCA, pemOf(company))
	x.save("key", x.output(binaries.Lockd(), "key"))
	x.shareNames(1, 2, 3)
	for node := 1; node <= 3; node++ {
		template := &x509.Certificate{
			Subject: pkix.Name{CommonName: "node"}, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
		}
		for host := range strings.FieldsSeq(numbered(l.tlsCert, node)) {
			if ip := net.ParseIP(host); ip != nil {
				template.IPAddresses = append(template.IPAddresses, ip)
			} else {
				template.DNSNames = append(template.DNSNames, host)
			}
		}
		certificate := x.issue(template, company)
		key, err := x509.MarshalPKCS8PrivateKey(certificate.PrivateKey)
		x.must(err)
		x.startNode(node, x.save(numbered("n#.pem", node),
			pemOf(certificate)+string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))))
	}
	ask := []string{binaries.Lockctl(), "--timeout=30s", "--addr=unix:" + filepath.Join(x.files, "s1")}
	real.Await(t, patience, "three members vote", func() bool {
		list, _ := exec.Command(ask[0], append(ask[1:], "member", "list")...).Output() // it fails at first
		return strings.Count(string(list), "voter") == 3
	})
	x.must(api.Unmarshal([]byte(x.output(append(ask, "user", "add", "ci", "--allow=lock *", "--file=-")...)), &x.credentials))
	x.save(ownCA, x.output(append(ask, "ca")...))
	return x
}

// startNode also gives the node its addresses. file has the company's certificate for it.
func (x *certifiedCluster) startNode(node int, file string) {
	ip, forwarded := numbered("10.0.0.#", node), numbered("203.0.113.#", node)
	x.output("ip", "address", "add", ip, "dev", "lo")
	x.output("ip", "address", "add", forwarded, "dev", "lo")
	x.zone.addresses.Store(numbered("lock#", node), ip)
	x.zone.addresses.Store(numbered("n#.corp.test", node), ip)
	listener, err := net.Listen("tcp", forwarded+":443")
	x.must(err)
	forwarder := real.NewProxy(x.T, listener, fmt.Sprintf("%s:%d", ip, 7410+node))
	direct, err := net.Listen("tcp", ip+":443")
	x.must(err)
	front := real.NewProxy(x.T, direct, fmt.Sprintf("%s:%d", ip, 7410+node))

	args := strings.Fields(numbered("--name=n# --data-dir=d# --socket=s# --cluster-key=key --log-level=error "+
		"--listen=:741# --advertise=https://"+x.advertise+":443 "+
		"--initial-cluster=n1=127.0.0.1:7421,n2=127.0.0.1:7422,n3=127.0.0.1:7423", node))
	if x.allowHost != "" {
		args = append(args, "--allow-host="+numbered(x.allowHost, node))
	}
	if x.tlsCert != "" {
		args = append(args, "--tls-cert="+file, "--tls-key="+file)
	}
	cmd := exec.Command(binaries.Lockd(), args...)
	cmd.Dir, cmd.Stderr = x.files, x.Output()
	exited, err := real.Spawn(cmd)
	x.must(err)
	x.stops[node] = func() {
		_ = cmd.Process.Kill() // it may be dead
		<-exited
		forwarder.Close()
		front.Close()
	}
	x.Cleanup(x.stops[node])
}

// stop returns when the other nodes have a leader.
func (x *certifiedCluster) stop(node int) {
	x.stops[node]()
	x.output(binaries.Lockctl(), "--timeout=30s", "--addr=unix:"+filepath.Join(x.files, "s2"), "list")
}

// shareNames points the names of the whole cluster to these nodes.
func (x *certifiedCluster) shareNames(nodes ...int) {
	var ips string
	for _, node := range nodes {
		ips += numbered("10.0.0.# ", node)
	}
	x.zone.addresses.Store("locks", ips)
	x.zone.addresses.Store("locks.corp.test", ips)
}

// try has each caller try each way. A caller that takes one address gets that of node.
func (x *certifiedCluster) try(when string, node int, versions []string, callers []caller) {
	for _, c := range callers {
		for _, version := range versions {
			for _, trusts := range []string{ownCA, companyCA} {
				ways := slices.DeleteFunc(slices.Clone(x.ways), func(w way) bool {
					return w.trusts != trusts || !c.canTry(w.host, version)
				})
				if len(ways) == 0 {
					continue
				}
				a := attempt{ca: filepath.Join(x.files, trusts), version: version, node: node}
				for _, w := range ways {
					a.hosts = append(a.hosts, w.host)
				}
				for i, failure := range c.run(x, a) {
					w := ways[i]
					cell := fmt.Sprintf("%s | %s | %s CA | TLS %s | %s the failover", c.name, w.host, trusts, version, when)
					want := w.want == forAll || w.want == forSendersOfNames && c.sendsName(w.host)
					x.Logf("cell | %s | %s | works: %v", x.name, cell, failure == "")
					if want != (failure == "") {
						x.Errorf("%s: %q, want it to work: %v", cell, failure, want)
					}
				}
			}
		}
	}
}

func (x *certifiedCluster) save(name, text string) (path string) {
	path = filepath.Join(x.files, name)
	x.must(os.WriteFile(path, []byte(text), 0o600))
	return path
}

func (x *certifiedCluster) output(command ...string) string {
	x.Helper()
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Stderr = x.Output()
	text, err := cmd.Output()
	x.must(err)
	return string(text)
}
