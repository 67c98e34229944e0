package gate_test

import (
	"errors"
	"math"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"lockd/gate"
)

func keyName(text string) gate.Name { return gate.Name{Kind: gate.Key, Text: text} }
func refName(text string) gate.Name { return gate.Name{Kind: gate.Reference, Text: text} }

func wants(names ...gate.Name) []gate.Want {
	var all []gate.Want
	for _, n := range names {
		all = append(all, gate.Want{Name: n})
	}
	return all
}

func TestCommandsOfClientsAreValid(t *testing.T) {
	session := gate.SessionID{Number: 1, Nonce: 2}
	client := gate.Client{Name: "lockctl", Host: "10.0.0.7", PID: 9}
	for name, cmd := range map[string]gate.Command{
		"acquire a key":  {Op: &gate.Acquire{Run: "r", Wants: wants(keyName("a//b")), Limit: gate.MaxLimit}},
		"acquire":        {Session: session, Seq: 1, Op: &gate.Acquire{Run: "r", Wants: wants(refName("a"), refName("a/b")), Wait: gate.MaxWait}},
		"with a TTL":     {Op: &gate.Acquire{Run: "r", Wants: wants(refName("a")), TTL: gate.MinTTL, Wait: time.Second, Client: client}},
		"release":        {Op: &gate.Release{Run: "r", Gives: []gate.Give{{Name: refName("b"), Token: 3}, {Name: refName("a")}}}},
		"with a success": {Op: &gate.Release{Run: "r", Gives: []gate.Give{{Name: refName("a")}}, Claim: gate.ExplicitClaim}},
		"with no claim":  {Op: &gate.Release{Run: "r", Gives: []gate.Give{{Name: refName("a")}}, Claim: gate.NoClaim}},
		"with a failure": {Op: &gate.Release{Run: "r", Gives: []gate.Give{{Name: refName("a")}}, Failure: "exit 1", Unfinished: true}},
		"downgrade":      {Op: &gate.Downgrade{Run: "r", Name: refName("a"), Mode: gate.Shared, Scope: gate.Tree}},
		"break":          {Op: &gate.Break{Name: keyName("k"), Token: gate.MaxToken - 1, Reason: "host is gone", Client: client}},
		"open a session": {Op: &gate.OpenSession{TTL: gate.MaxTTL, LockDelay: gate.MaxLockDelay, Client: client}},
		"close it":       {Session: session, Seq: 8, Acked: 5, Done: []uint64{7}, Op: &gate.CloseSession{}},
		"release a run":  {Op: &gate.ReleaseRun{Run: "r"}},
	} {
		if err := cmd.Validate(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestCommandsThatTheTableCannotRelyOnAreInvalid(t *testing.T) {
	session := gate.SessionID{Number: 1}
	acquire := func(change func(*gate.Acquire)) gate.Command {
		op := &gate.Acquire{Run: "r", Wants: wants(refName("a"))}
		change(op)
		return gate.Command{Op: op}
	}
	names := func(names ...gate.Name) gate.Command {
		return acquire(func(op *gate.Acquire) { op.Wants = wants(names...) })
	}
	give := func(gives ...gate.Give) gate.Command { return gate.Command{Op: &gate.Release{Run: "r", Gives: gives}} }
	var many []gate.Name
	for i := range gate.MaxWants + 1 {
		many = append(many, refName(strings.Repeat("a", i+1)))
	}
	once := func(cmd gate.Command) gate.Command {
		cmd.Op = &gate.ReleaseRun{Run: "r"}
		return cmd
	}
	for name, cmd := range map[string]gate.Command{
		"no operation":          {},
		"a leader's expiry":     {Op: &gate.Expire{Sessions: []uint64{1}}},
		"a leader's term":       {Op: &gate.StartTerm{Term: 1}},
		"no names":              names(),
		"too many names":        names(many...),
		"no kind":               names(gate.Name{Text: "a"}),
		"unknown kind":          names(gate.Name{Kind: 3, Text: "a"}),
		"not canonical":         names(refName("a/../b")),
		"not NFC":               names(refName("cafe\u0301")),
		"too many segments":     names(refName(strings.Repeat("a/", gate.MaxSegments) + "a")),
		"long name":             names(keyName(strings.Repeat("a", gate.MaxNameBytes+1))),
		"unsorted":              names(refName("b"), refName("a")),
		"twice":                 names(refName("a"), refName("a")),
		"two keys":              names(keyName("a"), keyName("b")),
		"a key and a reference": names(keyName("a"), refName("b")),
		"no run":                acquire(func(op *gate.Acquire) { op.Run = "" }),
		"long run":              acquire(func(op *gate.Acquire) { op.Run = strings.Repeat("r", gate.MaxRunBytes+1) }),
		"unknown mode":          acquire(func(op *gate.Acquire) { op.Wants[0].Mode = 2 }),
		"unknown scope":         acquire(func(op *gate.Acquire) { op.Wants[0].Scope = 2 }),
		"limit of a reference":  acquire(func(op *gate.Acquire) { op.Limit = 2 }),
		"limit":                 acquire(func(op *gate.Acquire) { op.Wants, op.Limit = wants(keyName("k")), gate.MaxLimit+1 }),
		"negative wait":         acquire(func(op *gate.Acquire) { op.Wait = -1 }),
		"long wait":             acquire(func(op *gate.Acquire) { op.Wait = gate.MaxLongWait + 1 }),
		"short TTL":             acquire(func(op *gate.Acquire) { op.TTL = 1 }),
		"negative TTL":          acquire(func(op *gate.Acquire) { op.TTL = -1 }),
		"long reason":           acquire(func(op *gate.Acquire) { op.Reason = strings.Repeat("x", gate.MaxReasonBytes+1) }),
		"long client":           acquire(func(op *gate.Acquire) { op.Client.Host = strings.Repeat("x", gate.MaxClientBytes+1) }),
		"long address":          acquire(func(op *gate.Acquire) { op.Client.Address = strings.Repeat("x", gate.MaxClientBytes+1) }),
		"TTL and session":       {Session: session, Op: &gate.Acquire{Run: "r", Wants: wants(refName("a")), TTL: time.Minute}},
		"nothing released":      give(),
		"released twice":        give(gate.Give{Name: refName("a")}, gate.Give{Name: refName("b")}, gate.Give{Name: refName("a")}),
		"released token":        give(gate.Give{Name: refName("a"), Token: gate.MaxToken}),
		"downgrade":             {Op: &gate.Downgrade{Run: "r", Name: refName("a"), Mode: 9}},
		"break of nothing":      {Op: &gate.Break{Token: 1}},
		"a long address":        {Op: &gate.Break{Name: refName("a")}, Caller: gate.Caller{Address: strings.Repeat("x", gate.MaxClientBytes+1)}},
		"session without TTL":   {Op: &gate.OpenSession{}},
		"long lock delay":       {Op: &gate.OpenSession{TTL: time.Minute, LockDelay: gate.MaxLockDelay + 1}},
		"run with a newline":    {Op: &gate.ReleaseRun{Run: "a\nb"}},
		"seq without session":   once(gate.Command{Seq: 1}),
		"highest seq":           once(gate.Command{Session: session, Seq: math.MaxUint64}),
		"highest acked":         once(gate.Command{Session: session, Acked: math.MaxUint64}),
		"highest done":          once(gate.Command{Session: session, Done: []uint64{math.MaxUint64}}),
		"seq 0 done":            once(gate.Command{Session: session, Done: []uint64{0}}),
		"too many done":         once(gate.Command{Session: session, Done: make([]uint64, gate.MaxDone+1)}),
	} {
		if err := cmd.Validate(); !errors.Is(err, gate.ErrInvalid) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestAClaimIsKnownAndIsTheOnlyOutcome(t *testing.T) {
	for _, op := range []gate.Release{
		{Claim: gate.NoClaim + 1},
		{Claim: gate.ExplicitClaim, Failure: "exit 1"},
		{Claim: gate.ExplicitClaim, Unfinished: true},
		{Claim: gate.NoClaim, Failure: "exit 1"},
		{Claim: gate.NoClaim, Unfinished: true},
	} {
		op.Run, op.Gives = "r", []gate.Give{{Name: refName("a")}}
		if err := (&gate.Command{Op: &op}).Validate(); !errors.Is(err, gate.ErrInvalid) {
			t.Errorf("%+v: %v", op, err)
		}
	}
}

func TestNamesAreValidAsTheParsersMakeThem(t *testing.T) {
	segment := rapid.SampledFrom([]string{"a", "b.", "..", ".", "", "e\u0301", "\u00e9", "\n", "\xff", " ", "..."})
	rapid.Check(t, func(t *rapid.T) {
		text := strings.Join(rapid.SliceOfN(segment, 0, 4).Draw(t, "segments"), "/")
		parsed, err := gate.ParseReference(text)
		cmd := gate.Command{Op: &gate.Acquire{Run: "r", Wants: wants(refName(text))}}
		if valid := cmd.Validate() == nil; valid != (err == nil && parsed.Text == text) {
			t.Fatalf("%q is valid: %t; its canonical form is %q, %v", text, valid, parsed.Text, err)
		}
	})
}

func BenchmarkValidate(b *testing.B) {
	cmd := gate.Command{Op: &gate.Acquire{Run: "run-17", Wants: wants(refName("prod/db/backup")), Client: gate.Client{Name: "lockctl", Host: "build-7"}}}
	b.ReportAllocs()
	for b.Loop() {
		if err := cmd.Validate(); err != nil {
			b.Fatal(err)
		}
	}
}
