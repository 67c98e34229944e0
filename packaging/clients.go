package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
)

// copyClients copies the clients' sources to the folder $0. Their packages record file modes, and
// would pick up the results of an earlier build, so neither is copied.
const copyClients = `umask 022; mkdir "$0"; cd clients
	git ls-files -zco --exclude-standard | xargs -0 cp -L --no-preserve=mode --parents -t "$0"`

// clientPackages have the commands that write each package to the folder above the client's.
// The Python is Debian's, to which "make dist" adds pip, setuptools and wheel.
var clientPackages = []struct{ folder, pattern, command string }{
	{"python", "lockd-*-py3-none-any.whl",
		"/usr/bin/python3 -m pip wheel --quiet --no-index --no-deps --no-build-isolation --wheel-dir .. ."},
	{"typescript", "lockd-*.tgz", "npm pack --loglevel error --ignore-scripts=false --pack-destination .."},
	{"java", "lockd-*.jar", `MAVEN_OPTS=-XX:TieredStopAtLevel=1 mvn -B -q -o -Dmaven.repo.local=/usr/share/maven-repo \
		-Dmaven.test.skip -Dproject.build.outputTimestamp=$SOURCE_DATE_EPOCH package >&2; mv target/*.jar ..`},
}

// writeClients adds the Python wheel, the npm tarball and the jar. They have the version of their manifests.
func (r *release) writeClients() error {
	sources := filepath.Join(r.work, "clients")
	if _, err := run(nil, "sh", "-ec", copyClients, sources); err != nil {
		return err
	}
	env := []string{fmt.Sprint("SOURCE_DATE_EPOCH=", r.date.Unix())}
	for _, p := range clientPackages {
		_, err := run(env, "sh", "-ec", `umask 022; cd "$0"; `+p.command, filepath.Join(sources, p.folder))
		if err != nil {
			return fmt.Errorf("clients/%s: %w", p.folder, err)
		}
		built, _ := filepath.Glob(filepath.Join(sources, p.pattern))
		if len(built) != 1 {
			return fmt.Errorf("clients/%s: want one %s, but found %q", p.folder, p.pattern, built)
		}
		name := filepath.Base(built[0])
		content, err := os.ReadFile(built[0])
		if err != nil {
			return err
		}
		if err := r.write(name, func(w io.Writer) error { _, err := w.Write(content); return err }); err != nil {
			return err
		}
	}
	return nil
}
