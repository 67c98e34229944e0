#!/bin/sh
# Runs a test program in its own network namespace, if that is allowed. Chromium aborts its requests whenever
# an address of the machine changes, and other suites add and remove addresses.
if unshare --net ip link set lo up 2>/dev/null; then
	exec unshare --net sh -c 'ip link set lo up && exec "$@"' - "$@"
fi
exec "$@"
