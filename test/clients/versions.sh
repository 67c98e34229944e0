#!/usr/bin/env bash
# Tests the clients with other versions of their languages. Each argument is a step: "oldest" takes the
# versions that the clients claim, "newest" the newest, and "nswag" tests a C# client.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

tools=$PWD/build/.versions
go_test=(go test)
[[ -z ${NO_SKIPS:-} ]] || go_test=("$PWD/scripts/test-without-skips")
export GOTOOLCHAIN=local npm_config_update_notifier=false PIP_DISABLE_PIP_VERSION_CHECK=1

# provide NAME PACKAGE... installs packages and puts them first in PATH. Each language has a folder of
# its own, so that the libraries of one cannot hold back the version of another.
provide() {
	micromamba create -q -y -p "$tools/$1" --override-channels -c conda-forge "${@:2}" >/dev/null
	PATH=$tools/$1/bin:$PATH
}

# claimed FILE TEXT prints the version that follows TEXT, a regular expression, in FILE.
claimed() {
	grep -o -m1 -P "$2\\K[0-9]+(\\.[0-9]+)*" "$1"
}

choose_oldest() {
	go=local # the compiler and vet refuse what is newer than the version in go.mod
	python=$(claimed clients/python/pyproject.toml 'requires-python = ">=')
	node=$(claimed clients/typescript/package.json '"node": ">=')
	typescript=$(claimed docs/clients/typescript.md 'and TypeScript ')
	java=$(claimed docs/clients/java.md 'needs Java ')
}

choose_newest() {
	go=go1.27.5 python='*' node='*' typescript=latest java='*'
}

install_languages() {
	unset GOROOT
	PATH=$(GOTOOLCHAIN=$go go env GOROOT)/bin:$PATH
	provide java "openjdk=$java"
	provide node "nodejs=$node"
	provide python "python=$python"
	# A second step, because these packages must not choose the version of Python.
	micromamba install -q -y -p "$tools/python" --override-channels -c conda-forge \
		setuptools pip wheel pytest freezegun nest-asyncio >/dev/null
	npm install --prefix "$tools/typescript" --silent --ignore-scripts --no-audit "typescript@$typescript"
	export JAVA_HOME=$tools/java/lib/jvm TEST_PYTHON=$tools/python/bin/python3
	tsc=$tools/typescript/node_modules/.bin/tsc
	echo "== $(go env GOVERSION), $(python3 -V), Node.js $(node -v), tsc $("$tsc" -v), $(javac -version)"
}

# without_warnings PATTERN COMMAND... fails if the command fails, or prints a line that matches.
without_warnings() {
	"${@:2}" 2>&1 | tee "$tools/log"
	if grep -i -P "$1" "$tools/log"; then
		echo "the lines above are warnings of: ${*:2}" >&2
		return 1
	fi
}

build_packages() (
	cp -r clients "$tools/clients"
	cd "$tools/clients/python"
	unset PYTHONDONTWRITEBYTECODE # setuptools warns of it
	without_warnings 'warning|deprecat' python3 -m pip wheel --verbose --no-index --no-build-isolation .
	cd ../typescript
	# The user's own configuration of npm is no part of the package.
	without_warnings '^npm warn (?!Unknown (user|global|env) config)|warning' npm pack --loglevel warn
)

test_clients() {
	install_languages
	build_packages
	go vet ./client/...
	"${go_test[@]}" -count=1 ./client/... ./test/sdk
	without_warnings '^\[WARNING\] (?!Tests run:)' make java # some tests skip an old JDK
	make clients
	"$tsc" --noEmit --strict --target esnext --module nodenext --types node \
		--typeRoots build/clients/typescript/node_modules/@types build/clients/{driver,example}.mts
}

# Node.js may come with an older npm than its users install.
test_npm() {
	local version
	for version in 11 12; do
		npm install --prefix "$tools/npm$version" --silent --ignore-scripts --no-audit "npm@$version"
		PATH=$tools/npm$version/node_modules/.bin:$PATH test/clients/npm.sh
	done
}

test_nswag() {
	provide dotnet dotnet-sdk=10 dotnet-aspnetcore=10
	cd test/tools/generated
	TEST_DOTNET=$tools/dotnet/lib/dotnet "${go_test[@]}" -count=1 -run NSwag .
}

if ! command -v micromamba >/dev/null; then
	echo 'micromamba is missing: it installs the languages from conda-forge' >&2
	exit 1
fi
for step in "$@"; do
	rm -rf "$tools"
	case $step in
	oldest) (choose_oldest; test_clients) ;;
	newest) (choose_newest; test_clients; test_npm) ;;
	nswag) (test_nswag) ;;
	*)
		echo "there is no step $step: choose oldest, newest or nswag" >&2
		exit 1
		;;
	esac
done
