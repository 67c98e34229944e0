package advice

import (
	"fmt"
	"slices"
	"strings"

	"lockd/api"
	"lockd/cmd/lockctl/internal/render"
)

// UpdateClients says what clients need after the members with these names or ids have left. before is
// the status from before that, or nil.
func UpdateClients(before *api.Status, names []string) string {
	addresses := "`lockctl status` shows them"
	if before != nil {
		var urls, silent []string
		for _, m := range before.Members {
			switch {
			case slices.Contains(names, m.ID), slices.Contains(names, m.MemberID), m.State == api.MemberLeaving:
			case m.ClientURL == "":
				silent = append(silent, m.ID)
			default:
				urls = append(urls, m.ClientURL)
			}
		}
		addresses = "LOCKD_ADDR=" + strings.Join(urls, ",")
		if len(silent) > 0 {
			addresses += " and the address of " + strings.Join(silent, " and ")
		}
	}
	return "clients need the addresses of the members that stay: " + addresses + `
Credentials keep the addresses of the day on which they were made. Update each file: lockctl user refresh FILE.
Running clients learn the voters by themselves only over TLS with the cluster's own CA, and only until they exit.
Update load balancers and Prometheus, too.`
}

// RotateKey says how to change the cluster key, which is in that file.
func RotateKey(keyFile string) string {
	file := render.ShellQuote(keyFile)
	round := func(keys string) string {
		return fmt.Sprintf("cat %s | sudo tee %s >/dev/null && sudo systemctl reload lockd", keys, file)
	}
	return `whoever has the cluster key can still pose as any member. To lock the removed machines out, change it.
Run this here, and then copy both files to all members:
  umask 077; sudo cat ` + file + ` >old.key; lockd key >new.key
Then run the first of these lines on all members, then the second on all, then the third.
Before each, "sudo lockctl check" must find all members healthy, or one that is down cannot return:
  ` + round("old.key new.key") + `
  ` + round("new.key old.key") + `
  ` + round("new.key") + `
Clients trust an authority that comes from this key. Before the second line, update the file of each: sudo lockctl user refresh FILE.
Finally, delete old.key and new.key everywhere. Without systemd, send each lockd a SIGHUP instead of the reload.`
}

// BeforeThaw lists what the operator must make sure of before a restored cluster grants locks.
const BeforeThaw = `the holds with a session will end, and the others stay. This table may lack the last changes, so check the following:
  - No node of the lost cluster is running, or can start again. If one has come back, it may have newer data.
  - Clients of the lost cluster may still rely on leases that this table does not know. Those expire after their TTL.
  - Holds without a session that were taken later are missing: stop their work. Those that were released later are back: break them.
  - Freezes that were set later are missing: set them again now, with "lockctl freeze".
  - Build numbers that were granted later are forgotten: cancel older builds.
  - Users and tokens that were removed later are back: see "lockctl user list".`
