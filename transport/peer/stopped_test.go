package peer

import (
	"context"
	"net"
	"net/netip"
	"testing"
	"time"
)

func TestAMemberThatExitsIsReportedRepeatedly(t *testing.T) {
	for _, exits := range []string{"the dialling member", "the accepting member"} {
		t.Run(exits, func(t *testing.T) {
			gone, stays := twoThatMet(t)
			if exits == "the accepting member" {
				gone, stays = stays, gone
			}
			_ = gone.Close()
			for range 2 {
				if got := receive(t, stays.Stopped(), "a report"); got != gone.config.ID {
					t.Errorf("%s was reported instead of %s", got, gone.config.ID)
				}
			}
		})
	}
}

// expectNoReport fails the test if p reports a member while its probes last.
func expectNoReport(t *testing.T, p *Peer) {
	t.Helper()
	select {
	case id := <-p.Stopped():
		t.Errorf("%s was reported", id)
	case <-time.After(500 * time.Millisecond):
	}
}

func TestAClosedConnectionAloneIsNotReported(t *testing.T) {
	a, b := twoThatMet(t)
	b.config.Checker.Close() // b ends every meeting from now on, but listens
	expectNoReport(t, a)
}

func TestAMemberThatHasMetIsNotReported(t *testing.T) {
	a, b := twoThatMet(t)
	copied := listen(t, nil)
	_ = copied.Close()
	a.probe(b.config.ID, copied.Addr())
	expectNoReport(t, a)
}

func TestEveryAddressOfANameMustRefuse(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	_, port, _ := net.SplitHostPort(listener.Addr().String())
	r := &resolver{hosts: map[string]*resolved{"n1": {
		addresses: []netip.Addr{netip.MustParseAddr("127.0.0.2"), netip.MustParseAddr("127.0.0.1")},
		at:        time.Now(),
	}}}
	if r.refuses(t.Context(), "n1:"+port) {
		t.Error("refused, although the second address accepts")
	}
	_ = listener.Close()
	if !r.refuses(t.Context(), "n1:"+port) {
		t.Error("not refused, although no address accepts")
	}
	late, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	if r.refuses(late, "n1:"+port) {
		t.Error("a timeout counts as a refusal")
	}
}
