package gate_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"lockd/gate"
)

// lab is a table at the highest level, with the real bounds and a pool of devices.
type lab struct {
	*testing.T
	table   *gate.Table
	session gate.SessionID
	devices []gate.Want
}

func newLab(t *testing.T, devices int) *lab {
	l := &lab{T: t, table: gate.New()}
	l.do(&gate.RaiseLevel{Level: gate.MaxLevel})
	l.session = l.do(&gate.OpenSession{TTL: time.Minute}).Session
	for i := range devices {
		l.devices = append(l.devices, gate.Want{Name: gate.Name{Kind: gate.Reference, Text: fmt.Sprintf("lab/d%02d", i)}})
	}
	return l
}

func (l *lab) do(op gate.Op) gate.Result { return l.table.Apply(&gate.Command{Op: op}, 1).Result }

func (l *lab) asking(run string, count int, wants []gate.Want) *gate.Command {
	op := &gate.Acquire{Run: run, Wants: wants, Wait: time.Minute, Attributes: gate.Attributes{Any: uint32(count)}}
	return &gate.Command{Session: l.session, Op: op}
}

// want has a run ask for count of wants, and returns the code, which must be one of codes.
func (l *lab) want(run string, count int, wants []gate.Want, codes ...gate.Code) gate.Code {
	l.Helper()
	code := l.table.Apply(l.asking(run, count, wants), 1).Result.Code
	if !slices.Contains(codes, code) {
		l.Fatalf("%s asks for %d of %d: %s", run, count, len(wants), codeWords[code])
	}
	return code
}

// fill gives each device to a run of its own, and lets others wait for one.
func (l *lab) fill(waiters int) {
	for i := range l.devices {
		l.want(fmt.Sprint("r", i), 0, l.devices[i:i+1], gate.Acquired)
	}
	for i := range waiters {
		l.want(fmt.Sprint("w", i), 1, l.devices, gate.Queued)
	}
}

// finish lets the table do its tasks, and returns how many entries that took.
func (l *lab) finish() (entries int) {
	for ; l.tasks() > 0; entries++ {
		l.do(&gate.Expire{})
	}
	if err := l.table.Check(); err != nil {
		l.Fatal(err)
	}
	return entries
}

func (l *lab) tasks() int { return len(slices.Collect(l.table.Snapshot().AllTasks())) }

func TestTheLastHolderOfALabThatAsksForMoreIsToldOfTheDeadlock(t *testing.T) {
	for _, devices := range []int{23, gate.MaxWants} {
		l := newLab(t, devices)
		l.fill(1000)
		for i := range devices - 1 {
			l.want(fmt.Sprint("r", i), 2, l.devices, gate.Queued)
		}
		l.want(fmt.Sprint("r", devices-1), 2, l.devices, gate.Deadlock)
		l.finish()
	}
}

// The needs rise, fall or are random, so that the search for an order takes one pass or many.
func TestNoNeedsOfALabMeetTheBoundOfASearch(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds: run 'make test LENGTH=long'")
	}
	random := rand.New(rand.NewPCG(1, 1))
	for _, need := range []func(i int) int{
		func(i int) int { return i + 2 },
		func(i int) int { return gate.MaxWants - i },
		func(int) int { return 2 + random.IntN(20) },
	} {
		l := newLab(t, gate.MaxWants)
		l.fill(10)
		for i := range gate.MaxWants - 1 {
			l.want(fmt.Sprint("r", i), need(i), l.devices, gate.Queued, gate.Deadlock)
		}
		l.finish()
	}
}

func TestAnAcquireThatFindsTheEffortOfItsEntrySpentIsToBeSentAgain(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds: run 'make test LENGTH=long'")
	}
	l := newLab(t, gate.MaxWants)
	l.fill(1)
	var pending []*gate.Command
	for i := range gate.MaxWants {
		pending = append(pending, l.asking(fmt.Sprint("r", i), 2, l.devices))
	}
	codes, entries := map[gate.Code]int{}, 0
	for ; len(pending) > 0; entries++ {
		var again []*gate.Command
		for i, out := range l.table.ApplyEntry(pending, 1) {
			if out.Result.More {
				again = append(again, pending[i])
			} else {
				codes[out.Result.Code]++
			}
		}
		if len(again) == len(pending) {
			t.Fatal("an entry has decided no command")
		}
		pending = again
	}
	if codes[gate.Queued] != gate.MaxWants-1 || codes[gate.Deadlock] != 1 || entries == 1 {
		t.Errorf("results by code: %v, in %d entries", codes, entries)
	}
}

func TestAFreezeGoesFirstAlthoughAThousandWaitersHoldNamesInItsTree(t *testing.T) {
	l := newLab(t, gate.MaxWants)
	l.fill(0)
	for i := range 1000 {
		run := fmt.Sprint("w", i)
		l.want(run, 0, []gate.Want{{Name: gate.Name{Kind: gate.Reference, Text: "lab/jobs/" + run}}}, gate.Acquired)
		l.want(run, 1, l.devices, gate.Queued)
	}
	freeze := l.asking("ops", 0, []gate.Want{{Name: gate.Name{Kind: gate.Reference, Text: "lab"}, Scope: gate.Tree}})
	freeze.Op.(*gate.Acquire).First = true
	if code := l.table.Apply(freeze, 1).Result.Code; code != gate.Queued {
		t.Errorf("the freeze is %s", codeWords[code])
	}
}

func TestANameThatLeavesAndReturnsAgainAndAgainHasOneReview(t *testing.T) {
	for _, holdFor := range []time.Duration{time.Hour, 0} {
		l := newLab(t, 32)
		last := l.devices[31:]
		l.do(&gate.Acquire{Run: "booked", Wants: l.devices[:31], Attributes: gate.Attributes{HoldFor: time.Hour}})
		for i := range 200 {
			l.want(fmt.Sprint("w", i), 2, l.devices, gate.Queued)
		}
		other := []gate.Want{{Name: gate.Name{Kind: gate.Reference, Text: "other"}}}
		l.want("holder", 0, other, gate.Acquired)
		for i := range 2000 { // a review of all requests would look at these, too
			l.want(fmt.Sprint("o", i), 0, other, gate.Queued)
		}
		for range 125 {
			book := &gate.Acquire{Run: "job", Wants: last, Attributes: gate.Attributes{HoldFor: holdFor}}
			if got := l.do(book).Code; got != gate.Acquired {
				t.Fatalf("the job is told %s", codeWords[got])
			}
			l.do(&gate.ReleaseRun{Run: "job"})
			if l.tasks() > 1 {
				t.Fatalf("there are %d tasks", l.tasks())
			}
		}
		if entries := l.finish(); entries > 30 {
			t.Errorf("the reviews took %d more entries", entries)
		}
	}
}
