package peer

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"lockd/internal/clusterkey"
	"lockd/internal/memberid"
	"lockd/transport/peer/addressbook"
	"lockd/transport/peer/clonecheck"
)

func newKeys(t *testing.T) *clusterkey.Keys {
	t.Helper()
	keys, err := clusterkey.New(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return keys
}

func withKeys(keys *clusterkey.Keys) func(*Config) {
	return func(c *Config) { c.Keys = func() *clusterkey.Keys { return keys } }
}

func TestANodeWithAnotherKeyIsNoMember(t *testing.T) {
	server, stranger := serve(t, handlerNever(t), nil), listen(t, withKeys(newKeys(t)))
	_, err := stranger.Send(at(stranger, server.Addr()), 1, nil, func([]byte, bool, error) { t.Error("answered") })
	if !errors.Is(err, clusterkey.ErrUnknownKey) {
		t.Errorf("%v", err)
	}
}

// An address may belong to another member by now.
func TestOnlyTheMemberItselfGetsItsRequests(t *testing.T) {
	first, second := serve(t, handlerNever(t), nil), serve(t, echo, nil)
	client := listen(t, nil)
	id := at(client, second.Addr())
	if _, err := client.config.Book.Merge([]addressbook.Entry{{ID: id, Address: first.Addr(), Change: 9}}); err != nil {
		t.Fatal(err)
	}
	_, err := client.Send(id, 1, nil, func([]byte, bool, error) { t.Error("answered") })
	if !errors.Is(err, clusterkey.ErrOtherMember) {
		t.Errorf("%v", err)
	}
	if trouble := client.Trouble(id); !errors.Is(trouble, clusterkey.ErrOtherMember) {
		t.Errorf("the trouble with it is %v", trouble)
	}
}

func TestMembersPassOnWhereTheOthersAre(t *testing.T) {
	first, second, third := listen(t, nil), listen(t, nil), listen(t, nil)
	at(first, second.Addr())
	id := at(second, third.Addr())
	if _, err := first.Greet(t.Context(), second.Addr()); err != nil {
		t.Fatal(err)
	}
	if got := first.config.Book.Address(id); got != third.Addr() {
		t.Errorf("the third is at %q", got)
	}
}

func TestARemovedMemberIsToldSo(t *testing.T) {
	var removed string
	server := serve(t, handlerNever(t), func(c *Config) {
		c.Membership = removing{isRemoved: func(id string) bool { return id == removed }}
	})
	told := make(chan error, 9)
	client := listen(t, func(c *Config) { c.OnRefused = func(err error) { told <- err } })
	removed = client.config.ID
	if _, err := client.Send(at(client, server.Addr()), 1, nil, func([]byte, bool, error) {}); !errors.Is(err, ErrRemoved) {
		t.Errorf("%v", err)
	}
	if err := receive(t, told, "the word"); !strings.Contains(err.Error(), "lockd join") {
		t.Errorf("%v does not say what to do", err)
	}
}

func TestANewcomerHearsNothingOfAMemberThatWasJustRemoved(t *testing.T) {
	var removed atomic.Value
	removed.Store("")
	member := listen(t, func(c *Config) {
		c.Membership = removing{isRemoved: func(id string) bool { return id == removed.Load() }}
	})
	former, newcomer := listen(t, func(*Config) {}), listen(t, func(*Config) {})
	if _, err := former.Greet(t.Context(), member.Addr()); err != nil {
		t.Fatal(err)
	}
	for _, id := range []string{"", former.config.ID} {
		removed.Store(id)
		greeting, err := newcomer.Greet(t.Context(), member.Addr())
		if err != nil {
			t.Fatal(err)
		}
		listed := slices.ContainsFunc(greeting.Book, func(e addressbook.Entry) bool { return e.ID == former.config.ID })
		if listed != (id == "") {
			t.Errorf("with %q removed, the book is %v", id, greeting.Book)
		}
	}
}

// checked gives a member a Checker.
func checked(t *testing.T, c *Config) {
	t.Helper()
	checker, err := clonecheck.New(clonecheck.Config{
		ID: c.ID, Store: clonecheck.File(filepath.Join(t.TempDir(), "meetings")), OnFatal: func(err error) { t.Error(err) },
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(checker.Close)
	c.Checker = checker
}

func TestAConnectedMemberSoonLearnsThatItWasRemoved(t *testing.T) {
	var removed atomic.Value
	removed.Store("")
	first := listen(t, func(c *Config) {
		checked(t, c)
		c.Membership = removing{isRemoved: func(id string) bool { return id == removed.Load() }}
	})
	told := make(chan error, 99)
	second := listen(t, func(c *Config) {
		checked(t, c)
		c.OnRefused = func(err error) { told <- err }
	})
	at(first, second.Addr())
	at(second, first.Addr())
	var meeting sync.WaitGroup
	for _, p := range []*Peer{first, second} {
		meeting.Go(func() {
			if err := p.Meet(t.Context()); err != nil {
				t.Error(err)
			}
		})
	}
	meeting.Wait()
	if first.config.Checker.Met(second.config.ID) == nil {
		t.Fatal("they have not met")
	}
	removed.Store(second.config.ID)
	select {
	case <-told:
	case <-time.After(greetEvery / 2):
		t.Error("it was not told before the next greeting")
	}
}

func TestAnInvitationIsGoodForJoiningOnly(t *testing.T) {
	used := false
	server := serve(t, handlerNever(t), func(c *Config) {
		c.Membership = checkingJoins{check: func(nonce uint64) string {
			if used && nonce != 7 {
				return "used by another machine"
			}
			return ""
		}}
	})
	id, err := memberid.New("n9", rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	invite := func(lifetime time.Duration) *clusterkey.Token {
		token, err := clusterkey.ParseToken(keys().Invite(id, time.Now().Add(lifetime)))
		if err != nil {
			t.Fatal(err)
		}
		return token
	}
	info, err := RedeemToken(t.Context(), server.Addr(), invite(time.Hour), 7, 1)
	if err != nil {
		t.Fatal(err)
	}
	if info.ClusterID != "blue" || info.Keys != string(keys().Text()) || info.Book[0].ID != server.config.ID {
		t.Errorf("%+v", info)
	}
	if _, err := RedeemToken(t.Context(), server.Addr(), invite(-time.Hour), 7, 1); !errors.Is(err, clusterkey.ErrExpired) {
		t.Errorf("an expired one: %v", err)
	}
	used = true
	if _, err := RedeemToken(t.Context(), server.Addr(), invite(time.Hour), 7, 1); err != nil {
		t.Errorf("the same machine once more: %v", err)
	}
	if info, err := RedeemToken(t.Context(), server.Addr(), invite(time.Hour), 8, 1); !errors.Is(err, ErrJoinRefused) || info != nil {
		t.Errorf("another machine: %v", err)
	}
	for _, purpose := range []string{purposeRaft, purposeLink, purposeGreet, purposeMeet} {
		raw, err := server.resolver.connect(t.Context(), server.Addr(), testTimeout)
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
		defer cancel()
		h := hello{Version: protocolVersion, Purpose: purpose, Cluster: "blue"}
		if _, _, err := exchange(ctx, raw, invite(time.Hour).ClientConfig(), h); !errors.Is(err, ErrRefused) {
			t.Errorf("%s: %v", purpose, err)
		}
	}
}

func TestADroppedKeyEndsItsConnections(t *testing.T) {
	old, next := newKeys(t), newKeys(t)
	several := func(keys ...*clusterkey.Keys) *clusterkey.Keys {
		var text []byte
		for _, k := range keys {
			text = append(text, k.Text()...)
		}
		all, err := clusterkey.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		return all
	}
	var accepted atomic.Pointer[clusterkey.Keys]
	accepted.Store(several(old, next))
	server := serve(t, echo, func(c *Config) { c.Keys = accepted.Load })
	dropped, kept := listen(t, withKeys(old)), listen(t, withKeys(several(next, old)))
	ask(t, dropped, server.Addr(), "x")
	ask(t, kept, server.Addr(), "x")
	accepted.Store(next)
	server.CheckKeys()
	receive(t, dropped.links[server.config.ID].conn.ctx.Done(), "the end of the connection")
	if got := ask(t, kept, server.Addr(), "still"); got != "still" {
		t.Errorf("%q", got)
	}
	if _, err := dropped.Greet(t.Context(), server.Addr()); err == nil {
		t.Error("the dropped key is good for a new connection")
	}
}

// Load balancers open a connection to see whether the port is open, and close or reset it.
func TestAHealthCheckOfThePortIsNoError(t *testing.T) {
	var log bytes.Buffer
	server := listen(t, func(c *Config) { c.Logger = hclog.New(&hclog.LoggerOptions{Output: &log, Level: hclog.Info}) })
	for _, linger := range []int{-1, 0} { // 0 resets the connection
		conn, err := net.DialTCP("tcp", nil, server.listener.Addr().(*net.TCPAddr))
		if err == nil {
			err = errors.Join(conn.SetLinger(linger), conn.Close())
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if _, err := listen(t, nil).Greet(t.Context(), server.Addr()); err != nil { // the port has served both by now
		t.Fatal(err)
	}
	if err := server.Close(); err != nil {
		t.Fatal(err)
	}
	if strings.Contains(log.String(), "refused") {
		t.Error(&log)
	}
}
