package peer

import (
	"errors"
	"net"
	"strings"
	"testing"

	"lockd/transport/peer/addressbook"
)

func withoutCluster(c *Config) { c.ClusterID = "" }

func entryOf(p *Peer, address string) addressbook.Entry {
	return addressbook.Entry{ID: p.config.ID, Address: address}
}

func TestAMemberDialsOnRequestAndKeepsNothing(t *testing.T) {
	member, newcomer, gone := listen(t, nil), listen(t, withoutCluster), listen(t, nil)
	_ = gone.Close()
	for address, want := range map[string]string{
		newcomer.Addr(): "",
		gone.Addr():     "connection refused",
		member.Addr():   "another member answers", // as if both machines had the same address
	} {
		err := newcomer.AskToDial(t.Context(), member.Addr(), entryOf(newcomer, address))
		isAsWanted := errors.Is(err, ErrUnreachable) && strings.Contains(err.Error(), want)
		if want == "" && err != nil || want != "" && !isAsWanted {
			t.Errorf("want %q: %v", want, err)
		}
	}
	if book := member.config.Book.Entries(); len(book) != 1 {
		t.Errorf("the member has kept %v", book)
	}
}

func TestAMemberAdoptsNoAddressThatIsForwarded(t *testing.T) {
	offered := make(chan string, 2)
	member := listen(t, func(c *Config) { c.AdoptAddress = func(a string) bool { offered <- a; return true } })
	newcomer := listen(t, withoutCluster)
	forwarded := hello{Purpose: purposeGreet, ReachedAt: "127.0.0.1:1"}
	if _, w, err := newcomer.dialAddress(t.Context(), member.Addr(), "", forwarded); err != nil || w.Adopted {
		t.Errorf("through a tunnel: %+v, %v", w, err)
	}
	_, port, _ := net.SplitHostPort(member.Addr())
	if adopted, err := newcomer.SuggestAddress(t.Context(), "localhost:"+port); err != nil || !adopted {
		t.Fatalf("directly: %v, %v", adopted, err)
	}
	if got := <-offered; got != member.Addr() {
		t.Errorf("the member was offered %s", got)
	}
}
