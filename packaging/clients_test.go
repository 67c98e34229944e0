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
