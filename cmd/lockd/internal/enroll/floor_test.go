package enroll

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"lockd/cmd/lockd/internal/config"
	"lockd/fsm"
	"lockd/gate"
)

var buildTime = time.Date(2027, 3, 1, 0, 0, 0, 0, time.UTC)

// savedTable is a backup, as far as its tokens depend on it.
type savedTable struct {
	token   uint64
	written time.Time
}

// restore returns the highest token in the first state of the new cluster.
func (s savedTable) restore(t *testing.T, o TokenOptions, now time.Time) uint64 {
	t.Helper()
	floor, jump, err := o.raise(s.token, clockReading{now: now, built: buildTime, written: s.written})
	if err != nil {
		t.Fatal(err)
	}
	return max(s.token, floor) + jump
}

func TestAnyBackupsInAnyOrderGiveRisingTokens(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	now := buildTime
	// Version 0.1.0 has restored the second one ten times, with the most jumps.
	backups := []savedTable{{7, now}, {10 * maxJumps * gate.Jump, now}}
	granted := backups[1].token
	for range 2000 {
		var o TokenOptions
		if random.IntN(2) == 0 {
			o.Jumps = new(1 + random.Uint64N(maxJumps))
		}
		from := backups[random.IntN(len(backups))]
		first := from.restore(t, o, now)
		if first < granted || first >= gate.MaxToken {
			t.Fatalf("%+v at %v begins after %d, but %d was granted", from, now, first, granted)
		}
		// The cluster grants as fast as the floor allows, and is backed up halfway.
		life := time.Millisecond << random.IntN(24)
		backups = append(backups, savedTable{first + uint64(life.Microseconds()/2), now.Add(life / 2)})
		granted, now = first+uint64(life.Microseconds())-1, now.Add(life)
	}
}

func TestDataAheadOfTheClockGoOnAboveTheirCluster(t *testing.T) {
	now := buildTime.Add(time.Hour)
	ahead := floorAt(now.AddDate(2, 0, 0))
	for _, written := range []time.Time{buildTime, now.AddDate(2, 0, 0), time.Unix(0, 0), {}} {
		from, o := savedTable{ahead, written}, TokenOptions{TrustClock: true}
		first, second := from.restore(t, o, now), from.restore(t, o, now.Add(time.Second))
		if first < ahead+3600e6 || second < first+1e6 || second > ahead+floorAt(time.Unix(0, 0).AddDate(1, 0, 0)) {
			t.Errorf("written %v: %d and %d follow %d", written, first, second, ahead)
		}
		if o.Jumps = new(uint64(3)); from.restore(t, o, now) != first+3*gate.Jump {
			t.Errorf("written %v: the jumps are not added", written)
		}
	}
}

func TestDataThatTheClockHasJustPassedGoOnAboveTheirCluster(t *testing.T) {
	const lead = 24 * time.Hour
	from := savedTable{floorAt(buildTime.Add(lead)), buildTime}
	for _, age := range []time.Duration{lead - time.Second, lead + time.Second, lead + time.Hour} {
		granted := from.token + 100_000*uint64(age/time.Second)
		if first := from.restore(t, TokenOptions{}, buildTime.Add(age)); first < granted {
			t.Errorf("after %v the tokens begin after %d, but %d was granted", age, first, granted)
		}
	}
	now := buildTime.Add(lead + 3*time.Hour)
	if first := from.restore(t, TokenOptions{}, now); first != floorAt(now) {
		t.Errorf("the tokens stay %d ahead of a clock that has passed their cluster", first-floorAt(now))
	}
}

func TestMinTokenRaisesTokensAndNeverLowersThem(t *testing.T) {
	from, floor := savedTable{7, buildTime}, floorAt(buildTime)
	for least, want := range map[uint64]uint64{0: floor + 1, 5: floor + 1, floor + 500: floor + 500} {
		if got := from.restore(t, TokenOptions{MinToken: least}, buildTime) + 1; got != want {
			t.Errorf("--min-token %d: the next token is %d, want %d", least, got, want)
		}
	}
}

func TestJumpsThatAreNotAddedNameTheTokenThatTheLastReleaseWouldGrant(t *testing.T) {
	table, past := fsm.New(fsm.Config{}), time.Now().Add(-time.Minute)
	if _, err := table.SuccessorState(floorAt(past), 0, 0); err != nil {
		t.Fatal(err)
	}
	var said strings.Builder
	if _, err := (TokenOptions{Jumps: new(uint64(2)), TrustClock: true}).successorState(table, past, &said); err != nil {
		t.Fatal(err)
	}
	if want := fmt.Sprint("--min-token ", floorAt(past)+2*gate.Jump+1); !strings.Contains(said.String(), want) {
		t.Errorf("no %q in: %s", want, &said)
	}
}

func TestTokenOptionsHaveLimits(t *testing.T) {
	for _, o := range []TokenOptions{{Jumps: new(uint64(0))}, {Jumps: new(uint64(101))}, {MinToken: gate.MaxToken - 1}} {
		if _, _, err := o.raise(7, clockReading{now: buildTime}); !errors.Is(err, config.ErrUsage) {
			t.Errorf("%+v: %v", o, err)
		}
	}
	if floorAt(latestClock)+(maxJumps+1)*gate.Jump >= gate.MaxToken {
		t.Error("the latest clock leaves no room")
	}
}

func TestAClockThatIsPlainlyWrongIsRefused(t *testing.T) {
	after := func(years, days int) time.Time { return buildTime.AddDate(years, 0, days) }
	const never = "cannot be right"
	for _, c := range []struct {
		now, written time.Time
		want         string
	}{
		{after(0, 0), after(0, 0), ""},
		{after(0, 300), after(-5, 0), ""},
		{after(9, 1), after(9, 0), ""},
		{after(0, 1), time.Unix(0, 0), ""},
		{after(0, 1), time.Time{}, ""},
		{time.Unix(0, 0), time.Unix(0, 0), never},
		{time.Unix(-1, 0), after(0, 0), never},
		{after(300, 0), after(300, 0), never},
		{after(0, 5), after(0, 5).Add(time.Second), "before this data"},
		{after(0, 5), after(50, 0), "before this data"},
		{after(0, -9), after(0, -10), "before this lockd was built"},
		{after(2, 0), after(0, 5), "more than a year"},
		{after(50, 1), after(50, 0), "more than ten years"},
	} {
		clock := clockReading{now: c.now, built: buildTime, written: c.written}
		if err := clock.check(false); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("at %v with data of %v: %v, want %q", c.now, c.written, err, c.want)
		}
		if err := clock.check(true); (err != nil) != (c.want == never) {
			t.Errorf("at %v with data of %v and --trust-clock: %v", c.now, c.written, err)
		}
	}
}
