package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// installed returns a loader for a machine with that installed configuration file.
func installed(t *testing.T, file string) *Loader {
	t.Helper()
	folder := t.TempDir()
	i := Installation{ConfigFile: filepath.Join(folder, "lockd.yaml"), DataDir: filepath.Join(folder, "data")}
	if err := os.WriteFile(i.ConfigFile, []byte(file), 0o600); err != nil {
		t.Fatal(err)
	}
	return &Loader{Installation: i}
}

func TestWithoutFlagsTheInstalledNodeIsServed(t *testing.T) {
	for _, c := range []struct {
		name, file string
		env, args  []string
		installed  bool
		node       string
		dataDir    string // below the temporary folder, if it begins with "/"
	}{
		{"no flags", "name: n7", nil, nil, true, "n7", "/data"},
		{"variables", "name: n7", []string{"LOCKD_NAME=n8"}, nil, true, "n8", "/data"},
		{"only comments", "# The settings\n", nil, nil, true, "n1", "/data"},
		{"another directory", "data-dir: elsewhere", nil, nil, true, "n1", "elsewhere"},
		{"a flag", "name: n7", nil, []string{"--log-level", "info"}, false, "n1", "lockd-data"},
	} {
		l := installed(t, c.file)
		if strings.HasPrefix(c.dataDir, "/") {
			c.dataDir = l.Installation.DataDir
		}
		o, err := load(l, c.env, c.args...)
		if err != nil || o.Source.Installed != c.installed || o.Name != c.node || o.DataDir != c.dataDir {
			t.Errorf("%s: installed %v, name %s, directory %s, %v",
				c.name, o.Source.Installed, o.Name, o.DataDir, err)
		}
	}
	l := installed(t, "name: n7")
	o, err := load(l, nil, "--config", l.Installation.ConfigFile, "--log-level", "info")
	if err != nil || !o.Source.Installed {
		t.Errorf("the unit's way to start: %+v, %v", o, err)
	}
}

func TestTheServiceIsNotSetUpWithFlagsThatItWouldNotKnow(t *testing.T) {
	for _, c := range []struct {
		setup     bool
		args      string
		installed bool
		complaint string
	}{
		{true, "--name=n1 --peer-advertise=a:1", true, ""},
		{true, "--apply", true, ""},
		{true, "--listen=a:1", false, "would not know --listen"},
		{true, "--name=n1 --tls-cert=a", false, "would not know --tls-cert"},
		{true, "--listen=a:1 --data-dir=d", false, ""},
		{false, "--listen=a:1", false, ""},
	} {
		l := installed(t, "")
		l.Setup = c.setup
		o, err := load(l, nil, strings.Fields(c.args)...)
		if o.Source.Installed != c.installed || (err != nil) != (c.complaint != "") ||
			err != nil && !strings.Contains(err.Error(), c.complaint) {
			t.Errorf("%+v: installed %v, %v", c, o.Source.Installed, err)
		}
	}
}

func TestABrokenInstalledFileIsNotPassedOver(t *testing.T) {
	l := installed(t, "nmae: n7")
	if _, err := load(l, nil); err == nil || !strings.Contains(err.Error(), l.Installation.ConfigFile+":1") {
		t.Error(err)
	}
}

func TestARestartRepeatsOnlyTheSettingsOnTheCommandLine(t *testing.T) {
	for args, want := range map[string]string{
		"--apply --data-dir d --proxy ::1 --proxy ::2": "--data-dir=d --proxy=::1,::2",
		"--name n2": "", // the installed file was read, and must be read again
	} {
		l := installed(t, "log-format: json")
		l.Setup = true
		o, err := load(l, []string{"LOCKD_LOG_LEVEL=debug"}, strings.Fields(args)...)
		if got := strings.Join(o.Source.Args, " "); err != nil || got != want {
			t.Errorf("%s: %q, %v, want %q", args, got, err, want)
		}
	}
}
