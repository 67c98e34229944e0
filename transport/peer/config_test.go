package peer

import (
	"errors"
	"testing"
	"time"

	"lockd/internal/clusterkey"
)

// levelTwo is the Membership of a cluster at level 2, which has removed one member. The join token of
// another one has been used with the nonce 7.
type levelTwo struct{}

func (levelTwo) Level() uint32 { return 2 }

func (levelTwo) RemovalAdvice(id string) string {
	if id == "removed-00000000" {
		return "run lockd join"
	}
	return ""
}

func (levelTwo) CheckJoin(_ string, nonce uint64) (string, bool) {
	if nonce != 7 {
		return "used by another machine", true
	}
	return "", true
}

// removing is the Membership of a cluster that has removed the members for which it returns true.
type removing struct {
	noMembership
	isRemoved func(id string) bool
}

func (m removing) RemovalAdvice(id string) string {
	if m.isRemoved(id) {
		return "run lockd join"
	}
	return ""
}

// checkingJoins is a Membership with its own CheckJoin.
type checkingJoins struct {
	noMembership
	check func(nonce uint64) (refusal string)
}

func (m checkingJoins) CheckJoin(_ string, nonce uint64) (string, bool) { return m.check(nonce), true }

func TestMembershipDecidesWhomThePortRefuses(t *testing.T) {
	server := listen(t, func(c *Config) { c.Membership = levelTwo{} })
	for _, c := range []struct {
		id       string
		nonce    uint64
		maxLevel uint32
		want     error
	}{
		{"new-00000000", 7, 2, nil},
		{"new-00000000", 8, 2, ErrJoinRefused},
		{"new-00000000", 7, 1, ErrBelowLevel},
		{"removed-00000000", 7, 2, ErrRemoved},
	} {
		token, err := clusterkey.ParseToken(keys().Invite(c.id, time.Now().Add(time.Hour)))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := RedeemToken(t.Context(), server.Addr(), token, c.nonce, c.maxLevel); !errors.Is(err, c.want) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
