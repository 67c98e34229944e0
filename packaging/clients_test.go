package main

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// released returns the path of a file that SHA256SUMS must vouch for.
func released(t *testing.T, name string) string {
	t.Helper()
	sh(t, `set -o pipefail; cd "$1"; grep -F "  $2" SHA256SUMS | sha256sum -c`, dist, name)
	return filepath.Join(dist, name)
}

func TestTheWheelInstalls(t *testing.T) {
	pep440 := strings.Replace(version, "-dev", ".dev0", 1)
	wheel, site := released(t, "lockd-"+pep440+"-py3-none-any.whl"), t.TempDir()
	want(t, sh(t, `/usr/bin/python3 -m pip install --quiet --no-index --target "$2" "$1"
		cd "$2"; /usr/bin/python3 -c 'import lockd; print(lockd.Client.__name__, lockd.__version__)'`, wheel, site),
		`Client `+regexp.QuoteMeta(pep440)+`$`)
	sh(t, `cmp ../LICENSE "$(find "$1" -name LICENSE)"; test -f "$1/lockd/py.typed"`, site)
}

func TestTheNpmTarballInstalls(t *testing.T) {
	tarball, project := released(t, "lockd-"+version+".tgz"), t.TempDir()
	want(t, sh(t, `cd "$2"; echo {} >package.json; npm install --silent --offline "$1"
		node -p 'require("lockd").Client.name'
		node --input-type=module -e 'import { Client } from "lockd"; console.log(Client.name)'`, tarball, project),
		`^Client\nClient$`)
	sh(t, `cmp ../LICENSE "$1/LICENSE"; test -s "$1/README.md"`, project+"/node_modules/lockd")
}

// The program is the example of the client's README, and the node is that of the release.
func TestAProgramTakesALockWithTheJar(t *testing.T) {
	jar, project := released(t, "lockd-"+version+".jar"), t.TempDir()
	sh(t, `tar -xf "$1" -C "$2" --strip-components=1
		sed -n '/^...java$/,/^...$/{//!p}' ../clients/java/README.md >"$2/Example.java"`,
		filepath.Join(dist, stem+".tar.gz"), project)
	want(t, sh(t, `cd "$2"; export CLASSPATH="$1:/usr/share/java/jackson-core.jar:." PATH="$PWD:$PATH"
		echo 'class Main { public static void main(String[] args) throws Exception {
			try (var node = lockd.TestNode.start()) {
				var example = new ProcessBuilder("java", "Example").inheritIO();
				example.environment().put("LOCKD_ADDR", node.url());
				example.start().waitFor();
			} } }' >Main.java
		javac Main.java Example.java; java Main`, jar, project), `^writing with token 1$`)
	sh(t, `(cd "$2"; jar xf "$1" META-INF); cmp ../LICENSE "$2/META-INF/LICENSE"
		cmp ../clients/java/pom.xml "$2/META-INF/maven/lockd/lockd/pom.xml"`, jar, project)
}
