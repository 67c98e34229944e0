package main

import "strings"

const rebootPage = "docs/recipes/reboot.md"

// state is a script that prints how a unit is doing, such as "inactive success".
func state(unit string) string {
	return "echo $(for p in ActiveState Result; do systemctl show -P $p " + unit + "; done)"
}

// awaitAttempt returns once a unit has exited for the first time, whether or not systemd restarts it.
func (m *machine) awaitAttempt(unit string) {
	m.t.Helper()
	m.run(eventually("systemctl show -p NRestarts -p ExecMainExitTimestampMonotonic " + unit + " | grep -v =0"))
}

// installRebootUnit follows the page, for a shop.service with that Restart= setting. The service crashes
// soon after its start if the file /bad exists.
func (m *machine) installRebootUnit(unit, restart string) {
	m.writeProgram("shop", "sleep 4; test ! -e /bad && exec sleep infinity")
	m.write("/etc/systemd/system/shop.service",
		"[Service]\nExecStart=shop\nRestart="+restart+"\n[Install]\nWantedBy=multi-user.target", 0o644)
	m.run("systemctl enable shop; lockctl user add reboots --allow 'lock shop/reboot' --file /etc/reboots.lockd")
	m.writeBlock(unit)
	m.writeBlock(example{rebootPage, "# /etc/reboot-done.sh"}.read(m.t))
	m.run(example{rebootPage, "systemctl enable"}.read(m.t))
}

// rebootWithTheLock runs the page's command, and waits for the unit's first attempt after the boot.
func (m *machine) rebootWithTheLock() {
	command, _, _ := strings.Cut(example{rebootPage, "systemctl reboot"}.read(m.t), "\n")
	m.reboot("export LOCKD_CREDENTIALS=/etc/reboots.lockd; " + strings.TrimPrefix(command, "$ "))
	m.awaitAttempt("reboot-done")
}

func (m *machine) awaitRebootDone() {
	m.t.Helper()
	m.run(eventually(state("reboot-done") + " | grep -x 'inactive success'"))
}

func testRebootWithACrash(m *machine, unit string)     { testBadUpgrade(m, unit, "no") }
func testRebootWithACrashLoop(m *machine, unit string) { testBadUpgrade(m, unit, "always") }

func testBadUpgrade(m *machine, unit, restart string) {
	m.installRebootUnit(unit, restart)
	m.run("touch /bad")
	m.rebootWithTheLock()
	m.run(eventually("lockctl check --serving"))
	m.prints(`lockctl lock get shop/reboot -o json | jq -r '.holders[] | .session // .ends_at // "never expires"'`,
		"never expires")

	m.run("rm /bad; systemctl start shop")
	m.awaitRebootDone()
	m.prints(outcomes("shop/reboot"), "released")
}

func testRebootWithoutLockd(m *machine, unit string) {
	m.installRebootUnit(unit, "no")
	m.run("systemctl disable lockd")
	m.rebootWithTheLock()
	m.run("systemctl start lockd")
	m.awaitRebootDone()
	m.prints(outcomes("shop/reboot"), "released")
}

// After an ordinary boot the unit succeeds, and leaves another machine's lock alone. An error is no success.
func testRebootUnitWithoutALock(m *machine, unit string) {
	m.installRebootUnit(unit, "no")
	m.run(`lockctl --credentials /etc/reboots.lockd hold shop/reboot --run-id reboot-other --reason upgrade
		lockctl user rotate reboots --now --file /new.lockd; systemctl start shop reboot-done`)
	m.run(eventually("journalctl -u reboot-done | grep 'Main process exited.*status=77'"))
	m.run("mv /new.lockd /etc/reboots.lockd")
	m.awaitRebootDone()
	m.prints("lockctl lock get shop/reboot -o json | jq -r '.holders[].run_id'", "reboot-other")
}

// A copy of the unit stands in for a second machine.
func testLeaderUnit(m *machine, unit string) {
	m.writeProgram("scheduler", `exec 9>/leading; flock -n 9 || echo overlap >>/ran
		echo $$ >/pid; basename $(grep ^0: /proc/self/cgroup) .service >>/ran; exec sleep infinity`)
	m.writeBlock(unit)
	m.write("/etc/systemd/system/standby.service", unit, 0o644)
	const hasWaiter = "lockctl lock get leaders/scheduler -o json | jq -e '.waiter_count == 1'"
	awaitLeaders := func(units string) { m.run(eventually("xargs </ran | grep -x '" + units + "'")) }

	m.run(`lockctl user add scheduler --allow 'lock leaders' --file /etc/scheduler.lockd
		lockctl resource set leaders/scheduler; systemctl stop lockd; systemctl enable --now scheduler`)
	m.awaitAttempt("scheduler")
	m.run("systemctl start lockd")
	awaitLeaders("scheduler")

	m.run("systemctl start standby; " + eventually(hasWaiter))
	m.prints("systemctl stop scheduler; "+state("scheduler"), "inactive success")
	awaitLeaders("scheduler standby")

	m.run("systemctl start scheduler; " + eventually(hasWaiter) + "; kill -KILL $(cat /pid)")
	awaitLeaders("scheduler standby scheduler")

	m.run(eventually(hasWaiter))
	m.prints("systemctl stop standby; "+state("standby"), "inactive success")
	m.prints("systemctl stop scheduler; flock -n /leading xargs </ran", "scheduler standby scheduler")
	m.prints("lockctl lock get leaders/scheduler -o json | jq '.holder_count + .waiter_count'", "0")
	m.prints(outcomes("leaders/scheduler"), ".* 143, .* 137, .* 143")
	// Only the crash counts as a failure.
	m.prints("lockctl resource list leaders -o json | jq '.resources[0].failures'", "1")
}

// webhook serves one HTTP request on its standard input, and appends the message to /chat.
const webhook = `while IFS=$' \r' read -r name value && [ "$name" ]; do
		[ "$name" != Content-Length: ] || length=$value
	done
	head -c "$length" | jq -r .text >>/chat
	printf 'HTTP/1.0 204 No Content\r\n\r\n'`

func testChatUnit(m *machine, unit string) {
	m.writeProgram("webhook", webhook)
	m.writeProgram("lose", `token=$(lockctl lock acquire --persistent $1 --run-id job -o plain | cut -f5)
		lockctl break $1 --token $token --reason stuck`)
	m.writeBlock(unit)
	m.writeBlock(example{"docs/recipes/chat.md", "lockctl watch"}.read(m.t))
	m.write("/etc/lockd-chat/webhook", "WEBHOOK_URL=http://127.0.0.1:8080/", 0o600)
	m.run(`systemd-run systemd-socket-activate --listen 127.0.0.1:8080 --accept --inetd /usr/local/bin/webhook
		lockctl user add chat --allow 'read prod' --file /etc/lockd-chat/chat.lockd; systemctl enable --now lockd-chat`)

	// A new watch shows no earlier events, so break locks until the first message arrives.
	m.run(eventually("lose prod/ready; test -s /var/lib/lockd-chat/last-event"))
	m.prints("systemctl stop lockd-chat; "+state("lockd-chat")+"; ! pgrep lockctl", "inactive success")
	m.run("lose prod/db; systemctl start lockd-chat")
	m.prints(eventually("grep -v prod/ready /chat"), `prod/db of job: broken.* \(stuck\)`)
}
