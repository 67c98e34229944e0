package main

import (
	"fmt"
	"strings"
)

// installCrontab gives the crontab to an ordinary account, which cannot use the node's Unix socket.
// Jobs write to ~app/ran, and cron's mail goes to ~app/mail.
func (m *machine) installCrontab(crontab, rule, credentials string) {
	m.write("/usr/sbin/sendmail", "#!/bin/sh\nsed '1,/^$/d' >>~app/mail", 0o755)
	m.write("/crontab", crontab, 0o644)
	m.run(fmt.Sprintf(`systemctl stop cron; useradd -m app; runuser -u app touch ~app/{ran,mail}
		lockctl user add app --allow '%s' --file %s; chown app %[2]s; crontab -u app /crontab`, rule, credentials))
}

// cronAt starts cron with its clock shortly before a time on a Friday, and stops it after the job and
// its mail. The job does not inherit the false clock.
func (m *machine) cronAt(timeOfDay string) {
	m.t.Helper()
	const jobs = `$(journalctl -t CRON | grep -F '(app) CMD' | wc -l)`
	before := m.run("echo " + jobs)
	m.run(`printf 'TZ=UTC\nLD_PRELOAD=%s\nFAKETIME="@%s"\n' /usr/lib/*/faketime/libfaketime.so.1 \
		"$(date -u -d '2027-01-08 ` + timeOfDay + ` UTC 5 seconds ago' '+%F %T')" >/etc/default/cron
		systemctl start cron`)
	m.run(eventually("test " + jobs + " -gt " + before + " && ! pgrep -P $(systemctl show -P MainPID cron)"))
	m.run("systemctl stop cron")
}

// hoursBetween is a filter for jq that subtracts two times.
func hoursBetween(from, to string) string {
	return fmt.Sprintf(`[%s, %s] | map(.[:19] + "Z" | fromdate) | (.[1] - .[0]) / 3600 | round`, from, to)
}

func testBackupCrontab(m *machine, crontab string) {
	m.installCrontab(crontab, "lock jobs", "/etc/jobs.lockd")
	m.run("lockctl resource set jobs/backup --expect 26h")
	const hasSucceeded = `lockctl resource list jobs -o json | jq '.resources[0] | has("succeeded_at")'`

	m.run("echo yesterday >~app/db.sql")
	m.writeProgram("dump", "echo failed >>ran; exit 3")
	m.cronAt("02:00")
	m.prints("cat ~app/{ran,mail}", "failed")
	m.prints("cat ~app/db.sql", "yesterday")
	m.prints(hasSucceeded, "false")

	m.writeProgram("dump", "echo done >>ran; echo data")
	m.cronAt("03:00")
	m.prints("cat ~app/mail; : >~app/mail", "lockctl: an earlier holder of jobs/backup.*")
	m.prints(hasSucceeded, "true")

	m.cronAt("06:00")
	m.prints("cat ~app/{ran,mail}", "failed\ndone")
	m.prints("cat ~app/db.sql", "data")
	m.prints(outcomes("jobs/backup"), "sh exited with 3, released")
}

func testInvoicesCrontab(m *machine, crontab string) {
	m.installCrontab(crontab, "lock jobs", "/etc/jobs.lockd")
	m.writeProgram("prepare", "true")
	m.writeProgram("send", "echo sent >>ran")
	for range 2 {
		m.cronAt("05:30")
		m.prints("cat ~app/{ran,mail}", "sent")
	}
	m.prints(outcomes("jobs/invoices"), "released")

	// The node's clock is real, so no hour has passed for it. The name must stay blocked beyond a
	// repeated hour, and be free again after a day of 23 hours.
	m.prints("lockctl lock get jobs/invoices -o json | jq '.holders[0] | "+
		hoursBetween(".acquired_at", ".min_hold_until")+" | 2 < . and . < 23'", "true")
}

func testFreezeCrontab(m *machine, crontab string) {
	// Only cron's clock is faked. On a real Monday, the freeze could expire during the test.
	end := "Mon 08:00"
	if m.run("date +%u") == "1" {
		end = "Wed 08:00"
	}
	m.installCrontab(strings.Replace(crontab, "Mon 08:00", end, 1), "break prod", "/etc/freeze.lockd")
	for range 2 {
		m.cronAt("16:00")
		m.prints("cat ~app/mail", "")
		m.prints("lockctl freezes -o json | jq -r '.freezes[].ends_at' | date -f - '+%a %R'", end)
	}
	m.prints("lockctl run -n prod/shop -- true || echo $?", ".*prod is frozen.*\n75")

	m.run("lockctl user set app --allow 'read prod'")
	m.cronAt("16:00")
	m.prints("cat ~app/mail", "lockctl: .*break.*")
}
