package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"
)

// parse returns the options that the command would serve with.
func parse(t *testing.T, file string, env []string, args ...string) (*options, error) {
	t.Helper()
	if file != "" {
		path := filepath.Join(t.TempDir(), "lockd.yaml")
		if err := os.WriteFile(path, []byte(file), 0o600); err != nil {
			t.Fatal(err)
		}
		args = append(args, "--config", path)
	}
	o := newOptions()
	o.installation.config = filepath.Join(t.TempDir(), "none")
	if err := parseInto(o, env, args...); err != nil {
		return o, err
	}
	return o, o.setAddresses("")
}

func parseInto(o *options, env []string, args ...string) error {
	app := &cli.App{
		Name: "lockd", Flags: o.flags(), HideHelpCommand: true, ExitErrHandler: func(*cli.Context, error) {},
		Action: func(c *cli.Context) error { return o.complete(c, env) },
	}
	app.Writer, app.ErrWriter = new(bytes.Buffer), new(bytes.Buffer)
	return app.RunContext(context.Background(), append([]string{"lockd"}, args...))
}

func TestWithoutFlagsItIsOneNodeOnLoopback(t *testing.T) {
	o, err := parse(t, "", nil)
	if err != nil {
		t.Fatal(err)
	}
	if o.name != "n1" || o.node.DataDir != "lockd-data" || o.listen != "127.0.0.1:7410" || o.node.ClientURL != "http://127.0.0.1:7410" {
		t.Errorf("%+v", o)
	}
	if err := o.setPeerAddresses(""); err != nil || o.peerAdvertise != "127.0.0.1:7411" || o.peerListen != o.peerAdvertise {
		t.Errorf("peers at %s, listening on %s, %v", o.peerAdvertise, o.peerListen, err)
	}
}

func TestAFlagWinsOverAVariableAndAVariableOverTheFile(t *testing.T) {
	const file = "name: from-file\ndata-dir: from-file\nlog-level: debug\ninsecure: true\n"
	o, err := parse(t, file, []string{"LOCKD_NAME=from-env", "LOCKD_DATA_DIR=from-env", "LOCKD_LISTEN="}, "--name", "from-flag")
	if err != nil {
		t.Fatal(err)
	}
	if o.name != "from-flag" || o.node.DataDir != "from-env" || o.level.String() != "debug" || o.listen != "127.0.0.1:7410" {
		t.Errorf("name %s, data-dir %s, level %v, listen %s", o.name, o.node.DataDir, o.level, o.listen)
	}
}

func TestTheFileMayListTheMembersOneALine(t *testing.T) {
	o, err := parse(t, "name: n2\ncluster-key: k\ninitial-cluster:\n  - n1=10.0.0.1:7411\n  - n2=10.0.0.2:7411\n  - n3=10.0.0.3:7411\n", nil)
	if err != nil {
		t.Fatal(err)
	}
	if len(o.founders) != 3 || o.peerAdvertise != "10.0.0.2:7411" {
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
		{"no mapping", "- name\n", nil, nil, "cannot"},
		{"nested value", "name: {a: b}\n", nil, nil, "expected one value"},
		{"bad value in the file", "timing-multiplier: fast\n", nil, nil, `"fast" is no value for --timing-multiplier`},
		{"bad value in a variable", "", []string{"LOCKD_SNAPSHOT_INTERVAL=soon"}, nil, `LOCKD_SNAPSHOT_INTERVAL: "soon"`},
		{"missing file", "", nil, []string{"--config", "/nonexistent/lockd.yaml"}, "no such file"},
		{"half a TLS pair", "", nil, []string{"--tls-cert", "a.crt"}, "go together"},
		{"no address to advertise", "", nil, []string{"--insecure", "--listen", "0.0.0.0:7410"}, "--advertise"},
		{"no such certificate", "", nil, []string{"--tls-cert", "/nonexistent/a.crt", "--tls-key", "/nonexistent/a.key"}, "no such file"},
		{"not a member", "", nil, []string{"--initial-cluster", "n2=127.0.0.1:1"}, "does not have this node, n1"},
		{"two members", "", nil, []string{"--initial-cluster", "n1=127.0.0.1:1,n2=127.0.0.1:2"}, "1, 3 or 5"},
		{"no key for three members", "", nil, []string{"--initial-cluster", "n1=127.0.0.1:1,n2=127.0.0.1:2,n3=127.0.0.1:3"}, "lockd key"},
		{"a name in capitals", "", nil, []string{"--name", "N1"}, "lower case"},
		{"a peer without a name", "", nil, []string{"--peer", "10.0.0.1:7411"}, "NAME=HOST:PORT"},
		{"a port alone", "", nil, []string{"--peer-listen", "7411"}, "HOST:PORT"},
		{"member twice", "", nil, []string{"--initial-cluster", "n1=127.0.0.1:1,n1=127.0.0.1:2"}, "n1 is there twice"},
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
		if o, err := parse(t, "", nil, c.args...); err != nil || o.node.ClientURL != c.url {
			t.Errorf("%v: %s, %v", c.args, o.node.ClientURL, err)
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
		o := &options{peerAdvertise: c.advertise, peerListen: c.listen}
		err := o.setPeerAddresses(c.known)
		if o.peerAdvertise != c.wantAdvertise || o.peerListen != c.wantListen || (err != nil) != (c.wrong != "") || err != nil && !strings.Contains(err.Error(), c.wrong) {
			t.Errorf("%+v: %s, %s, %v", c, o.peerAdvertise, o.peerListen, err)
		}
	}
}

func TestANodeKnowsTheNamesThatItWasTold(t *testing.T) {
	o, err := parse(t, "allow-host: [locks.example.com, '*.Internal']\n", nil, "--insecure",
		"--listen", "a:7410", "--advertise", "https://B.example.com", "--peer-advertise", "c:7411")
	if want := []string{"locks.example.com", "*.internal", "b.example.com", "a", "c"}; err != nil || !slices.Equal(o.hosts, want) {
		t.Errorf("%q, %v, want %q", o.hosts, err, want)
	}
	if o, err = parse(t, "", nil, "--allow-host", "a", "--allow-host", "b"); err != nil || !slices.Equal(o.hosts[:2], []string{"a", "b"}) {
		t.Errorf("%q, %v", o.hosts, err)
	}
}

func TestAUsageErrorExitsWith64(t *testing.T) {
	for _, args := range [][]string{{"--made-up"}, {"argument"}, {"--log-format", "xml"}} {
		var stderr bytes.Buffer
		if code := run(context.Background(), append([]string{"lockd"}, args...), nil, new(bytes.Buffer), &stderr); code != exitUsage {
			t.Errorf("%v: exit %d: %s", args, code, &stderr)
		}
	}
}

func TestVersionAndHelpExitWith0(t *testing.T) {
	for flag, want := range map[string]string{"--version": version, "--help": "--initial-cluster"} {
		var stdout bytes.Buffer
		if code := run(context.Background(), []string{"lockd", flag}, nil, &stdout, new(bytes.Buffer)); code != exitOK || !strings.Contains(stdout.String(), want) {
			t.Errorf("%s: exit %d: %s", flag, code, &stdout)
		}
	}
}

func TestHelpNamesNoFlagsDefaultTwice(t *testing.T) {
	var stdout bytes.Buffer
	run(context.Background(), []string{"lockd", "--help"}, nil, &stdout, new(bytes.Buffer))
	if !strings.Contains(stdout.String(), "  check every DURATION whether a snapshot is due (default: 5s)\n") {
		t.Error("the default of --snapshot-interval is not told")
	}
	for line := range strings.Lines(stdout.String()) {
		if strings.Count(line, "(default:") > 1 {
			t.Error(line)
		}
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
		if got := fmt.Sprintf("%v %s %s", o.isExposed(), o.listen, o.node.ClientURL); got != want {
			t.Errorf("%s: %s, %v; want %s", args, got, err, want)
		}
	}
}
