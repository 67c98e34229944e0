#!/bin/sh
# Installs what "make build" has made, as root. It keeps the settings, and neither starts nor restarts lockd.
set -eu
cd "$(dirname "$0")/.."
id lockd >/dev/null 2>&1 || useradd --system --home-dir /var/lib/lockd --shell /usr/sbin/nologin lockd
install bin/lockd bin/lockctl /usr/local/bin/
[ -e /etc/lockd/lockd.yaml ] || install -D -m 644 packaging/lockd.yaml /etc/lockd/lockd.yaml
install -m 644 packaging/lockd.service /etc/systemd/system/
systemctl daemon-reload
