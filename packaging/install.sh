#!/bin/sh
# Installs what "make build" has made, as root. It keeps the settings, and neither starts nor restarts lockd.
set -eu
cd "$(dirname "$0")/.."
[ -x bin/lockd ] || { echo "run 'make build' first, without sudo" >&2; exit 1; }
[ "$(id -u)" = 0 ] || { echo "this needs root: run 'sudo make install'" >&2; exit 1; }
id lockd >/dev/null 2>&1 || useradd --system --user-group --home-dir /var/lib/lockd --shell /usr/sbin/nologin lockd
[ -e /var/log/lockd ] || install -d -m 700 -o lockd -g "$(id -g lockd)" /var/log/lockd # systemd may be absent
install bin/lockd bin/lockctl /usr/local/bin/
[ -e /etc/lockd/lockd.yaml ] || install -D -m 644 packaging/lockd.yaml /etc/lockd/lockd.yaml
[ -e /etc/logrotate.d/lockd ] || install -D -m 644 packaging/lockd.logrotate /etc/logrotate.d/lockd
sed 's,/usr/bin/lockd,/usr/local/bin/lockd,' packaging/lockd.service | install -D -m 644 /dev/stdin /etc/systemd/system/lockd.service
[ ! -d /run/systemd/system ] || systemctl daemon-reload
