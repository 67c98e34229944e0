package clients

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"lockd/test/real"
)

// today stands for the files of this clone.
const today = "today"

// A build has the clients of one version.
type build struct {
	name string
	// drivers is the folder that the version's own install.sh has filled.
	drivers string
	// measured has the commands that also record leases, by the name of the client. No client but Go's tells a
	// program its lease, so the files in testdata/lease read private fields.
	measured map[string][]string
}

func newBuildOf(t *testing.T, version string) *build {
	b, tree := &build{name: version, drivers: drivers}, real.Root()
	if version != today {
		release := findRelease(t, version)
		tree, _ = release.Built(t)
		b.name, b.drivers = release.Version, release.Drivers(t)
	}
	x, dir, probes := &trial{T: t}, t.TempDir(), filepath.Join(real.Root(), "test", "clients", "testdata", "lease")
	run := func(in string, command ...string) {
		cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
		cmd.Dir, cmd.Stdout, cmd.Stderr = in, t.Output(), t.Output()
		x.must(cmd.Run())
	}
	overlay, err := json.Marshal(map[string]options{"Replace": {tree + "/client/zz_lease.go": probes + "/lease.go"}})
	x.must(err)
	x.must(os.WriteFile(dir+"/overlay.json", overlay, 0o644))
	for _, program := range []string{"./cmd/lockctl", "test/clients/testdata/driver.go"} {
		run(tree, "go", "build", "-buildvcs=false", "-overlay", dir+"/overlay.json", "-o", dir+"/", program)
	}
	run(b.drivers, "javac", "-cp", "java/all.jar", "-d", dir, probes+"/Lease.java")
	text, err := os.ReadFile(filepath.Join(b.drivers, "java", "driver.args"))
	x.must(err)
	javaArgs := strings.Fields(string(text))
	javaArgs[slices.Index(javaArgs, "-cp")+1] += ":" + dir
	javaArgs[slices.Index(javaArgs, "Driver")] = "Lease"
	b.measured = map[string][]string{
		"Go":         {dir + "/driver"},
		"Python":     {python, probes + "/lease.py"},
		"TypeScript": {"node", probes + "/lease.mjs"},
		"Java":       slices.Concat(java[:len(java)-1], javaArgs),
		"lockctl":    {dir + "/lockctl"},
	}
	return b
}

func findRelease(t *testing.T, version string) real.Release {
	if version == "last" {
		return real.Releases[len(real.Releases)-1]
	}
	i := slices.IndexFunc(real.Releases, func(r real.Release) bool { return r.Version == version })
	if i < 0 {
		t.Fatalf("there is no release %q: choose 'today', 'last' or a version in test/real/releases.go", version)
	}
	return real.Releases[i]
}
