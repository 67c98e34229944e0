package fsm

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"testing"

	"lockd/fsm/access"
	"lockd/gate"
)

func randomAccessOp(random *rand.Rand, users *access.Registry, serial uint64) access.Op {
	name, token := fmt.Sprint("u", random.IntN(6)), access.Hash{1}
	binary.BigEndian.PutUint64(token[1:], serial)
	id, _ := users.Lookup(name)
	tokens := []access.Token{{User: id, Serial: random.Uint64N(4)}}
	return pick[access.Op](random,
		&access.AddUser{Name: name, Token: token, Until: pick[gate.Wall](random, 0, 99)},
		&access.RotateToken{Name: name, Token: token, Now: serial%5 == 0}, &access.RemoveUser{Name: name},
		&access.SetRules{Name: name, Rules: access.Rules{{Verb: pick(random, access.Read, access.Lock), Prefix: true}}},
		&access.NoteUse{Tokens: tokens}, &access.ExpireTokens{Tokens: tokens},
		&access.SignOut{User: id, SignIn: random.Uint64N(99)}, &access.CloseAccess{})
}

func TestTheRunningHashOfTheUsersIsThatOfARestoredNode(t *testing.T) {
	l, random := busyLog(t), rand.New(rand.NewPCG(1, 2))
	l.access(&access.AddUser{Name: "u0", Token: sampleToken(8)})
	l.access(&access.RotateToken{Name: "u0", Token: sampleToken(9)})
	l.do(&gate.RaiseLevel{Level: access.LifeLevel})
	if l.fsm.Users().ByName("u0").FormerLife.Until == 0 {
		t.Error("the former token has got no end")
	}
	for i := range uint64(500) {
		restored := New(Config{})
		if err := restored.Restore(io.NopCloser(bytes.NewReader(l.snapshot(t)))); err != nil {
			t.Fatal(err)
		}
		if got, _ := restored.Hash(); got != l.hash() {
			t.Fatalf("step %d: hash %x, want %x", i, got, l.hash())
		}
		l.access(randomAccessOp(random, l.fsm.Users(), i))
	}
}

func TestASignOutIsNoChangeForTheTableOrTheAuditLog(t *testing.T) {
	l := busyLog(t)
	l.do(&gate.RaiseLevel{Level: access.LifeLevel})
	before := l.access(&access.AddUser{Name: "ann", Token: sampleToken(8)})
	ann := l.fsm.Users().ByName("ann").ID()
	got := l.access(&access.SignOut{User: ann, SignIn: 7})
	if !got.UsersChanged || got.AccessChange != nil || got.LastChange != before.LastChange || len(got.Outcomes) > 0 {
		t.Errorf("got %+v", got)
	}
}

// BenchmarkUserChange measures for how long no command is applied, in the largest registry.
func BenchmarkUserChange(b *testing.B) {
	rules := make(access.Rules, access.MaxRules)
	for i := range rules {
		rules[i] = access.Rule{Verb: access.Lock, Name: ref(fmt.Sprint("team/project-", i))}
	}
	var all []*access.User
	for i := range uint64(access.MaxUsers) {
		u := &access.User{Name: fmt.Sprint("user-", i), Number: i + 1, Token: access.Hash{1}, Rules: rules}
		binary.BigEndian.PutUint64(u.Token[1:], i)
		all = append(all, u)
	}
	users, err := access.Load(access.Header{LastNumber: access.MaxUsers}, all)
	if err != nil {
		b.Fatal(err)
	}
	for name, op := range map[string]access.Op{
		"rotate": &access.RotateToken{Name: "user-9999", Token: sampleToken(9)},
		"rules":  &access.SetRules{Name: "user-9999"},
		"use":    &access.NoteUse{Tokens: []access.Token{{User: all[5].ID()}}},
	} {
		b.Run(name, func(b *testing.B) {
			f, cmd := New(Config{}), &access.Command{Caller: gate.Caller{User: access.Root}, Op: op}
			for b.Loop() {
				f.users.Store(users)
				f.applyAccess(cmd, &Applied{Time: 1, Level: access.LifeLevel})
			}
		})
	}
}
