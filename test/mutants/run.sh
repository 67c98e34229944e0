#!/usr/bin/env bash
# Breaks the product on purpose, each patch in a copy of the tree, and prints which layer of the
# tests sees it and how soon. Arguments name patches; without any, all are run. JOBS says how many
# run at a time. Exits with 1 unless each test passes without its patch, and fails with it in time.
set -euo pipefail

root=$(cd "$(dirname "$0")/../.." && pwd)
folder=$root/test/mutants
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
# With -trimpath, all copies share Go's build cache. The Makefile sets the same two variables.
GOFLAGS="$(go env GOFLAGS) -trimpath -vet=off"
export CGO_ENABLED=0 GOFLAGS work

# What git would take: tracked files and new ones, not what is ignored.
mkdir "$work/sound"
(cd "$root" && git ls-files -co --exclude-standard -z | while IFS= read -r -d '' file; do
	[ ! -e "$file" ] || printf '%s\0' "$file"
done | tar -cf - --null -T -) | tar -xf - -C "$work/sound"

header() { sed -n "s/^# $1: //p" "$2" | head -n 1; }
row() { printf '%-36s %-32s %7s %7s  %-10s %s\n' "$@"; }

# passes_unpatched COMMAND LOG runs a command once, however many patches name it. Its test must
# really run: a test that was renamed or that skips would pass, too.
passes_unpatched() {
	local result
	result=$work/$(cksum <<<"$1" | tr ' ' -)
	(
		flock 9
		[ -e "$result" ] && exit
		if (cd "$work/sound" && bash -c "$1 -v") >"$result" 2>&1 &&
			grep -q '^--- PASS' "$result" && ! grep -q 'no tests to run' "$result"; then
			touch "$result.passed"
		fi
	) 9>"$result.lock"
	cp "$result" "$2"
	[ -e "$result.passed" ]
}

# try PATCH prints the row of one mutant, and fails unless it was caught.
try() {
	local name command limit layer copy log seconds=- verdict code=0
	name=$(basename "$1" .patch)
	command=$(header 'caught by' "$1")
	limit=$(header within "$1")
	limit=${limit%s}
	layer=$(grep -oE '\./[a-z0-9/]+' <<<"$command" | tail -n 1)
	copy=$work/$name log=$work/$name.log
	tar -cf - -C "$work/sound" --exclude=./build --exclude=node_modules . | (mkdir "$copy" && tar -xf - -C "$copy")
	cd "$copy" || return
	if ! patch -p1 -s -f --no-backup-if-mismatch <"$1" >"$log" 2>&1; then
		verdict=STALE
	elif ! passes_unpatched "$command" "$log"; then
		verdict=UNSOUND
	elif ! go test -count=1 -run '^$' "$layer" >"$log" 2>&1; then
		verdict=BROKEN
	else
		SECONDS=0
		timeout -k 5 "$limit" bash -c "$command" >"$log" 2>&1 || code=$?
		seconds=$SECONDS
		case $code in
		0) verdict=SURVIVED ;;
		124 | 137) verdict='TOO LATE' ;;
		*) verdict=caught ;;
		esac
	fi
	cd "$work" && rm -rf "$copy"
	row "$name" "${layer#./}" "$seconds" "$limit" "$verdict" "$(sed -n '1s/^# //p' "$1")"
	[ "$verdict" = caught ] && return
	tail -n 8 "$log" | sed 's/^/    /'
	return 1
}
export -f header row passes_unpatched try

[ $# -gt 0 ] || set -- "$folder"/*.patch
patches=()
for patch in "$@"; do
	[ -e "$patch" ] || patch=$folder/${patch%.patch}.patch
	patches+=("$(realpath -e "$patch")")
done
row mutant layer seconds limit verdict what
# shellcheck disable=SC2016 # the inner shell expands $1
printf '%s\0' "${patches[@]}" | xargs -0 -n 1 -P "${JOBS:-1}" bash -uc 'try "$1"' - || exit 1
