package access

import (
	"cmp"
	"slices"
	"time"

	"lockd/gate"
)

// LifeLevel is the level from which tokens have a Life and sign-outs are recorded. Below it, all that stays zero.
const LifeLevel = 6

// Life holds the dates of one token, by the cluster's clock.
type Life struct {
	// Made is zero for a token from before LifeLevel. Until is zero for a token that never expires.
	Made, Until gate.Wall
	// Used is when a use was last recorded, which happens about once a day (Registry.NeedsNote).
	Used gate.Wall
	// Expired is set by ExpireTokens, which the leader proposes at Until. The registry keeps the token's hash, so
	// that a node can say why it refuses the token.
	Expired bool
}

// HasExpired also covers the moment before the leader's ExpireTokens is applied.
func (l Life) HasExpired(now gate.Wall) bool { return l.Expired || l.Until != 0 && l.Until <= now }

// A Token names one token of one user.
type Token struct {
	User   gate.User
	Serial uint64
}

// TokenOf returns the token that a caller has shown.
func TokenOf(c gate.Caller) Token { return Token{c.User, c.Serial} }

func wall(d time.Duration) gate.Wall { return gate.Wall(d.Milliseconds()) }

// day counts the days in UTC.
func day(at gate.Wall) gate.Wall { return at / wall(24*time.Hour) }

// life returns nil unless serial is that of the user's current or former token.
func (u *User) life(serial uint64) *Life {
	switch {
	case u == nil:
		return nil
	case serial == u.Serial:
		return &u.Life
	case serial+1 == u.Serial && u.Former != Hash{}:
		return &u.FormerLife
	}
	return nil
}

// retire returns the life of a token after a rotation at now has replaced it.
func (l Life) retire(now gate.Wall) Life {
	end := now + wall(FormerTokenLasts)
	l.Until = min(cmp.Or(l.Until, end), end)
	return l
}

// LifeOf returns the life of a token. It is zero if the registry does not contain the token.
func (r *Registry) LifeOf(t Token) Life {
	if life := r.byID(t.User).life(t.Serial); life != nil {
		return *life
	}
	return Life{}
}

// NeedsNote reports whether a use of the token at now is news for the registry. That is its first use on a day, and
// the first use of a former token after the current one, which shows that a client has not moved.
func (r *Registry) NeedsNote(t Token, now gate.Wall) bool {
	u := r.byID(t.User)
	life := u.life(t.Serial)
	return life != nil && (day(life.Used) != day(now) || life.Used < u.Life.Used && u.Life.Used <= now)
}

// An Expiry is the end of a token.
type Expiry struct {
	Token    Token
	At       gate.Wall
	IsFormer bool
	// IsDone says that ExpireTokens has ended the token.
	IsDone bool
	// IsInUse says that a client probably relies on the token.
	IsInUse bool
}

// Expiries returns those that are to come and those of the last day, the earliest first. It takes time in proportion
// to the users.
func (r *Registry) Expiries(now gate.Wall) (all []Expiry) {
	add := func(u *User, serial uint64, mayBeInUse bool) {
		l := u.life(serial)
		if l == nil || l.Until == 0 || l.Expired && now-l.Until > wall(24*time.Hour) {
			return
		}
		all = append(all, Expiry{
			Token: Token{u.ID(), serial}, At: l.Until, IsFormer: serial != u.Serial, IsDone: l.Expired,
			IsInUse: mayBeInUse && l.Used != 0 && now-l.Used < wall(InUseFor),
		})
	}
	for _, u := range r.users {
		// Every rotation leaves a former token that was in use a moment ago. That alone is no reason to warn.
		used := u.FormerLife.Used
		isUsedDaily := day(used) > day(u.Life.Made) && day(used)+1 >= day(now)
		add(u, u.Serial, true)
		add(u, u.Serial-1, used >= u.Life.Used || isUsedDaily)
	}
	slices.SortStableFunc(all, func(a, b Expiry) int { return cmp.Compare(a.At, b.At) })
	return all
}

// AtLifeLevel returns the registry after the log has reached LifeLevel at now. Each former token then gets the time
// that it would get from a rotation.
func (r *Registry) AtLifeLevel(now gate.Wall) *Registry {
	after := r.clone()
	for _, u := range r.users {
		if u.Former != (Hash{}) {
			after.edit(u.ID()).FormerLife = u.FormerLife.retire(now)
		}
	}
	return after
}

// ExpireTokens ends tokens whose time has come. It skips those that were revoked meanwhile.
type ExpireTokens struct{ Tokens []Token }

// NoteUse records that tokens were used. It changes nobody's rights.
type NoteUse struct{ Tokens []Token }

func (op *ExpireTokens) apply(r *Registry, _ Moment) (*Registry, Result) {
	return r.changeLives(op.Tokens, func(l *Life) { l.Expired = true }), Result{Code: Accepted}
}

func (op *NoteUse) apply(r *Registry, at Moment) (*Registry, Result) {
	return r.changeLives(op.Tokens, func(l *Life) { l.Used = at.Now }), Result{Code: Accepted}
}

func (r *Registry) changeLives(tokens []Token, change func(*Life)) *Registry {
	after := r.clone()
	for _, t := range tokens {
		if r.byID(t.User).life(t.Serial) != nil {
			change(after.edit(t.User).life(t.Serial))
		}
	}
	return after
}
