#!/bin/sh
# Runs after an installation and after an upgrade, for dpkg ("configure") and for rpm (a number).
set -e
case $1 in abort-*) exit 0 ;; esac
getent group lockd >/dev/null || groupadd --system lockd
getent passwd lockd >/dev/null || useradd --system --gid lockd --home-dir /var/lib/lockd --shell /usr/sbin/nologin lockd
[ -e /var/log/lockd ] || install -d -m 700 -o lockd -g lockd /var/log/lockd # systemd may be absent
if grep -qs /usr/local/bin/lockd /etc/systemd/system/lockd.service; then
	echo "lockd: WARNING: the files from 'make install' hide this package. Run 'sudo make uninstall' in that clone." >&2
fi
[ -d /run/systemd/system ] || exit 0
systemctl daemon-reload
if systemctl is-active --quiet lockd.service; then
	# The nodes take turns. A cluster that cannot spare this one must not fail the upgrade of other packages.
	/usr/bin/lockd restart || echo "lockd: WARNING: the new version is installed, but is not serving. When 'lockctl status' shows all nodes, run 'lockd restart'." >&2
elif [ "$(systemctl is-active lockd.service)" = activating ]; then
	systemctl restart --no-block lockd.service # it does not serve yet, so the cluster can spare it
elif [ -e /var/lib/lockd/cluster.json ]; then
	echo "lockd: this machine is a member, but its node is not running. Start it with 'systemctl enable --now lockd'."
else
	echo "lockd: nothing runs yet. Create a cluster with 'sudo lockd init', or join one with its 'lockd join' line."
fi
