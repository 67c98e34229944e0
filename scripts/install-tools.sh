#!/usr/bin/env bash
# Installs the Debian packages of missing tools. Each argument is TOOL=PACKAGE, where
# TOOL is a command or a file. Without root or Debian it names the packages and fails.
set -euo pipefail

# apt refuses to run twice, and the steps of .ci/run overlap.
if command -v flock >/dev/null; then exec 9<"$0" && flock 9; fi

missing=()
for argument in "$@"; do
	tool=${argument%%=*}
	[[ -e $tool ]] || command -v "$tool" >/dev/null || missing+=("${argument#*=}")
done
((${#missing[@]})) || exit 0
if [[ $(id -u) != 0 || ! -f /etc/debian_version ]]; then
	echo "missing Debian packages: ${missing[*]}" >&2
	exit 1
fi
install=(apt-get install -qq -y --no-install-recommends "${missing[@]}")
# A server that apt starts must not inherit the lock.
{ "${install[@]}" >/dev/null 2>&1 || { apt-get update -qq && "${install[@]}" >/dev/null; }; } 9<&-
