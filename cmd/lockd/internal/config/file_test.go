package config

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"lockd/test/textfiletest"
)

func TestTheFileMayHaveAnyEncoding(t *testing.T) {
	const file = "# Größe\nname: n2\n\ndata-dir: /srv/größe\nallow-host:\n  - a.example.com\n"
	for form, raw := range textfiletest.Forms(file) {
		o, err := parse(t, string(raw), nil)
		if err != nil || o.Name != "n2" || o.DataDir != "/srv/größe" || o.Client.Hosts[0] != "a.example.com" ||
			len(o.Warnings) > 0 {
			t.Errorf("%s: %+v, %v", form, o, err)
		}
	}
}

// mistakes has files, and the line, the cause and any right spelling that the message must give.
var mistakes = []struct {
	file         string
	line         int
	cause, right string
}{
	{"name: n1\n\tlisten: a:1\n", 2, "tab character", ""},
	{"name: n1\n  listen: a:1\n", 2, "mapping values are not allowed", ""},
	{"#\n name: n1\nlisten: a:1\n", 3, "did not find expected", ""},
	{"name: n1\nlisten: [::]:7410 # all\ninsecure: no\n", 2, "did not find expected key", ""},
	{"#\nallow-host: *.example.com\n", 2, "put a value in quotes", ""},
	{"allow-host:\n  - [fd00::1]\n", 1, "expected one value", ""},
	{"data-dir: \"/srv\nname: n1\n", 3, "quoted scalar in line 1", ""},
	{"name: n1\n--data-dir=d\ninsecure: no\n", 3, "simple key in line 2", ""},
	{"name: a\n\n'name': b\n", 3, "already defined at line 1", ""},
	{"<<: {name: a}\n<<: {name: b}\n", 2, "already defined at line 1", ""},
	{"#\nallow_host:\n  - a\n", 2, `unknown key "allow_host": the keys are name, `, ""},
	{"config: other.yaml\n", 1, "unknown key", ""},
	{"tls:\n  cert: a.crt\n", 1, "unknown key", ""},
	{"\u00a0name: n1\n", 1, `unknown key "\u00a0name"`, ""},
	{"name=n1\n", 1, `such as "name: n1"`, ""},
	{"- name: n1\n", 1, `such as "name: n1"`, ""},
	{"peer:\n  n2: a:1\n  n3: b:1\n", 1, "expected one value", ""},
	{"name: “n1”\n", 1, "curly quote", ""},
	{"listen: ‘[::]:7410’\n", 1, "curly quote", ""},
	{"listen: “127.0.0.1:7410”\n", 1, "curly quote", ""},
	{"data-dir: “/srv/lockd”\n", 1, "curly quote (U+201C)", ""},
	{"data-dir: /srv/lockd\u00a0\n", 1, "non-breaking", ""},
	{"data-dir: /srv/lockd–1\n", 1, "typographic dash", ""},
	{"data-dir: /srv/\u200blockd\n", 1, "invisible character", ""},
	{"insecure: “no”\n", 1, "curly quote", ""},
	{"\nname: Node_1\n", 2, "lower-case letters", "node-1"},
	{"name: 1\n", 1, "a letter", "n1"},
	{"peer: N2=a:1\n", 1, "lower-case", "n2"},
	{"allow-host: https://locks.example.com:443/\n", 1, "without scheme and port", "locks.example.com"},
	{"allow-host: a.test b.test\n", 1, "a name", "a.test,b.test"},
	{"allow-host: https://*.a.test/\n", 1, "a name", `"*.a.test"`},
	{"#\nlisten: 7410\n", 2, "HOST:PORT", ""},
	{"#\nlisten: 0.0.0.0:7410\n", 2, "give it with --advertise", ""},
	{"#\ntls-key: k\n", 2, "go together", ""},
	{"insecure: maybe\n", 1, "yes or no", ""},
	{"snapshot-bytes: 1,5GB\n", 1, "such as 64MB", ""},
	{"snapshot-interval: 5\n", 1, "such as 5s", ""},
}

func TestAMistakeGetsItsLineAndItsCause(t *testing.T) {
	for _, m := range mistakes {
		_, err := parse(t, m.file, nil)
		_, message, found := strings.Cut(fmt.Sprint(err), fmt.Sprintf("lockd.yaml:%d: ", m.line))
		if !found || !strings.Contains(message, m.cause) || m.right != "" && !strings.HasSuffix(message, ": "+m.right) {
			t.Errorf("%q: %v\nwant line %d, %q and %q", m.file, err, m.line, m.cause, m.right)
		}
	}
}

func TestAFileThatIsNotUTF8IsRefused(t *testing.T) {
	const want = "lockd.yaml: line 2 is not valid text: save the file as UTF-8"
	if _, err := parse(t, "name: n1\n# Gr\xf6\xdfe\n", nil); !strings.HasSuffix(fmt.Sprint(err), want) {
		t.Errorf("%v, want %q", err, want)
	}
}

func TestAMessageDoesNotRepeatASecretFile(t *testing.T) {
	for _, file := range []string{
		"lockd_key_6b0dfedd.secret\n", "secret\n", "\tsecret\n", "- secret: [\n", "*secret\n", "!!null secret\n",
		"name: *secret\n", `{"token": "secret"}`,
	} {
		if _, err := parse(t, file, nil); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: %v", file, err)
		}
	}
}

func TestAFileThatStartedANodeKeepsItsMeaning(t *testing.T) {
	for file, warning := range map[string]string{
		"---\nname: n2\n":                         "",
		"# a\n---\nname: n2\n---\n":               "",
		"name: n2\n...\n":                         "",
		"name: n2\n---\n# name: n3\n---\n":        "",
		`{"name": "n2"}`:                          "",
		"<<: {name: n2}\n":                        "",
		"name:\tn2\t# a\n":                        "",
		"name: n2\nsocket: '“s”'\n":               "",
		"name: n2\n---\nname: n3\n":               `:2: the settings after this "---" are ignored`,
		"---\nname: n2\n\n---\n---\nname: n3\n":   `:4: the settings after this "---" are ignored`,
		"name: n2\n--- # more\nbroken: [\n":       `:2: the settings after this "---" are ignored`,
		"name: n2\n...\ninsecure: true\n":         `:2: the settings after this "..." are ignored`,
		"name: n2\nallow-host: “a.example.com”\n": ":2: the value of allow-host contains a curly quote",
	} {
		o, err := parse(t, file, nil)
		got := strings.Join(o.Warnings, "\n")
		if err != nil || o.Name != "n2" || o.Client.Insecure ||
			!strings.Contains(got, warning) || warning == "" && got != "" {
			t.Errorf("%q: name %s, %v, warnings %q, want %q", file, o.Name, err, got, warning)
		}
	}
}

func TestSettingsAfterAnEmptyDocumentAreNotIgnoredSilently(t *testing.T) {
	o, err := parse(t, "---\n# a\n---\nname: n2\n", nil)
	if err != nil || o.Name != "n1" || !strings.Contains(fmt.Sprint(o.Warnings), ":3: the settings after") {
		t.Errorf("name %s, %v, warnings %q", o.Name, err, o.Warnings)
	}
}

func TestADataDirectoryWithCurlyQuotesStillOpens(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.Mkdir("“data”", 0o700); err != nil {
		t.Fatal(err)
	}
	if o, err := parse(t, "data-dir: “data”\n", nil); err != nil || o.DataDir != "“data”" || len(o.Warnings) != 1 {
		t.Errorf("%s, %v, warnings %q", o.DataDir, err, o.Warnings)
	}
}

// fromEachSource loads a setting from the file, from a variable and from a flag.
func fromEachSource(t *testing.T, name, value string, check func(source string, o *Config, err error)) {
	o, err := parse(t, name+": "+value+"\n", nil)
	check("file", o, err)
	o, err = parse(t, "", []string{"LOCKD_" + strings.ToUpper(strings.ReplaceAll(name, "-", "_")) + "=" + value})
	check("variable", o, err)
	o, err = parse(t, "", nil, "--"+name+"="+value)
	check("flag", o, err)
}

func TestBooleansAreWords(t *testing.T) {
	for want, words := range map[bool]string{true: "yes YES On tRue y t 1", false: "no No OFF false n F 0"} {
		for _, word := range strings.Fields(words) {
			fromEachSource(t, "insecure", word, func(source string, o *Config, err error) {
				if err != nil || o.Client.Insecure != want {
					t.Errorf("%s in a %s: %v, %v", word, source, o.Client.Insecure, err)
				}
			})
		}
	}
}

func TestSizesHaveUnits(t *testing.T) {
	for text, want := range map[string]uint64{
		"64MB": 64e6, "64mb": 64e6, "64 M": 64e6, "64MiB": 64 << 20, "64Mi": 64 << 20, "1.5G": 15e8, ".5 KiB": 512,
		"4.1MB": 4_100_000, "2TiB": 2 << 40, "100B": 100, "010k": 10_000, "1_000": 1000, "0x1B": 27, "010": 8,
		"18446744073709551615": 1<<64 - 1,
		// These are refused.
		"MB": 0, "-1MB": 0, "1.5": 0, "1,5G": 0, "64MBit": 0, "64iB": 0, "20000000TB": 0,
	} {
		fromEachSource(t, "snapshot-bytes", text, func(source string, o *Config, err error) {
			if (err != nil) != (want == 0) || err == nil && o.Snapshots.Bytes != want {
				t.Errorf("%s in a %s: %d, %v", text, source, o.Snapshots.Bytes, err)
			}
		})
	}
}

func TestARestartRepeatsBooleansAndSizes(t *testing.T) {
	o, err := parse(t, "", nil, "--insecure=on", "--snapshot-bytes", "1KiB")
	if want := []string{"--insecure=true", "--snapshot-bytes=1024"}; err != nil || !slices.Equal(o.Source.Args, want) {
		t.Errorf("%q, %v", o.Source.Args, err)
	}
}

func TestAllowHostTakesIPAddressesInAnyForm(t *testing.T) {
	for text, want := range map[string]string{
		"fd00::1": "fd00::1", "[FD00:0::1]": "fd00::1", "[fd00::1]:7410": "fd00::1", "fe80::1%eth0": "fe80::1",
		"[fe80::1%eth0]": "fe80::1", "[fe80::1%25eth0]:443": "fe80::1", "10.0.0.1:443": "10.0.0.1",
		"Locks.Example.com.": "locks.example.com",
	} {
		if o, err := parse(t, "", nil, "--allow-host", text); err != nil || o.Client.Hosts[0] != want {
			t.Errorf("%s: %q, %v", text, o.Client.Hosts, err)
		}
	}
	for _, text := range []string{"fd00::g", "[fd00::1", "[fd00::1]:port", "fd00::/64"} {
		if _, err := parse(t, "", nil, "--allow-host", text); err == nil {
			t.Errorf("%s is accepted", text)
		}
	}
}

func FuzzAnyFileLoadsOrGetsAMessage(f *testing.F) {
	for _, m := range mistakes {
		f.Add(m.file)
	}
	f.Fuzz(func(t *testing.T, file string) {
		if _, err := parse(t, file, nil); err != nil && !errors.Is(err, ErrUsage) {
			t.Errorf("%q: not a usage error: %v", file, err)
		}
	})
}
