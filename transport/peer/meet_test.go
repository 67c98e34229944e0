package peer

import (
	"crypto/rand"
	"path/filepath"
	"sync"
	"testing"

	"lockd/internal/chans"
	"lockd/internal/memberid"
	"lockd/transport/peer/addressbook"
	"lockd/transport/peer/clonecheck"
)

// listenMeeting opens the peer port of a member that finds out copies. If the name is "a" or "b", the
// member dials the one that tests act for, because it has the lower id.
func listenMeeting(t *testing.T, name string) *Peer {
	id, err := memberid.New(name, rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	checker, err := clonecheck.New(clonecheck.Config{
		ID: id, Store: clonecheck.File(filepath.Join(t.TempDir(), "meetings.json")), OnFatal: func(err error) { t.Error(err) },
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(checker.Close)
	return listen(t, func(c *Config) {
		c.ID, c.Checker = id, checker
		if c.Book, err = addressbook.Open("", id, ""); err != nil {
			t.Fatal(err)
		}
	})
}

func announce(t *testing.T, to *Peer, entry addressbook.Entry) {
	dialAs(t, to.Addr(), hello{Version: protocolVersion, Purpose: purposeGreet, Cluster: "blue", Book: []addressbook.Entry{entry}})
}

func TestACopyIsMetAlthoughTheMemberAnnouncedItsAddressLater(t *testing.T) {
	p := listenMeeting(t, "a")
	member, meetings := acceptLinks(t)
	announce(t, p, addressbook.Entry{ID: fakeID, Address: member, Change: 9})
	receive(t, meetings, "the meeting with the member")
	copied, meetings := acceptLinks(t)
	announce(t, p, addressbook.Entry{ID: fakeID, Address: copied, Change: 2})
	receive(t, meetings, "the meeting with the copy")
}

func TestAMemberThatRepeatsItsAddressIsMetOnce(t *testing.T) {
	p := listenMeeting(t, "a")
	member, meetings := acceptLinks(t)
	announce(t, p, addressbook.Entry{ID: fakeID, Address: member, Change: 1})
	receive(t, meetings, "the meeting")
	announce(t, p, addressbook.Entry{ID: fakeID, Address: member, Change: 2})
	// Announcements are handled one after the other.
	next, last := acceptLinks(t)
	announce(t, p, addressbook.Entry{ID: fakeID, Address: next, Change: 3})
	receive(t, last, "the meeting at the next address")
	select {
	case <-meetings:
		t.Error("the member was dialled again")
	default:
	}
}

// twoThatMet returns two members that have met. They answer requests with their payload.
func twoThatMet(t *testing.T) (a, b *Peer) {
	t.Helper()
	a, b = listenMeeting(t, "a"), listenMeeting(t, "b")
	for from, to := range map[*Peer]*Peer{a: b, b: a} {
		if _, err := from.config.Book.Merge(to.config.Book.Entries()); err != nil {
			t.Fatal(err)
		}
		from.Serve(echo)
	}
	var meeting sync.WaitGroup
	for _, p := range []*Peer{a, b} {
		meeting.Go(func() {
			if err := p.Meet(t.Context()); err != nil {
				t.Error(err)
			}
		})
	}
	meeting.Wait()
	return a, b
}

func TestACopyOfAMemberThatWasMetIsRefused(t *testing.T) {
	a, b := twoThatMet(t)
	for _, purpose := range []string{purposeRaft, purposeLink} {
		_, answer := dialAsMember(t, a.Addr(), b.config.ID, hello{Version: protocolVersion, Purpose: purpose, Cluster: "blue"})
		if answer.Refusal != refusedNotMet {
			t.Errorf("%s without a ticket: %+v", purpose, answer)
		}
	}
}

func TestRequestsGoToTheProcessThatWasMet(t *testing.T) {
	a, b := twoThatMet(t)
	nobody, _ := acceptLinks(t)
	for from, to := range map[*Peer]*Peer{a: b, b: a} {
		copied := addressbook.Entry{ID: to.config.ID, Address: nobody, Change: 9}
		if _, err := from.config.Book.Merge([]addressbook.Entry{copied}); err != nil {
			t.Fatal(err)
		}
		answer, outcomes := collect()
		if _, err := from.Send(to.config.ID, 1, []byte("hello"), answer); err != nil {
			t.Fatal(err)
		}
		if got := receive(t, outcomes, "the answer"); got.err != nil || got.payloads[0] != "hello" {
			t.Errorf("%+v", got)
		}
	}
}

// A member that crashes right after a greeting has forgotten the address that it should dial.
func TestAMemberIsGreetedAgainUntilItIsMet(t *testing.T) {
	greeted := make(chan struct{}, 1)
	forgetful := listen(t, func(c *Config) {
		c.HasBegun = func() bool { chans.TrySend(greeted, struct{}{}); return true }
	})
	p := listenMeeting(t, "z")
	p.learn("blue", forgetful.config.Book.Entries())
	for range 4 { // the start and the news explain the first ones
		receive(t, greeted, "a greeting")
	}
}
