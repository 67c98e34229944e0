package clients

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"lockd/api"
	"lockd/test/badnode"
	"lockd/test/real"
)

// holdAt starts a holder that has the credentials and only these addresses.
func (x *trial) holdAt(name string, ttl float64, addresses ...string) *driver {
	x.env = append(x.env, "LOCKD_CREDENTIALS="+real.Credentials(), "LOCKD_ADDR="+strings.Join(addresses, ","))
	return x.hold(job{Names: []string{name}, TTL: ttl})
}

func learnsVoters(x *trial) {
	given := x.Followers()[0]
	gone := "https://127.0.0.1:" + strconv.Itoa(real.Ports(x.T, 1))
	// A keepalive gets a quarter of the TTL, which must cover a young JVM's handshake with the learned node.
	ttl := measuredTTL.Seconds()
	holder := x.holdAt(name, ttl, gone, given.URL)
	x.Await(patience, "the client has a first list", func() bool { return requestsAt(given, "/v1/voters") > 0 })
	x.idle(keepalivePeriod) // it checks that no given address is a proxy
	given.Kill()
	x.env = append(x.env, "LOCKD_ADDR="+x.URLs())
	x.start(job{Wait: new(ttl + 1)}).want("refused occupied")
	holder.tell("check").want("valid 1")
	holder.tell("release").want("released")
}

// wantLoss kills the only node that the holders may use, after they had time to learn the others.
func (x *trial) wantLoss(given *real.Node, holders ...*driver) {
	x.start(job{Wait: new(2.0)}).want("refused occupied")
	given.Kill()
	for _, holder := range holders {
		holder.want("lost")
	}
}

func keepsToProxy(x *trial) {
	given := x.Followers()[0]
	proxy := "https://" + real.StartProxy(x.T, hostOf(given)).Addr()
	x.wantLoss(given, x.holdAt(name, 6, proxy), x.holdAt("beside", 6, given.URL, proxy))
}

func keepsToAddressesWithOtherCA(x *trial) {
	var own api.Credentials
	x.must(api.Unmarshal([]byte(real.Credentials()), &own))
	file := filepath.Join(x.TempDir(), "ca.pem")
	x.must(os.WriteFile(file, append([]byte(own.CA), badnode.Authority()...), 0o600))
	x.env = append(x.env, "LOCKD_CACERT="+file)
	given := x.Followers()[0]
	x.wantLoss(given, x.holdAt(name, 6, given.URL))
}

func keepsToAddressesWithoutTLS(x *trial) {
	given := x.Followers()[0]
	x.env = append(x.env, "LOCKD_ADDR="+given.URL)
	x.wantLoss(given, x.hold(job{TTL: 6}))
}
