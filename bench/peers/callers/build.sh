#!/usr/bin/env bash
# Builds the programs of this folder, with the clients of this tree, in build/.callers.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
root=$here/../../..
# The dot keeps "go list ./..." away from the Go files that some npm packages contain.
mkdir -p "$root/build/.callers/node_modules/lockd"
cd "$root/build/.callers"

cp "$here"/callers.{py,mts} .
javac -J-XX:TieredStopAtLevel=1 -encoding UTF-8 -d classes "$root"/clients/java/src/main/java/lockd/*.java "$here/Callers.java"

echo '{}' >package.json # or else "lockd" would name the package at the top of the tree
package=node_modules/lockd
rm -rf "$package/src"
cp -r "$root"/clients/typescript/{src,build.mjs,*.json} "$package"
npm_config_update_notifier=false node "$package/build.mjs"
"$package/node_modules/.bin/tsc" --strict --skipLibCheck --target es2022 --module nodenext --lib esnext \
	--typeRoots "$package/node_modules/@types" callers.mts

go build -C "$here" -o "$PWD/callers" .
