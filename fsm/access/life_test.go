package access

import (
	"slices"
	"testing"
	"time"

	"lockd/gate"
)

const oneDay = gate.Wall(24 * time.Hour / time.Millisecond)

// monday is the noon of some day.
const monday = 20_000*oneDay + oneDay/2

// on applies operations at level 6.
func on(t *testing.T, now gate.Wall, r *Registry, ops ...Op) *Registry {
	t.Helper()
	for _, op := range ops {
		var result Result
		if r, result = r.Apply(&Command{gate.Caller{User: Root}, op}, Moment{now, LifeLevel}); result.Code != Accepted {
			t.Fatalf("%T: %+v", op, result)
		}
	}
	return r
}

var first, second = Token{"ci#1", 0}, Token{"ci#1", 1}

func TestARotationDatesBothTokens(t *testing.T) {
	const tuesday = monday + oneDay
	for name, c := range map[string]struct {
		until                   gate.Wall
		rotate                  RotateToken
		wantFormer, wantCurrent gate.Wall
	}{
		"a permanent token":          {0, RotateToken{}, tuesday + 7*oneDay, 0},
		"a token for 90 days":        {monday + 90*oneDay, RotateToken{}, tuesday + 7*oneDay, tuesday + 90*oneDay},
		"a token that ends sooner":   {monday + 2*oneDay, RotateToken{}, monday + 2*oneDay, tuesday + 2*oneDay},
		"a token that has expired":   {monday + 5, RotateToken{Until: tuesday + 9}, monday + 5, tuesday + 9},
		"a token that is to be kept": {monday + 2*oneDay, RotateToken{Forever: true}, monday + 2*oneDay, 0},
		"a stolen token":             {monday + 2*oneDay, RotateToken{Now: true}, 0, tuesday + 2*oneDay},
	} {
		r := on(t, monday, new(Registry), &AddUser{Name: "ci", Token: token("1"), Until: c.until})
		c.rotate.Name, c.rotate.Token = "ci", token("2")
		r = on(t, tuesday+oneDay, on(t, tuesday, r, &c.rotate), &c.rotate) // a late copy changes nothing
		if former, current := r.LifeOf(first), r.LifeOf(second); former.Until != c.wantFormer ||
			current != (Life{Made: tuesday, Until: c.wantCurrent}) {
			t.Errorf("%s: %+v and %+v", name, former, current)
		}
	}
}

func TestAnExpiryEndsOnlyTheTokenThatItNames(t *testing.T) {
	r := on(t, monday, new(Registry), add(t, "ci"), &RotateToken{Name: "ci", Token: token("ci-2")})
	expire := &ExpireTokens{Tokens: []Token{first, {"gone#9", 0}}}
	after := on(t, monday, r, expire)
	wantUser(t, r, "ci-1", "ci")
	wantUser(t, after, "ci-1", "")
	wantUser(t, after, "ci-2", "ci")
	late := on(t, monday, r, &RotateToken{Name: "ci", Token: token("ci-3")}, expire)
	wantUser(t, late, "ci-2", "ci")
}

func TestOnlyFormerTokensGetAnEndWithTheLevel(t *testing.T) {
	r := mustApply(t, new(Registry), add(t, "ci"), add(t, "ann"), &RotateToken{Name: "ci", Token: token("ci-2")})
	if got := r.Expiries(monday); got != nil || r.LifeOf(second) != (Life{}) {
		t.Errorf("below the level: %+v, %+v", got, r.LifeOf(second))
	}
	want := []Expiry{{Token: first, At: monday + 7*oneDay, IsFormer: true}}
	if got := r.AtLifeLevel(monday).Expiries(monday); !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestAFormerTokenIsInUseUntilItsClientsHaveMoved(t *testing.T) {
	r := on(t, monday-1, new(Registry), add(t, "ci"), &NoteUse{Tokens: []Token{first}})
	r = on(t, monday, r, &RotateToken{Name: "ci", Token: token("ci-2")})
	for i, step := range []struct {
		at            gate.Wall
		uses          Token
		isNews, inUse bool
	}{
		{monday + 1, first, false, true},
		{monday + 2, second, true, false},
		{monday + 3, second, false, false},
		{monday + 4, first, true, true},
		{monday + 5, first, false, true},
		{monday + oneDay, second, true, false},
		{monday + oneDay + 1, first, true, true}, // a nightly job
		{monday + 2*oneDay, second, true, true},
		{monday + 3*oneDay, second, true, false},
	} {
		isNews := r.NeedsNote(step.uses, step.at)
		if isNews {
			r = on(t, step.at, r, &NoteUse{Tokens: []Token{step.uses}})
		}
		if got := r.Expiries(step.at)[0].IsInUse; got != step.inUse || isNews != step.isNews {
			t.Errorf("step %d: in use %t, news %t", i, got, isNews)
		}
	}
}
