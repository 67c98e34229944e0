#!/bin/bash
# Makes new mount and pid namespaces look like a fresh machine, and then runs the commands on stdin.
# There is no systemd in them, so a stand-in runs the unit's ExecStart as its User.
set -e
for folder in /run /var/lib /var/log /usr/local/bin; do mount -t tmpfs -o mode=755 none $folder; done
mkdir /run/etc
cp -a /etc/. /run/etc
mount --bind /run/etc /etc
rm -rf /etc/lockd
sed -i '/^lockd:/d' /etc/{passwd,group,shadow,gshadow}
mkdir -p /run/systemd/system /etc/systemd/system

cat >/usr/local/bin/systemctl <<'END'
#!/bin/bash
unit() { sed -n "s/^$1=//p" /etc/systemd/system/lockd.service; }
runs() { [ -f /run/lockd.pid ] && kill -0 "$(</run/lockd.pid)" 2>/dev/null; }
stop() {
	! runs || kill "$(</run/lockd.pid)"
	while runs; do sleep 0.05; done
	rm -rf /run/lockd
}
start() {
	stop
	install -d -m 700 -o "$(unit User)" /run/lockd /var/lib/lockd
	(cd / && exec setpriv --reuid "$(unit User)" --regid "$(unit User)" --clear-groups $(unit ExecStart)) &>>/var/log/journal </dev/null &
	echo $! >/run/lockd.pid
	until [ -S /run/lockd/lockd.sock ]; do runs && sleep 0.05 || exit 1; done
}
case $1 in
enable | start) runs || start ;;
restart | reboot) start ;;
stop | disable) stop ;;
reload) MAINPID=$(</run/lockd.pid) sh -c "$(unit ExecReload)" ;;
is-active) runs ;;
daemon-reload) ;;
*) exit 64 ;;
esac
END
printf '#!/bin/sh\nexec cat /var/log/journal\n' >/usr/local/bin/journalctl
printf '#!/bin/sh\nexec "$@"\n' >/usr/local/bin/sudo
chmod 755 /usr/local/bin/*
PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin exec bash -o pipefail
