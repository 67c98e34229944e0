package fsm

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	"lockd/fsm/access"
	"lockd/gate"

	"google.golang.org/protobuf/encoding/protowire"
)

func TestEveryFieldOfAnAccessMessageSurvivesEncoding(t *testing.T) {
	checkRoundTrip(t, "add_user", addUserFields)
	checkRoundTrip(t, "set_rules", setRulesFields)
	checkRoundTrip(t, "rotate_token", rotateTokenFields)
	checkRoundTrip(t, "access_result", accessResultFields)
	checkRoundTrip(t, "access_header", accessHeaderFields)
	checkRoundTrip(t, "sign_out", signOutFields)
	checkRoundTrip(t, "token", tokenFields)
	checkRoundTrip(t, "user", userFields)
}

func sampleToken(first byte) (h access.Hash) {
	for i := range h {
		h[i] = first + byte(i)
	}
	return h
}

func sampleRules(t testing.TB) access.Rules {
	var rules access.Rules
	for _, text := range []string{"admin", "read *", "lock prod", "break key:deploy*"} {
		r, err := access.ParseRule(text)
		if err != nil {
			t.Fatal(err)
		}
		rules = append(rules, r)
	}
	return rules
}

func sampleAccessOps(t testing.TB) map[string]*access.Command {
	root := gate.Caller{User: access.Root, Serial: 3, Address: "10.0.0.7"}
	return map[string]*access.Command{
		"add_user":     {Caller: root, Op: &access.AddUser{Name: "ci", Token: sampleToken(1), Rules: sampleRules(t)}},
		"set_rules":    {Caller: root, Op: &access.SetRules{Name: "ci", Rules: sampleRules(t)}},
		"rotate_token": {Caller: root, Op: &access.RotateToken{Name: "ci", Token: sampleToken(2), Now: true}},
		"remove_user":  {Caller: root, Op: &access.RemoveUser{Name: "ci"}},
		"close":        {Caller: root, Op: &access.CloseAccess{}},

		"level6_add_user": {Op: &access.AddUser{Name: "ci", Token: sampleToken(1), Until: 1 << 40}},
		"level6_rotate_token": {
			Op: &access.RotateToken{Name: "ci", Token: sampleToken(2), Until: 1 << 40, Forever: true},
		},
		"level6_expire":   {Op: &access.ExpireTokens{Tokens: []access.Token{{User: "ci#1", Serial: 2}, {User: "a#2"}}}},
		"level6_use":      {Op: &access.NoteUse{Tokens: []access.Token{{User: "ci#1", Serial: 2}}}},
		"level6_sign_out": {Op: &access.SignOut{User: "ci#1", SignIn: 1 << 40}},
	}
}

func TestEncodingsOfAccessEqualTheGoldenFiles(t *testing.T) {
	for name, want := range sampleAccessOps(t) {
		b := AppendAccessCommand(nil, want)
		checkGolden(t, "access_"+name, b)
		got, err := DecodeAccessCommand(b)
		if err != nil {
			t.Fatal(err)
		}
		wantEqual(t, got, want)
	}
	result := &access.Result{Code: access.TokenUsed, Message: "make a new one"}
	b := AppendAccessResult(nil, result)
	checkGolden(t, "access_result", b)
	got, err := DecodeAccessResult(b)
	if err != nil {
		t.Fatal(err)
	}
	wantEqual(t, got, result)
	checkGolden(t, "access_header", encode(nil, &access.Header{Open: true, LastNumber: 300}, accessHeaderFields))
	checkGolden(t, "access_user", encode(nil, &access.User{
		Name: "ci", Number: 300, Token: sampleToken(1), Former: sampleToken(2), Rules: sampleRules(t),
	}, userFields))
	checkGolden(t, "access_level6_user", encode(nil, &access.User{
		Name: "ci", Life: access.Life{Made: 1, Until: 2, Used: 3}, FormerLife: access.Life{Until: 4, Expired: true},
		SignedOut: []access.SignIn{5, 6},
	}, userFields))
}

func TestUnreadableAccessOperationsAreRefused(t *testing.T) {
	field := func(num protowire.Number, body ...byte) []byte {
		return protowire.AppendBytes(protowire.AppendTag([]byte{version}, num, protowire.BytesType), body)
	}
	for what, c := range map[string]struct {
		b    []byte
		want error
	}{
		"nothing":                        {nil, ErrMalformed},
		"no operation":                   {[]byte{version}, ErrMalformed},
		"newer version":                  {[]byte{version + 1}, ErrNewer},
		"newer operation":                {field(10), ErrNewer},
		"a newer verb":                   {field(3, 2<<3|2, 2, 1<<3, 5), ErrNewer},
		"a hash that is too short":       {field(2, 2<<3|2, 1, 7), ErrMalformed},
		"a hash of 33 bytes":             {field(2, append([]byte{2<<3 | 2, 33}, strings.Repeat("x", 33)...)...), ErrMalformed},
		"a rule with a name of new kind": {field(3, 2<<3|2, 4, 2<<3|2, 2, 1<<3, 3), ErrNewer},
	} {
		if x, err := DecodeAccessCommand(c.b); !errors.Is(err, c.want) {
			t.Errorf("%s: decoded %+v, %v", what, x, err)
		}
	}
}

func TestEveryChangeOfAccessChangesTheHash(t *testing.T) {
	ops := sampleAccessOps(t)
	r, seen := access.Open(), []uint64{0}
	for _, name := range []string{"add_user", "close", "rotate_token", "remove_user"} {
		r, _ = r.Apply(ops[name], access.Moment{Level: 5})
		hash := hashAccess(r, 5)
		if slices.Contains(seen, hash) {
			t.Errorf("%s does not change the hash", name)
		}
		seen = append(seen, hash)
	}
}

func FuzzDecodeAccessCommand(f *testing.F) {
	for _, x := range sampleAccessOps(f) {
		f.Add(AppendAccessCommand(nil, x))
	}
	fuzzDecode(f, DecodeAccessCommand, AppendAccessCommand)
}

func TestARestoredTableIsAsClosedAndCountsChangesAlike(t *testing.T) {
	l := busyLog(t)
	l.access(&access.CloseAccess{})
	var file bytes.Buffer
	restored := newLog(Config{})
	if err := errors.Join(l.fsm.state().write(&file), restored.fsm.Restore(io.NopCloser(&file))); err != nil {
		t.Fatal(err)
	}
	restored.entries = slices.Clone(l.entries)
	commands := []*gate.Command{{Op: acquireKey("r", "new")}, {Caller: gate.Caller{User: "ci#1"}, Op: acquireKey("r", "new")}}
	want, got := l.apply(commands...), restored.apply(commands...)
	if got.Outcomes[0].Result.Code != gate.Unauthenticated || got.Outcomes[1].Result.Code != gate.Acquired {
		t.Errorf("outcomes %+v", got.Outcomes)
	}
	if got.LastChange != want.LastChange || restored.hash() != l.hash() {
		t.Errorf("change %d and hash %x, want %d and %x", got.LastChange, restored.hash(), want.LastChange, l.hash())
	}
}
