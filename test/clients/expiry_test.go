package clients

import (
	"time"

	"lockd/api"
	"lockd/test/real"
)

func saysThatItsTokenHasExpired(x *trial) {
	const life = 10 * time.Second // for the driver to start and lock
	var own api.Credentials
	x.must(api.Unmarshal([]byte(real.Credentials()), &own))
	ask := api.UserAdd{Name: "brief", Allow: []string{"lock *"}, Expiry: api.Expiry{For: api.Duration(life)}}
	issued, err := x.admin.UserAddWith(x.Context(), ask)
	x.must(err)
	issued.CA = own.CA
	text, err := api.Marshal(issued)
	x.must(err)
	x.env = append(x.env, "LOCKD_CREDENTIALS="+string(text))
	d := x.console()
	d.do(step{Do: "lock", Lock: "held", Config: options{"ttl": 6}}).want("held .*")
	x.occupy("other")
	d.do(step{Do: "lock", Lock: "waits", Names: []any{"other"}})
	d.want("(refused|lost|unavailable) .*the token expired at .*")
	x.await(0, 0)
	d.do(step{Do: "check", Lock: "held"}).want("lost .*the token expired at .*")
}
