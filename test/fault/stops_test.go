package fault

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockd/test/real"
)

// These tests follow OPERATIONS.md while something is wrong. Its steps must stop the operator before they do harm.

// steps returns the instructions of a section of OPERATIONS.md, from the step with the number first on.
func (s *site) steps(title, first string) []instruction {
	page, err := os.ReadFile(filepath.Join(real.Root(), "docs", "OPERATIONS.md"))
	if err != nil {
		s.t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n## "+title+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	_, section, found := strings.Cut(section, "\n"+first+". ")
	if !found {
		s.t.Fatalf("%q has no step %s", title, first)
	}
	return s.instructions(section)
}

func (s *site) followAll(steps []instruction) {
	for _, i := range steps {
		s.follow(i)
	}
}

// followUntil follows the steps until a command fails with these words. The test fails if none does.
func (s *site) followUntil(words string, steps []instruction) {
	s.t.Helper()
	for _, i := range steps {
		for _, name := range i.machines {
			command, output, ok := adaptations.Replace(i.command), "", false
			real.Await(s.t, 3*time.Minute, command, func() bool {
				output, ok = s.machines[name].run(command)
				return ok || !i.polls || strings.Contains(output, words)
			})
			s.t.Logf("%s$ %s\n%s", name, command, output)
			if !ok && strings.Contains(output, words) {
				return
			}
			if !ok {
				s.t.Fatalf("the command must succeed, or fail with %q", words)
			}
		}
	}
	s.t.Fatalf("no command has failed with %q", words)
}

// newJobsWork shows that clients accept n2 and n3, and that new jobs print nothing, whichever node they try first.
const newJobsWork = `n4$ job() { lockctl --credentials ci.lockd "$@" run prod/x -- true 2>&1 || echo failed; }
	n4$ said=$(job --addr https://10.0.0.2:7410; job --addr https://10.0.0.3:7410; for i in {1..10}; do job; done)
	n4$ echo "$said"; test -z "$said"
	n1$ test -z "$(lockctl key list -o plain)"`

func TestOperationsStopAtAWrongCertificate(t *testing.T) {
	const (
		lacksChain   = `n4$ issue company-ca && cp leaf.crt node.crt`
		lacksAddress = `n4$ names=subjectAltName=DNS:n1.test issue company-ca`
		lacksAnyName = `n4$ names=subjectAltName=IP:10.0.0.99 issue company-ca`
		correct      = `n4$ issue company-ca`
		expiresSoon  = `n4$ issue company-ca -days 3
			n1,n2,n3$ install -o lockd -m 600 node.crt node.key /etc/lockd/
			n1? refused 'of n1 expires.*of n2 expires.*of n3 expires' lockctl check`
	)
	s := newThreeMembers(t)
	s.run("n4$ make install\n" + certificateTools + jobStarts)
	stopsAt := func(mistake, words string, steps []instruction) {
		t.Helper()
		s.run(mistake)
		s.followUntil(words, steps)
		s.run("n2$ systemctl reboot\nn2? lockctl check --serving\n" + newJobsWork)
	}

	adoption := s.steps("Use your own certificates", "1")
	stopsAt(lacksChain, "unknown authority", adoption)
	stopsAt(lacksAnyName, "clients refuse", adoption)
	s.run(correct)
	s.followAll(adoption)

	renewal := s.steps("Rotate certificates", "2") // the CA stays
	s.run(expiresSoon)
	stopsAt(lacksChain, "unknown authority", renewal)
	stopsAt(lacksAddress, "clients refuse", renewal)
	s.run(correct)
	s.followAll(renewal)
	s.run(jobFinishes + "\nn4$ ! grep . job.log")
}

// allMoveWithoutN2 gives each node the new addresses of all others, as "Move to new addresses" says.
const allMoveWithoutN2 = `n1,n3$ move() { systemctl stop lockd && ip -4 addr flush dev eth0 && ip addr add $1/24 dev eth0; }
	n1,n3$ configure() { printf 'peer-advertise: %s:7411\npeer: %s\n' $1 $2 >>/etc/lockd/lockd.yaml; }
	n1$ move 10.0.0.11 && configure 10.0.0.11 n2=10.0.0.12:7411,n3=10.0.0.13:7411
	n3$ move 10.0.0.13 && configure 10.0.0.13 n1=10.0.0.11:7411,n2=10.0.0.12:7411
	n1,n3$ systemctl start lockd
	n1,n3? lockctl check --serving`

func TestOperationsStopWhileANodeIsDown(t *testing.T) {
	s := newThreeMembers(t)
	s.run(`n2$ systemctl stop lockd
		n1,n3$ state() { cat /run/lockd.pid /etc/lockd/lockd.yaml /var/lib/lockd/cluster.key; }; before=$(state)`)
	for _, steps := range [][]instruction{
		s.steps("Replace a machine", "1"),
		s.steps("Reboot the nodes", "2"), // n2 has failed while n1 was patched
		s.steps("Move to new addresses", "1"),
		s.steps("Rotate the cluster key", "1"),
	} {
		s.followUntil("n2 does not answer", steps)
		s.run(`n1,n3$ test "$(state)" = "$before"`)
	}
	s.run(allMoveWithoutN2)
}
