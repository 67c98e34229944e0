package main

import (
	"bytes"
	"debug/elf"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	cdx "github.com/CycloneDX/cyclonedx-go"
	"golang.org/x/mod/module"
	"golang.org/x/mod/zip"
)

const platform = "linux/" + runtime.GOARCH

// dist has the release, for this machine, of what "make version" prints. Its files begin with stem.
var dist, version, stem string

func TestMain(m *testing.M) {
	_, err := run(nil, "git", "rev-parse", "HEAD")
	if err != nil {
		fmt.Println("SKIP: a release names its commit, so these tests need a clone")
		return
	}
	if dist, err = os.MkdirTemp("", "lockd-dist-"); err == nil {
		defer os.RemoveAll(dist)
		version, err = run(nil, "make", "-s", "--no-print-directory", "version")
	}
	stem = "lockd_" + version + "_linux_" + runtime.GOARCH
	if err == nil {
		err = (&release{version: version, out: dist}).build(platform)
	}
	if err != nil {
		panic(err)
	}
	m.Run()
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// sh runs a script with arguments, and returns its output.
func sh(t *testing.T, script string, args ...string) string {
	t.Helper()
	out, err := exec.Command("bash", append([]string{"-ec", script, "-"}, args...)...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %q: %v\n%s", script, args, err, out)
	}
	return strings.TrimSpace(string(out))
}

func want(t *testing.T, got, pattern string) {
	t.Helper()
	if !regexp.MustCompile(pattern).MatchString(got) {
		t.Fatalf("want %q in:\n%s", pattern, got)
	}
}

// copyRepository returns a copy with other times and modes.
func copyRepository(t *testing.T) string {
	folder := t.TempDir()
	sh(t, `umask 077; cd ..; git clone -qn . "$1"; git ls-files -zco --exclude-standard | xargs -0 cp --parents -t "$1"; git -C "$1" reset -q`, folder)
	return folder
}

func TestABuildElsewhereHasTheSameBytes(t *testing.T) {
	t.Chdir(copyRepository(t) + "/packaging")
	again := release{version: version, out: t.TempDir()}
	must(t, again.build(platform))
	sh(t, `cd "$1"; sha256sum -c "$2/SHA256SUMS"; test $(ls | wc -l) = $(($(wc -l <SHA256SUMS) + 1))`, again.out, dist)
}

func TestProgramsAreStaticAndSayWhatTheyAre(t *testing.T) {
	folder := t.TempDir()
	sh(t, `tar -xf "$1" -C "$2" --strip-components=1`, filepath.Join(dist, stem+".tar.gz"), folder)
	var bom cdx.BOM
	must(t, json.Unmarshal([]byte(sh(t, `cat "$1"`, filepath.Join(dist, stem+".cdx.json"))), &bom))
	for _, program := range []string{folder + "/lockd", folder + "/lockctl"} {
		want(t, sh(t, `"$1" --version`, program), version+` \(commit `+sh(t, "git rev-parse --short=12 HEAD")+`.*, \d{4}-\d\d-\d\d\)`)
		file, err := elf.Open(program)
		must(t, err)
		if file.Section(".interp") != nil {
			t.Errorf("%s is not static", program)
		}
		must(t, file.Close())
		for linked := range strings.SplitSeq(sh(t, `go version -m "$1" | awk '$1 == "dep" { print $2 "@" $3 }'`, program), "\n") {
			sh(t, `grep -F "$1" "$2/NOTICES"`, linked, folder)
			if !slices.ContainsFunc(*bom.Components, func(c cdx.Component) bool { return c.Name+"@"+c.Version == linked }) {
				t.Errorf("the SBOM lacks %s", linked)
			}
		}
	}
}

// A tilde sorts before everything for dpkg and for rpm, so a release replaces the builds that lead to it.
func TestPackagesSortBetweenTheReleases(t *testing.T) {
	number, isDev := strings.CutSuffix(version, "-dev")
	packaged := strings.Replace(version, "-", "~", 1)
	want(t, sh(t, `cd "$1"; ls *.rpm`, dist), `^lockd-`+regexp.QuoteMeta(packaged)+`-1\.`)
	want(t, sh(t, `dpkg-deb -f "$1"/*.deb Version`, dist), `^`+regexp.QuoteMeta(packaged)+`$`)
	if isDev {
		last := sh(t, `awk '/^## [0-9]/ { print $2; exit }' ../CHANGELOG.md`)
		sh(t, `dpkg --compare-versions "$1" lt "$2"; dpkg --compare-versions "$2" lt "$3"`, last, packaged, number)
	}
}

func TestARenamedModuleCanBeFetched(t *testing.T) {
	renamed := module.Version{Path: "example.test/team/lockd", Version: "v" + version}
	clone, proxy := copyRepository(t), t.TempDir()
	sh(t, `cd "$1"; git add -A; scripts/rename-module example.test/first; scripts/rename-module "$2"
		for file in $(git ls-files '*go.mod'); do go list -C $(dirname $file) -deps -test ./... >/dev/null; done
		go test ./internal/archtest
		grep -q 'restartKey = "lockd/restart"' cmd/lockd/internal/service/restart.go`, clone, renamed.Path)

	var zipped bytes.Buffer
	must(t, zip.CreateFromDir(&zipped, renamed, clone))
	files := filepath.Join(proxy, renamed.Path, "@v", renamed.Version)
	sh(t, `mkdir -p "${1%/*}"; echo $2 >"${1%/*}/list"; echo "{\"Version\":\"$2\"}" >"$1.info"; cp "$3/go.mod" "$1.mod"`, files, renamed.Version, clone)
	must(t, os.WriteFile(files+".zip", zipped.Bytes(), 0o644))
	out := sh(t, `cd "$1"; mkdir user; cd user
		export GOPROXY="file://$2,file://$(go env GOMODCACHE)/cache/download,$(go env GOPROXY)" GOMODCACHE="$1/cache" GOSUMDB=off GOFLAGS="-modcacherw $GOFLAGS" CGO_ENABLED=0
		go mod init user
		echo "package main; import \"$3/client\"; func main() { println(client.DefaultTTL.String()) }" >main.go
		GOPROXY=${GOPROXY%%,*} go mod download "$3@$4"
		go get "$3@$4"; go run -mod=mod .; go doc "$3/client"`, t.TempDir(), proxy, renamed.Path, renamed.Version)
	want(t, out, `(?s)15s\n.*return c.WithLock`)
}
