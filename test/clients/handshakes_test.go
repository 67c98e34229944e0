package clients

import (
	"strings"
	"time"

	"lockd/test/real"
)

// outlastsSlowHandshakes loses its connections, and then finds all nodes busy with those of a fleet.
func outlastsSlowHandshakes(x *trial) {
	// A keepalive has a second connection before the first is through, and all but Go have a stream, too. A client that
	// has moved to a node at which nobody has asked for the voters does that.
	const handshake, mostConnections = 6 * time.Second, 4
	var links []*real.Proxy
	var urls []string
	for _, n := range x.Nodes {
		link := real.StartProxy(x.T, hostOf(n))
		links, urls = append(links, link), append(urls, "https://"+link.Addr())
	}
	holder := x.holdAt(name, time.Minute.Seconds(), strings.Join(urls, ","))
	count := func(of func(int) int) (sum int) {
		for i := range links {
			sum += of(i)
		}
		return sum
	}
	keepalives := func(i int) int { return requestsAt(x.Nodes[i], "keepalive") }
	connections := func(i int) int { return links[i].NewConnections() }
	x.Await(patience, "a keepalive", func() bool { return count(keepalives) > 1 })
	count(connections)
	for _, link := range links {
		link.DelayHandshakes(handshake)
		link.Reset()
	}
	x.idle(keepalivePeriod + 2*handshake)
	before, made := count(keepalives), count(connections)
	x.Logf("%s made %d connections", x.language, made)
	if made > mostConnections {
		x.Errorf("%d connections, want %d at most", made, mostConnections)
	}
	x.Await(patience, "further keepalives", func() bool { return count(keepalives) > before })
	holder.tell("check").want("valid 1")
}
