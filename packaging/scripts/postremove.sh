#!/bin/sh
# Only a purge deletes the data. The user stays, because it may own files elsewhere.
set -e
[ ! -d /run/systemd/system ] || systemctl daemon-reload
[ "$1" = purge ] || exit 0
for folder in /var/lib/lockd /var/log/lockd; do
	[ ! -d $folder ] || find -H $folder -xdev -mindepth 1 -delete || echo "lockd: WARNING: $folder is not empty" >&2
	rmdir $folder 2>/dev/null || true # it may be a mount point
done
