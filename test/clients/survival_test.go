package clients

import (
	"fmt"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"lockd/test/real"
)

// survivals are the rows of the libraries in docs/GUARANTEES.md.
var survivals = []struct{ ttl, outage time.Duration }{
	{15 * time.Second, 6 * time.Second},
	{time.Minute, 45 * time.Second},
	{2 * time.Minute, 70 * time.Second},
}

// interruptions begin with true, and end with false.
var interruptions = map[string]func(d *driver, links []*real.Proxy, begins bool){
	"dropped": func(_ *driver, links []*real.Proxy, begins bool) {
		for _, link := range links {
			map[bool]func(){true: link.Drop, false: link.Mend}[begins]()
		}
	},
	"refused": func(_ *driver, links []*real.Proxy, begins bool) {
		for _, link := range links {
			if link.Refuse(begins); begins {
				link.Reset()
			}
		}
	},
	"paused": func(d *driver, _ []*real.Proxy, begins bool) {
		d.signal(map[bool]syscall.Signal{true: syscall.SIGSTOP, false: syscall.SIGCONT}[begins])
	},
}

func TestClientsSurviveThePromisedOutage(t *testing.T) {
	needDrivers(t)
	if !real.Long() {
		t.Skip("takes long: run 'make clients LENGTH=long'")
	}
	var running sync.WaitGroup
	defer running.Wait()
	for _, language := range languages {
		for _, s := range survivals {
			running.Go(func() {
				t.Run(fmt.Sprint(language.name, "/", s.ttl), func(t *testing.T) {
					newTrial(t, language.command, false).survives(s.ttl, s.outage)
				})
			})
		}
	}
}

// survives has a program for each interruption. The keepalives of its clients are spread over their period.
func (x *trial) survives(ttl, outage time.Duration) {
	const clients = 10
	programs, links := make(map[string]*driver), make(map[string][]*real.Proxy)
	for kind := range interruptions {
		var urls []string
		for _, n := range x.Nodes {
			link := real.StartProxy(x.T, strings.TrimPrefix(n.URL, "http://"))
			links[kind], urls = append(links[kind], link), append(urls, "http://"+link.Addr())
		}
		x.env = append(x.env, "LOCKD_ADDR="+strings.Join(urls, ","))
		programs[kind] = x.console()
	}
	for i := range clients {
		next := time.After(keepalivePeriod / clients)
		for kind, d := range programs {
			id := fmt.Sprint(kind, i)
			d.do(step{Do: "lock", Client: id, Lock: id, Names: []any{id}, Config: options{"ttl": ttl.Seconds()}})
			d.want("held .*")
		}
		<-next
	}
	for _, begins := range []bool{true, false} {
		for kind, d := range programs {
			interruptions[kind](d, links[kind], begins)
		}
		x.idle(map[bool]time.Duration{true: outage, false: ttl - outage}[begins])
	}
	for kind, d := range programs {
		for i := range clients {
			if line := d.do(step{Do: "check", Lock: fmt.Sprint(kind, i)}).next(); !strings.HasPrefix(line, "valid") {
				x.Errorf("%s, client %d: %s", kind, i, line)
			}
		}
	}
}
