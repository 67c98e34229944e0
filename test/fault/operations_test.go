package fault

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"lockd/test/real"
)

// layouts are those that packaging/lockd.yaml describes: a disk at the usual directory, and another
// directory. n4 keeps the default.
const layouts = `n1,n3,n5$ mkdir /var/lib/lockd && mount -t tmpfs none /var/lib/lockd && mkdir /var/lib/lockd/lost+found
	n2$ mount -t tmpfs -o mode=755 none /srv && install -D -m 644 packaging/lockd.yaml /etc/lockd/lockd.yaml
	n2$ sed -i 's/^#data-dir/data-dir/' /etc/lockd/lockd.yaml`

// tokenRises thaws the cluster, and compares its next token with the last one that it has seen.
const tokenRises = `n1$ lockctl thaw --now
	n4$ lockctl --credentials ci.lockd run prod/x -- printenv LOCKD_FENCE >>tokens && sort -cnu tokens`

// certificateTools defines "served CA", and "issue CA", which makes that CA, an intermediate CA, and a certificate
// for all nodes. Further arguments of "issue" are for openssl.
const certificateTools = `n4$ req() { openssl req -x509 -newkey ed25519 -nodes -subj /CN=$1 -keyout $1.key "${@:2}"; }
	n4$ names=subjectAltName=IP:10.0.0.1,IP:10.0.0.2,IP:10.0.0.3,IP:10.0.0.13
	n4$ ca() { test -e $1.pem || { req $1 -out $1.pem && req $1-sub -out $1-sub.pem -CA $1.pem -CAkey $1.key; }; }
	n4$ leaf() { req node -out leaf.crt -CA $1-sub.pem -CAkey $1-sub.key -addext $names "${@:2}"; }
	n4$ issue() { ca $1 && leaf "$@" && cat leaf.crt $1-sub.pem >node.crt; }
	n4$ served() { curl -fsS --fail-early --noproxy '*' --cacert $1.pem https://10.0.0.{1,2}:7410/readyz; }
`

// jobStarts and jobFinishes surround steps through which a job must keep its lock. The job cannot release the
// lock unless it trusts a node.
const (
	jobStarts = `
	n4$ rm -f gate held; mkfifo gate; ref=prod/job$((++jobs))
	n4$ lockctl --credentials ci.lockd run --ttl 2m $ref -- sh -c 'touch held; cat gate' &>job.log & job=$!
	n4? test -e held`
	jobFinishes = `
	n4$ timeout 60 tee gate && wait $job || ! cat job.log
	n4? lockctl --credentials ci.lockd history $ref | grep -E 'released|closed'`
)

// adaptations turns what a person types into what the test runs. The machines have no Go, so the link
// "checkout" names the program that a build would make. A person who repeats a procedure leaves out the
// commands that add what exists. The page says only in words when a machine gets its new address.
var adaptations = strings.NewReplacer(
	"make build", "cp -P --remove-destination checkout bin/lockd",
	"sudo lockctl member invite n4", "lockctl member list | grep -w n4 || sudo lockctl member invite n4",
	"sudo lockctl member invite n5", "lockctl member list | grep -w n5 || sudo lockctl member invite n5",
	"sudo lockd check-config && sudo systemctl restart",
	"change_address && sudo lockd check-config && sudo systemctl restart",
)

// around has what the test runs before and after the commands of a section, as lines of that page.
// A line with "?" in place of "$" is repeated until it succeeds.
var around = map[string]struct {
	before, after string
	// isSlow says that only a long test repeats the section.
	isSlow bool
}{
	"Install":      {after: `n1$ lockctl key get kept | grep first || lockctl key acquire --persistent kept --run-id first`},
	"Add machines": {after: `n5? lockctl status 2>&1 | grep '5 of 5 voters'`},
	"Move to new addresses": {
		before: `n3$ change_address() { ip -4 addr flush dev eth0 && ip addr add 10.0.0.13/24 dev eth0; }`,
		after: `n1$ lockctl member list | grep 10.0.0.13:7411
			n3$ test $(grep -c ^peer-advertise /etc/lockd/lockd.yaml) = 1`,
	},
	"Upgrade": {before: `n1$ ln -sf $NEXT checkout`, after: `n2$ test $(lockctl status | grep -c next-) = 3`},
	"Rotate the cluster key": {
		before: `n1$ truncate -s -1 /var/lib/lockd/cluster.key # no last line end`,
		after:  tokenRises,
	},
	"Use your own certificates": {
		before: certificateTools + `n4$ issue company-ca
			n1$ test -e forgotten.lockd || cp ci.lockd forgotten.lockd` + jobStarts,
		after: `n4? served company-ca
			n1? lockctl user refresh forgotten.lockd 2>&1 | grep 'warning: .* do not trust'
			n1$ lockctl user add late --file - >late.lockd
			n1? lockctl user rotate late --now --file - 2>&1 | grep 'warning: .* do not trust'
			n1$ lockctl user remove late
			n1$ lockctl user refresh ci.lockd 2>said && ! grep warning said` + jobFinishes,
		isSlow: true,
	},
	"Rotate certificates": {before: `n4$ issue new-ca`, after: `n4? served new-ca`, isSlow: true},
	"Go back to the cluster's CA": {
		before: jobStarts,
		after: `n1$ lockctl ca >own-ca.pem && lockctl user add late --file - --cacert both-cas.pem >both.lockd
			n4$ LOCKD_CREDENTIALS=both.lockd lockctl ca | cmp - both-cas.pem
			n1$ lockctl user remove late
			n4? served own-ca` + jobFinishes,
		isSlow: true,
	},
	"Recover from a loss of quorum": {before: `n2,n3$ systemctl stop lockd`, after: tokenRises},
	"After reverting VM snapshots": {
		before: `n1,n2,n3$ systemctl stop lockd; d=$(lockd check-config | sed -n 's/^data directory: //p'); rm -rf /run/image; cp -a $d /run/image
			n1,n2,n3$ systemctl start lockd
			n1? lockctl thaw --now
			n4? lockctl --credentials ci.lockd run prod/x -- printenv LOCKD_FENCE >>tokens
			n1,n2,n3$ systemctl stop lockd; find $d -mindepth 1 -delete; cp -a /run/image/. $d`,
		after: tokenRises,
	},
	"Restore": {
		before: `n3$ systemctl stop lockd; find /var/lib/lockd -mindepth 1 -delete; cp ci.lockd unrefreshed.lockd`,
		after:  tokenRises + "\nn4$ lockctl --credentials unrefreshed.lockd run prod/x -- true",
	},
}

// machine is a shell in namespaces of its own. All that it has started ends with it.
type machine struct {
	in  io.Writer
	out *bufio.Reader
}

// site is five machines. They share their working directory, which stands for copying files.
type site struct {
	t        *testing.T
	net      *network
	machines map[string]*machine
	// joinLines has the last line that was printed for each machine.
	joinLines map[string]string
	// followed contains the titles of the sections that have run.
	followed map[string]bool
}

func newSite(t *testing.T) *site {
	s := &site{
		t: t, net: newNetwork(t, 5), machines: make(map[string]*machine),
		joinLines: make(map[string]string), followed: make(map[string]bool),
	}
	home, next := t.TempDir(), buildNextLevel(t)
	for i := range s.net.nodes {
		name := fmt.Sprint("n", i+1)
		cmd := exec.Command("ip", "netns", "exec", s.net.space(i), "unshare", "--mount-proc", "--pid", "--kill-child",
			"bash", filepath.Join(real.Root(), "test/fault/testdata/machine.sh"))
		cmd.Dir, cmd.Stderr, cmd.SysProcAttr = home, os.Stderr, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "NEXT=" + next, "LOCKD_TIMING_MULTIPLIER=3"}
		in, _ := cmd.StdinPipe()
		out, _ := cmd.StdoutPipe()
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		s.machines[name] = &machine{in, bufio.NewReader(out)}
		t.Cleanup(func() {
			if log, _ := s.machines[name].run("journalctl | tail"); t.Failed() {
				t.Logf("%s:\n%s", name, log)
			}
			_ = in.Close()
			_ = cmd.Wait()
		})
	}
	s.run(fmt.Sprintf("n1$ mkdir bin && ln -s %s %s bin && ln -s %s/{packaging,Makefile} .", binaries.Lockd(), binaries.Lockctl(), real.Root()))
	s.run("n1$ cp -P bin/lockd checkout")
	s.run(layouts)
	return s
}

func (m *machine) run(command string) (output string, ok bool) {
	fmt.Fprintf(m.in, "{ %s\n} </dev/null 2>&1; printf ' %%d\\0' $?\n", command)
	output, _ = m.out.ReadString(0)
	return strings.CutSuffix(output, " 0\x00")
}

var (
	promptedLine = regexp.MustCompile(`(?m)^\s*(n[\dn,]+)([$?]) (.*)$`)
	joinLine     = regexp.MustCompile(`sudo lockd join \S+ (\w+)\S*`)
	// healthQuery matches the commands that a person repeats until the cluster has settled.
	healthQuery = regexp.MustCompile(`^sudo lockctl (status|check)\b`)
)

// instruction is a line with a prompt.
type instruction struct {
	machines []string
	command  string
	// shown describes the output, for real.Shows.
	shown string
	// polls says that the command is repeated until it succeeds and prints what is shown.
	polls bool
}

const anyLines = "…\n"

// parse returns the instructions in text. The lines below a prompt are an excerpt of its output.
func (s *site) parse(text string) []instruction {
	var all []instruction
	for line := range strings.Lines(strings.ReplaceAll(text, "10.0.0.", s.net.subnet+".")) {
		if match := promptedLine.FindStringSubmatch(line); match != nil {
			all = append(all, instruction{
				machines: strings.Split(match[1], ","), command: match[3], shown: anyLines,
				polls: match[2] == "?" || healthQuery.MatchString(match[3]),
			})
		} else if len(all) > 0 && line != "\n" {
			all[len(all)-1].shown += line + anyLines
		}
	}
	return all
}

// run runs each line with a prompt on the machines that the prompt names.
func (s *site) run(lines string) {
	for _, i := range s.parse(lines) {
		s.follow(i)
	}
}

func (s *site) follow(i instruction) {
	for _, name := range i.machines {
		command, output, ok := adaptations.Replace(i.command), "", false
		if joinLine.MatchString(command) {
			command = cmp.Or(s.joinLines[name], "false # no join line was printed")
		}
		end := time.Now().Add(90 * time.Second) // nodes try new connections once a minute
		real.Await(s.t, 3*time.Minute, command, func() bool {
			output, ok = s.machines[name].run(command)
			ok = ok && real.Shows(i.shown, output)
			return ok || !i.polls || time.Now().After(end)
		})
		s.t.Logf("%s$ %s\n%s", name, command, output)
		if !ok {
			s.t.Fatalf("the command must succeed and print:\n%s", i.shown)
		}
		for _, printed := range joinLine.FindAllStringSubmatch(output, -1) {
			if !strings.Contains(command, "journalctl") {
				s.joinLines[printed[1]] = printed[0]
			}
		}
	}
}

// settingBlock matches a block that shows one setting, below a comment that names its file and machine.
var settingBlock = regexp.MustCompile(`^# (?P<file>\S+) on (?P<machine>n\d)\n(?P<line>(?P<key>[\w-]+): .*)\n$`)

// editAsCommand turns a settingBlock into a line with a prompt, which does what a person does in an editor.
// It returns other blocks as they are.
func editAsCommand(block string) string {
	const command = `${machine}$$ sed -i '/^${key} *:/d' ${file} && echo '${line}' >>${file}`
	return settingBlock.ReplaceAllString(block, command)
}

// instructions returns those in the blocks of a part of the manual.
func (s *site) instructions(markdown string) (all []instruction) {
	for _, block := range real.Blocks(markdown) {
		all = append(all, s.parse(editAsCommand(block.Text))...)
	}
	return all
}

// runSection runs a procedure, and checks that the cluster is whole afterwards. The page shows what
// the procedure prints the first time.
func (s *site) runSection(title, section string) {
	if around[title].isSlow && s.followed[title] && !real.Long() {
		return
	}
	s.run(around[title].before)
	began := time.Now()
	for _, i := range s.instructions(section) {
		if s.followed[title] && !i.polls {
			i.shown = anyLines
		}
		s.follow(i)
	}
	s.followed[title] = true
	if title != "Add machines" {
		s.run("n1,n2,n3? lockctl status 2>&1 | grep '3 of 3 voters'")
	}
	s.t.Logf("== %s: %v", title, time.Since(began))
	s.run(around[title].after + "\nn3$ lockctl key get kept | grep first")
}

func TestOperationsPageWorksFromTopToBottom(t *testing.T) {
	inMemoryAndParallel(t)
	needNamespaces(t)
	var page []byte
	for _, name := range []string{"OPERATIONS.md", "UPGRADING.md", "TROUBLESHOOTING.md", "SIZING.md"} {
		text, err := os.ReadFile(filepath.Join(real.Root(), "docs", name))
		if err != nil {
			t.Fatal(err)
		}
		page = append(page, text...)
	}
	s, unused := newSite(t), maps.Clone(around)
	for _, repeats := range []int{2, 1} {
		for section := range strings.SplitSeq(string(page), "\n## ") {
			title, _, _ := strings.Cut(section, "\n")
			if !promptedLine.MatchString(section) {
				continue
			}
			delete(unused, title)
			for range repeats {
				s.runSection(title, section)
			}
		}
	}
	if len(unused) > 0 {
		t.Errorf("the page lacks commands for %q", slices.Collect(maps.Keys(unused)))
	}
}
