package main

import (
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

// mirrorSetUp makes git find the manual's server in the folder $1, and keeps git and Go off the network.
const mirrorSetUp = `export GIT_CONFIG_GLOBAL="$1/gitconfig"
	git config --global protocol.allow never; git config --global protocol.file.allow always
	git config --global core.compression 0
	git config --global user.name test; git config --global user.email test@example.com
	git config --global "url.file://$1/.insteadOf" https://git.example.com/team/
	usual_proxy=$(go env GOPROXY)
	export GOPROXY="file://$(go env GOMODCACHE)/cache/download" GONOPROXY=git.example.com/team/lockd.git GOSUMDB=off
`

func TestTheManualsMirrorCanBeFetched(t *testing.T) {
	push := example{"docs/clients/go.md", "git push"}.read(t)
	fetch := example{"docs/clients/go.md", "go get"}.read(t)
	tag := regexp.MustCompile(`v\d+\.\d+\.\d+`).FindString(fetch)
	clone, server := copyRepository(t), t.TempDir()
	// The clone has the release's tag, but no history, which would take long to push.
	sh(t, mirrorSetUp+`git init -q --bare "$1/lockd.git"
		cd "$2"; rm -rf .git; git init -q; git config gc.auto 0; git config maintenance.auto false
		git add -A; scripts/rename-module example.test/first; git commit -qam release; git tag "$3"
		`+push, server, clone, tag)
	sh(t, `cd "$1"; go mod download
		for file in $(git ls-files '*go.mod'); do go list -C $(dirname $file) -deps -test ./... >/dev/null; done
		go test ./internal/archtest
		grep -q 'restartKey = "lockd/restart"' cmd/lockd/internal/service/restart.go`, clone)

	// With -n, Go fetches and resolves all packages of lockctl, but does not compile them once more.
	fetch = strings.Replace(fetch, "go install", "go install -n", 1)
	out := sh(t, mirrorSetUp+`mkdir "$1/user"; cd "$1/user"
		export GOMODCACHE="$1/cache" GOBIN="$1/bin" GOFLAGS="-modcacherw $GOFLAGS" CGO_ENABLED=0
		go mod init user
		echo "package main; import \"$2\"; func main() { println(client.DefaultTTL.String()) }" >main.go
		`+fetch+`go run .
		GOPROXY=$GOPROXY,$usual_proxy go doc "$2" # it also looks up modules that no build needs`,
		server, "git.example.com/team/lockd.git/client")
	want(t, out, `(?s)bin/lockctl\n.*1m0s\n.*return c.WithLock`)
}

// The .rpm is built from the same list of files as the .deb.
func TestTheWholeManualIsShippedWithoutDeadLinks(t *testing.T) {
	folder := t.TempDir()
	sh(t, `dpkg-deb -x "$1"/*.deb "$2"; tar -xf "$1/$3.tar.gz" -C "$2"`, dist, folder, stem)
	for _, root := range []string{folder + "/usr/share/doc/lockd", folder + "/" + stem} {
		want(t, sh(t, `pages=$(git -C .. ls-files 'docs/*.md'); cd "$1"
			ls $pages >/dev/null
			find . -type f ! -perm -444
			grep -rE '(docs/.*|\.md|\.yaml). in the source\)' --include='*.md' . || true
			grep -roP '\]\(\K[^:#) ]+(?=[#)])' --include='*.md' . | while IFS=: read -r page link; do
				test -e "${page%/*}/$link" || echo "$page: $link is dead"
			done`, root), `^$`)
	}
}
