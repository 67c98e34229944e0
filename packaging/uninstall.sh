#!/bin/sh
# Removes the programs and the unit of install.sh, as root. It keeps the settings, the data and the user.
set -eu
[ "$(id -u)" = 0 ] || { echo "this needs root: run 'sudo make uninstall'" >&2; exit 1; }
unit=/etc/systemd/system/lockd.service
if grep -qs /usr/local/bin/lockd $unit; then
	if [ ! -d /run/systemd/system ]; then
		rm -f $unit /etc/systemd/system/multi-user.target.wants/lockd.service
	elif [ -e /usr/lib/systemd/system/lockd.service ] || [ -e /lib/systemd/system/lockd.service ]; then
		enabled=$(systemctl is-enabled lockd.service || true)
		systemctl --quiet disable lockd.service
		rm $unit
		systemctl daemon-reload
		[ "$enabled" != enabled ] || systemctl --quiet enable lockd.service
		echo "The package's unit applies now. If the node is running, switch to its program with 'sudo lockd restart'."
	else
		systemctl disable --now lockd.service
		rm $unit
		systemctl daemon-reload
	fi
fi
rm -f /usr/local/bin/lockd /usr/local/bin/lockctl
