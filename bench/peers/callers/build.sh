#!/usr/bin/env bash
# Builds the programs of this folder, with the clients of this tree, in build/.callers.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
root=$here/../../..
# The dot keeps "go list ./..." away from the Go files that some npm packages contain.
mkdir -p "$root/build/.callers"
cd "$root/build/.callers"

cp "$here"/{callers,etcd_callers}.{py,mts} "$here"/package{,-lock}.json .
javac -J-XX:TieredStopAtLevel=1 -encoding UTF-8 -d classes "$root"/clients/java/src/main/java/lockd/*.java \
	"$here"/{Callers,Round}.java
jars=$(printf ':/usr/share/java/%s.jar' slf4j-{api,nop} curator-{client,framework,recipes} guava zookeeper{,-jute})
echo "-cp \"$PWD/classes$jars\"" >curator.args
javac -J-XX:TieredStopAtLevel=1 @curator.args -d classes "$here/CuratorCallers.java"

if ! cmp -s package-lock.json node_modules/installed.json; then
	npm ci --silent --prefer-offline --ignore-scripts --no-audit
	cp package-lock.json node_modules/installed.json
fi
package=node_modules/lockd
mkdir -p "$package"
rm -rf "$package/src"
cp -r "$root"/clients/typescript/{src,build.mjs,*.json} "$package"
npm_config_update_notifier=false node "$package/build.mjs"
"$package/node_modules/.bin/tsc" --strict --skipLibCheck --target esnext --module nodenext --types node \
	--typeRoots "$package/node_modules/@types" callers.mts etcd_callers.mts

go build -C "$here" -o "$PWD/callers" .
