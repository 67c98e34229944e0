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

// findsNodesBesideOneThatHangs has a long lease, and so could wait long for the node that hangs.
func findsNodesBesideOneThatHangs(x *trial) {
	var links []*real.Proxy
	var urls []string
	for _, n := range x.Nodes {
		link := real.StartProxy(x.T, hostOf(n))
		links, urls = append(links, link), append(urls, "http://"+link.Addr())
	}
	x.env = append(x.env, "LOCKD_ADDR="+strings.Join(urls, ","))
	holder := x.hold(job{TTL: longTTL})
	links[0].Drop()
	for _, link := range links[1:] {
		link.Refuse(true)
		link.Reset()
	}
	x.idle(17 * time.Second) // by then, the node that hangs has one of its longest turns
	keepalives := func() int { return requestsAt(x.Nodes[1], "keepalive") + requestsAt(x.Nodes[2], "keepalive") }
	before := keepalives()
	for _, link := range links[1:] {
		link.Refuse(false)
	}
	// The long form has the machine for itself, and so can tell whether the client waits for the end of that turn.
	x.Await(real.ByLength(3*time.Second, 12*time.Second), "a keepalive", func() bool { return keepalives() > before })
	holder.tell("check").want("valid 1")
}
