#!/usr/bin/env bash
# Installs the clients in the folder $1 as their users do, checks their types, and builds the drivers there.
# With --if-changed as $2, it does nothing if the folder was installed from the same files.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
sources=$(cd "$here/../.." && git ls-files -zco --exclude-standard go.mod api client clients docs/clients gate internal \
	'test/clients/*.sh' test/clients/testdata | xargs -0 cksum | cksum) || sources=unknown
[[ ${2:-} != --if-changed || $sources == unknown || $sources != "$(cat "$1/sources" 2>/dev/null)" ]] || exit 0
mkdir -p "$1"
rm -f "$1/sources"
go build -o "$1/driver" "$here/testdata/driver.go"
go build -o "$1/crowd" "$here/testdata/crowd/crowd.go"
go build -o "$1/printed" "$here/testdata/printed/printed.go"
"$here/install-java.sh" "$1"
cd "$1"
rm -rf python typescript site node_modules package-lock.json
cp -r "$here"/../../clients/{python,typescript} "$here"/testdata/{driver,crowd/crowd}.{py,mts} .
cp "$here"/testdata/printed/printed.{py,mjs} .

example() { sed -n "/^\`\`\`$1\$/,/^\`\`\`\$/{//!p}" "$here/../../docs/clients/$2"; }
example python python.md >example.py
example ts typescript.md >example.mts
mkdir -p testdata # which "go test ./..." passes over
example go go.md >testdata/example.go
go build -o example testdata/example.go

mypy --strict --python-version 3.9 python/lockd crowd.py
"${TEST_PYTHON:-/usr/bin/python3}" -m pip install --quiet --root-user-action ignore --no-index --no-build-isolation --target site ./python

(cd typescript && rm -rf ./*.tgz node_modules dist && npm pack --silent)
echo '{}' >package.json
npm install --silent ./typescript/lockd-*.tgz
# With this target, tsc compiles `await using`, and so a block checks its lock.
typescript/node_modules/.bin/tsc --strict --target es2025 --lib esnext --module nodenext --types node \
	--typeRoots typescript/node_modules/@types driver.mts crowd.mts example.mts

# Jest and esbuild. The tests in this folder find the package two folders up.
rm -rf testdata/typescript
cp -r "$here/testdata/typescript" testdata/
npm ci --prefix testdata/typescript --silent --prefer-offline --ignore-scripts --no-audit
echo "$sources" >sources
