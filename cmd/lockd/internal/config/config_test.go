package config

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"
)

// parse returns the configuration that the command would serve with.
func parse(t *testing.T, file string, env []string, args ...string) (*Config, error) {
	t.Helper()
	if file != "" {
		path := filepath.Join(t.TempDir(), "lockd.yaml")
		if err := os.WriteFile(path, []byte(file), 0o600); err != nil {
			t.Fatal(err)
		}
		args = append(args, "--config", path)
	}
	o, err := load(&Loader{Installation: Installation{ConfigFile: filepath.Join(t.TempDir(), "none")}}, env, args...)
	if err != nil {
		return o, err
	}
	return o, o.ResolveAddresses("")
}

// load runs a command that has the flags of l and --apply, which is no setting. It returns the
// configuration even after an error.
func load(l *Loader, env []string, args ...string) (*Config, error) {
	app := &cli.App{
		Name: "lockd", Flags: append(l.Flags(), &cli.BoolFlag{Name: "apply"}), HideHelpCommand: true,
		Writer: io.Discard, ErrWriter: io.Discard, ExitErrHandler: func(*cli.Context, error) {},
		Action: func(c *cli.Context) error {
			_, err := l.Load(c, env)
			return err
		},
	}
	return &l.config, app.Run(append([]string{"lockd"}, args...))
}

func TestWithoutFlagsItIsOneNodeOnLoopback(t *testing.T) {
	o, err := parse(t, "", nil)
	if err != nil {
		t.Fatal(err)
	}
	if o.Name != "n1" || o.DataDir != "lockd-data" || o.Client.Listen != "127.0.0.1:7410" ||
		o.Client.URL != "http://127.0.0.1:7410" {
		t.Errorf("%+v", o)
	}
	err = o.Peer.resolve("")
	if err != nil || o.Peer.Advertise != "127.0.0.1:7411" || o.Peer.Listen != o.Peer.Advertise {
		t.Errorf("peers at %s, listening on %s, %v", o.Peer.Advertise, o.Peer.Listen, err)
	}
}

func TestAFlagWinsOverAVariableAndAVariableOverTheFile(t *testing.T) {
	const file = "name: from-file\ndata-dir: from-file\nlog-level: debug\ninsecure: true\n"
	o, err := parse(t, file, []string{"LOCKD_NAME=from-env", "LOCKD_DATA_DIR=from-env", "LOCKD_LISTEN="}, "--name", "from-flag")
	if err != nil {
		t.Fatal(err)
	}
	if o.Name != "from-flag" || o.DataDir != "from-env" || o.LogLevel.String() != "debug" ||
		o.Client.Listen != "127.0.0.1:7410" {
		t.Errorf("name %s, data-dir %s, level %v, listen %s", o.Name, o.DataDir, o.LogLevel, o.Client.Listen)
	}
}

func TestTheFileMayListTheMembersOneALine(t *testing.T) {
	o, err := parse(t, "name: n2\ncluster-key: k\ninitial-cluster:\n  - n1=10.0.0.1:7411\n  - n2=10.0.0.2:7411\n  - n3=10.0.0.3:7411\n", nil)
	if err != nil {
		t.Fatal(err)
	}
	if len(o.Peer.Founders) != 3 || o.Peer.Advertise != "10.0.0.2:7411" {
		t.Errorf("%+v", o)
	}
}

func TestAWrongStartSaysWhatToDo(t *testing.T) {
	for _, c := range []struct {
		name, file string
		env, args  []string
		part       string
	}{
		{"unknown key", "nmae: n1\n", nil, nil, `lockd.yaml:1: unknown key "nmae"`},
		{"key given twice", "name: a\nname: b\n", nil, nil, `"name" already defined`},
		{"no mapping", "- name\n", nil, nil, "expected settings"},
		{"nested value", "name: {a: b}\n", nil, nil, "expected one value"},
		{"bad value in the file", "timing-multiplier: fast\n", nil, nil,
			`"fast" is not a valid value for --timing-multiplier`},
		{"bad value in a variable", "", []string{"LOCKD_SNAPSHOT_INTERVAL=soon"}, nil, `LOCKD_SNAPSHOT_INTERVAL: "soon"`},
		{"missing file", "", nil, []string{"--config", "/nonexistent/lockd.yaml"}, "no such file"},
		{"half a TLS pair", "", nil, []string{"--tls-cert", "a.crt"}, "go together"},
		{"no address to advertise", "", nil, []string{"--insecure", "--listen", "0.0.0.0:7410"}, "--advertise"},
		{"not a member", "", nil, []string{"--initial-cluster", "n2=127.0.0.1:1"}, "does not have this node, n1"},
		{"two members", "", nil, []string{"--initial-cluster", "n1=127.0.0.1:1,n2=127.0.0.1:2"}, "1, 3 or 5"},
		{"no key for three members", "", nil, []string{"--initial-cluster", "n1=127.0.0.1:1,n2=127.0.0.1:2,n3=127.0.0.1:3"}, "lockd key"},
		{"a name in capitals", "", nil, []string{"--name", "N1"}, "lower-case letters"},
		{"a peer without a name", "", nil, []string{"--peer", "10.0.0.1:7411"}, "NAME=HOST:PORT"},
		{"a port alone", "", nil, []string{"--peer-listen", "7411"}, "HOST:PORT"},
		{"member twice", "", nil, []string{"--initial-cluster", "n1=127.0.0.1:1,n1=127.0.0.1:2"}, "n1 appears twice"},
		{"address twice", "", nil, []string{"--initial-cluster", "n1=127.0.0.1:1,n2=127.0.0.1:1"}, "two nodes have the address"},
		{"malformed member", "", nil, []string{"--initial-cluster", "n1"}, "NAME=HOST:PORT"},
		{"host with a port", "", nil, []string{"--allow-host", "locks.example.com:443"}, "without scheme and port"},
		{"bad log format", "", nil, []string{"--log-format", "xml"}, "text or json"},
		{"bad log level", "", nil, []string{"--log-level", "loud"}, "trace, debug"},
		{"bad multiplier", "", nil, []string{"--timing-multiplier", "0"}, "between"},
	} {
		_, err := parse(t, c.file, c.env, c.args...)
		if err == nil || !strings.Contains(err.Error(), c.part) {
			t.Errorf("%s: %v, want %q", c.name, err, c.part)
		}
	}
}

func TestBeyondLoopbackClientsSpeakTLS(t *testing.T) {
	for _, c := range []struct {
		args []string
		url  string
	}{
		{[]string{"--listen", "localhost:7410"}, "http://localhost:7410"},
		{[]string{"--listen", "10.0.0.1:7410"}, "https://10.0.0.1:7410"},
		{[]string{"--listen", "db.internal:7410"}, "https://db.internal:7410"}, // may resolve to anything
		{[]string{"--listen", "10.0.0.1:7410", "--insecure"}, "http://10.0.0.1:7410"},
	} {
		if o, err := parse(t, "", nil, c.args...); err != nil || o.Client.URL != c.url {
			t.Errorf("%v: %s, %v", c.args, o.Client.URL, err)
		}
	}
}

func TestThePeerPortIsOpenWhereTheOthersReachIt(t *testing.T) {
	for _, c := range []struct {
		advertise, listen, known         string
		wantAdvertise, wantListen, wrong string
	}{
		{"", "", "", "127.0.0.1:7411", "127.0.0.1:7411", ""},
		{"", "", "10.0.0.1:7411", "10.0.0.1:7411", ":7411", ""},
		{"n1.example.com:9", "", "10.0.0.1:7411", "n1.example.com:9", ":9", ""},
		{"", "10.0.0.2:7411", "10.0.0.1:7411", "10.0.0.2:7411", "10.0.0.2:7411", ""},
		{"", ":7411", "10.0.0.1:7411", "10.0.0.1:7411", ":7411", ""},
		{"", ":7411", "", "", ":7411", "--peer-advertise"},
	} {
		o := &Config{Peer: PeerPort{Advertise: c.advertise, Listen: c.listen}}
		err := o.Peer.resolve(c.known)
		if o.Peer.Advertise != c.wantAdvertise || o.Peer.Listen != c.wantListen ||
			(err != nil) != (c.wrong != "") || err != nil && !strings.Contains(err.Error(), c.wrong) {
			t.Errorf("%+v: %s, %s, %v", c, o.Peer.Advertise, o.Peer.Listen, err)
		}
	}
}

func TestANodeKnowsTheNamesThatItWasTold(t *testing.T) {
	o, err := parse(t, "allow-host: [locks.example.com, '*.Internal']\n", nil, "--insecure",
		"--listen", "a:7410", "--advertise", "https://B.example.com", "--peer-advertise", "c:7411")
	want := []string{"locks.example.com", "*.internal", "b.example.com", "a", "c"}
	if err != nil || !slices.Equal(o.Client.Hosts, want) {
		t.Errorf("%q, %v, want %q", o.Client.Hosts, err, want)
	}
	o, err = parse(t, "", nil, "--allow-host", "a", "--allow-host", "b")
	if err != nil || !slices.Equal(o.Client.Hosts[:2], []string{"a", "b"}) {
		t.Errorf("%q, %v", o.Client.Hosts, err)
	}
}

func TestAClusterIsOpenOnlyIfAllItsAddressesAreLoopback(t *testing.T) {
	const list = "--cluster-key=k --initial-cluster=n1=127.0.0.1:1,n2=localhost:2,n3="
	for args, want := range map[string]string{
		"":                                "false 127.0.0.1:7410 http://127.0.0.1:7410",
		list + "[::1]:3":                  "false 127.0.0.1:7410 http://127.0.0.1:7410",
		list + "c:3":                      "true 127.0.0.1:7410 http://127.0.0.1:7410",
		"--listen=a:1 --insecure":         "true a:1 http://a:1",
		"--peer-advertise=[fd00::1]:7411": "true :7410 https://[fd00::1]:7410",
	} {
		o, err := parse(t, "", nil, strings.Fields(args)...)
		if got := fmt.Sprintf("%v %s %s", o.IsExposed(), o.Client.Listen, o.Client.URL); got != want {
			t.Errorf("%s: %s, %v; want %s", args, got, err, want)
		}
	}
}
