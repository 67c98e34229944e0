package fault

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockd/test/real"
)

// natAddress is on the default route of every machine that Vagrant makes.
const natAddress = "10.0.2.15"

// machines are the nodes of a network, each with a working directory.
type machines struct {
	*network
	t     *testing.T
	homes []string
}

func newMachines(t *testing.T) *machines {
	needNamespaces(t)
	return &machines{newNetwork(t, 3), t, []string{t.TempDir(), t.TempDir(), t.TempDir()}}
}

// addNAT gives each machine the same address on a default route that leads nowhere.
func (m *machines) addNAT() {
	for node := range m.nodes {
		for _, command := range []string{
			"link add nat type veth peer name router", "addr add " + natAddress + "/24 dev nat",
			"link set nat up", "link set router up", "route add default via 10.0.2.2",
		} {
			m.ip(append([]string{"-n", m.space(node)}, strings.Fields(command)...)...)
		}
	}
}

// readUntil returns the output up to the line that contains words.
func (m *machines) readUntil(out *bufio.Reader, words string) (text string) {
	m.t.Helper()
	for !strings.Contains(text, words) {
		line, err := out.ReadString('\n')
		if text += line; err != nil {
			m.t.Fatalf("no %q in: %s", words, text)
		}
	}
	return text
}

// found runs init on the first machine. It returns the output, and the join lines with the address on
// the common network.
func (m *machines) found(flags ...string) (text string, lines [][]string) {
	text = m.readUntil(m.run(m.t, 0, m.homes[0], append([]string{"init"}, flags...)...), "Clients need")
	for _, line := range joinLine.FindAllString(text, -1) {
		lines = append(lines, []string{"join", m.peerAddr(0), strings.Fields(line)[4]})
	}
	return text, lines
}

func (m *machines) joins(node int, line []string) {
	m.t.Helper()
	m.readUntil(m.run(m.t, node, m.homes[node], line...), "This machine is")
}

// exec runs a program on a machine until it exits.
func (m *machines) exec(node int, command ...string) (output string, code int) {
	ctx, cancel := context.WithTimeout(m.t.Context(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "ip", append([]string{"netns", "exec", m.space(node)}, command...)...)
	cmd.Dir = m.homes[node]
	out, _ := cmd.CombinedOutput()
	return string(out), cmd.ProcessState.ExitCode()
}

// failsToJoin checks that the line fails with these words, names the setting and leaves no file.
func (m *machines) failsToJoin(node int, line []string, words string) {
	m.t.Helper()
	out, code := m.exec(node, append([]string{binaries.Lockd()}, line...)...)
	left, _ := os.ReadDir(m.homes[node])
	if code != 1 || !strings.Contains(out, words) || !strings.Contains(out, "peer-advertise") || len(left) > 0 {
		m.t.Fatalf("exit code %d, and left %v; want %q in: %s", code, left, words, out)
	}
}

func (m *machines) awaitThreeVoters() (status string) {
	real.Await(m.t, time.Minute, "three voters", func() bool {
		status, _ = m.exec(2, binaries.Lockctl(), "status", "-o", "json")
		return strings.Count(status, `"voter"`) == 6 // the suffrage and the state of each
	})
	return status
}

func TestMachinesThatShareAnAddressJoinWithCorrectedLines(t *testing.T) {
	m := newMachines(t)
	m.addNAT()
	notify := filepath.Join(t.TempDir(), "notify")
	manager, err := net.ListenPacket("unixgram", notify)
	if err != nil {
		t.Fatal(err)
	}
	defer manager.Close()
	t.Setenv("NOTIFY_SOCKET", notify)
	text, lines := m.found()
	t.Setenv("NOTIFY_SOCKET", "")
	if !strings.Contains(text, "join "+natAddress) || !strings.Contains(text, m.address(1)+" (eth0)") {
		t.Errorf("init does not name both addresses: %s", text)
	}
	m.joins(1, lines[0])
	m.joins(2, lines[1])
	if status := m.awaitThreeVoters(); strings.Contains(status, natAddress) {
		t.Errorf("the guessed address is still in use: %s", status)
	}
	_ = manager.SetDeadline(time.Now().Add(time.Minute))
	for range 2 { // systemd would kill a node that reports STOPPING and then runs on
		message := make([]byte, 100)
		if _, _, err := manager.ReadFrom(message); !strings.HasPrefix(string(message), "READY=1") {
			t.Errorf("the service manager was told %q, %v", message, err)
		}
	}
}

func TestJoinSaysWhoCannotReachWhichAddress(t *testing.T) {
	if !real.Long() {
		t.Skip("this test takes a minute: run 'make fault'")
	}
	t.Run("a chosen address", func(t *testing.T) {
		m := newMachines(t)
		m.addNAT()
		_, lines := m.found("--peer-advertise", natAddress+":7411")
		m.failsToJoin(1, lines[0], "n2 cannot reach n1 at "+natAddress)
	})
	t.Run("one-way firewalls", func(t *testing.T) {
		m := newMachines(t)
		_, lines := m.found()
		m.joins(1, lines[0])
		for way, words := range map[[2]int]string{
			{0, 2}: "n1 cannot reach n3 at", {2, 0}: "n3 cannot reach the member at",
			{1, 2}: "n2 cannot reach n3 at", {2, 1}: "n3 cannot reach n2 at",
		} {
			from, to := way[0], way[1]
			m.firewall(to, "-A", "INPUT", "-s", m.address(from+1),
				"-p", "tcp", "--dport", fmt.Sprint(peerPort), "-j", "DROP")
			m.failsToJoin(2, lines[1], words+" "+m.peerAddr(to))
			m.heal()
		}
		m.joins(2, lines[1])
		m.awaitThreeVoters()
	})
}
