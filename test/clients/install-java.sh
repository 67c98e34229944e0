#!/usr/bin/env bash
# Builds the Java client, its driver and the manual's example in the folder $1/java. $1 is where they run.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
root=$here/../..
rm -rf "$1/java"
mkdir -p "$1/java"
cd "$1"

jackson=/usr/share/java/jackson-core.jar
javac=(javac -J-XX:TieredStopAtLevel=1 -J-XX:+UseSerialGC -encoding UTF-8 -Xlint:all -Werror -XDstringConcat=inline)
"${javac[@]}" -Xdoclint:all/protected -cp $jackson -d java/classes "$root"/clients/java/src/main/java/lockd/*.java
# shellcheck disable=SC2016 # the backticks are Markdown's
sed -n '/^```java$/,/^```$/{//!p}' "$root/docs/clients/java.md" >java/Example.java
# Without ignore.symbol.file, javac warns of sun.misc.Signal.
"${javac[@]}" -XDignore.symbol.file -cp $jackson:java/classes -d java/classes \
	"$here"/testdata/{java,crowd,printed}/*.java java/Example.java
# A JVM without a free descriptor can load classes from an open jar, but not from a folder.
jar cf java/all.jar -C java/classes .

# The scenarios start hundreds of JVMs. An archive of the classes of one run saves a third of each start.
flags="-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:-UsePerfData -Xlog:disable -cp java/all.jar:$jackson"
keytool -J-XX:TieredStopAtLevel=1 -genkeypair -keyalg EC -groupname secp256r1 -dname CN=warm-up -ext san=ip:127.0.0.1 \
	-keystore java/warm-up.p12 -storepass warm-up
go build -C "$root" -o "$PWD/java/bin/" ./cmd/lockd
# shellcheck disable=SC2086 # it is a list
LOCKD_CACERT='' PATH=$PWD/java/bin:$PATH java $flags -XX:ArchiveClassesAtExit=java/classes.jsa WarmUp
# By default, the JDK sends no password to a proxy for HTTPS.
flags+=" -XX:SharedArchiveFile=java/classes.jsa -Djdk.http.auth.tunneling.disabledSchemes="
echo "$flags Driver" >java/driver.args
# By default, a full collection may leave garbage in place, which would look like a leak.
echo "$flags -XX:MarkSweepDeadRatio=0 Crowd" >java/crowd.args
echo "$flags Printed" >java/printed.args
echo "$flags Example" >java/example.args
