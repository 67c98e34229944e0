package gate_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"lockd/gate"
)

// These tests count the work of entries on large tables, and compare it with what the budget has charged. A loop that
// grows with a run's holds or with the queue, and is not charged, exceeds the bound.

const (
	// looksPerHold is how many looks at the indexes the price of one hold pays for.
	looksPerHold = 64
	// freeLooks is for the names of the command itself, and for the lists that MaxListed bounds.
	freeLooks = 6000
)

// A site is a large table: a lab of devices, most of which the run "big" holds.
type site struct {
	*testing.T
	table *gate.Table
	// sessions belong to different clients. The holds of "big" are in the first.
	sessions [4]gate.SessionID
	devices  int
}

func device(i int) gate.Name { return refName(fmt.Sprintf("lab/%04d", i)) }

func newSite(t *testing.T, devices int) *site {
	s := &site{T: t, table: gate.New(), devices: devices}
	s.table.Apply(&gate.Command{Op: &gate.RaiseLevel{Level: gate.MaxLevel}}, 1)
	for i := range s.sessions {
		s.sessions[i] = s.table.Apply(&gate.Command{Op: &gate.OpenSession{TTL: time.Hour}}, 1).Result.Session
	}
	for i := range devices {
		labels := labelsOf("os=linux", fmt.Sprint("id=", i), fmt.Sprint("rack=", i%50))
		s.must(0, &gate.SetResource{Resource: gate.Resource{Name: device(i), Labels: labels}}, gate.Done)
	}
	return s
}

func (s *site) must(session int, op gate.Op, code gate.Code) {
	s.Helper()
	if got := s.table.Apply(&gate.Command{Session: s.sessions[session], Op: op}, 1).Result.Code; got != code {
		s.Fatalf("%+v: code %d, want %d", op, got, code)
	}
}

// give has the run that holder names take each of the first count devices.
func (s *site) give(count int, holder func(i int) string) {
	for i := range count {
		s.must(0, &gate.Acquire{Run: holder(i), Wants: []gate.Want{{Name: device(i)}}}, gate.Acquired)
	}
}

func bigRun(int) string { return "big" }

func ownRun(i int) string { return fmt.Sprint("r", i) }

func selecting(run string, count uint32, conditions ...string) *gate.Acquire {
	selector, err := gate.ParseSelector(conditions)
	if err != nil {
		panic(err)
	}
	return &gate.Acquire{
		Run: run, Wait: time.Hour, Wants: []gate.Want{{Name: refName("lab")}},
		Attributes: gate.Attributes{Any: count, Select: selector},
	}
}

// queue has count runs wait with the request that ask returns.
func (s *site) queue(count int, ask func(run string, i int) *gate.Acquire) {
	for i := range count {
		s.must(1, ask(fmt.Sprint("w", i), i), gate.Queued)
	}
}

func excludingOne(run string, i int) *gate.Acquire { return selecting(run, 1, fmt.Sprint("id!=", i)) }

// sites fill a site of 1000 devices.
var sites = map[string]func(*site){
	"one holder": func(s *site) { s.give(s.devices, bigRun) },
	"waiters that each exclude a device": func(s *site) {
		s.give(s.devices, bigRun)
		s.queue(500, excludingOne)
	},
	"waiters that each exclude a rack and a device": func(s *site) {
		s.give(s.devices, bigRun)
		s.queue(500, func(run string, i int) *gate.Acquire {
			return selecting(run, 1, "os=linux", fmt.Sprint("rack!=", i%2), fmt.Sprint("id!=", i))
		})
	},
	"readers that each exclude a device": func(s *site) {
		s.give(s.devices, bigRun)
		s.queue(500, func(run string, i int) *gate.Acquire {
			op := excludingOne(run, i)
			op.Wants[0].Mode = gate.Shared
			return op
		})
	},
	"waiters for more than is free": func(s *site) {
		s.give(s.devices-60, bigRun)
		s.queue(500, func(run string, i int) *gate.Acquire {
			return selecting(run, gate.MaxWants, fmt.Sprint("rack!=", i%2), fmt.Sprint("id!=", i))
		})
	},
	"free devices that the waiters exclude": func(s *site) {
		s.give(s.devices/2, bigRun)
		for i := s.devices / 2; i < s.devices; i++ {
			spare := gate.Resource{Name: device(i), Labels: labelsOf("os=linux", "spare=yes")}
			s.must(0, &gate.SetResource{Resource: spare}, gate.Done)
		}
		s.queue(500, func(run string, i int) *gate.Acquire { return selecting(run, 1, "spare!=yes", fmt.Sprint("id!=", i)) })
	},
	"trees of one holder": func(s *site) {
		for i := range s.devices {
			s.must(0, &gate.Acquire{Run: "big", Wants: []gate.Want{{Name: device(i), Scope: gate.Tree}}}, gate.Acquired)
		}
		s.queue(300, excludingOne)
	},
	"parked waiters": func(s *site) {
		for i := range s.devices {
			s.must(0, &gate.Acquire{Run: "big", Persistent: true, Wants: []gate.Want{{Name: device(i)}}}, gate.Acquired)
		}
		s.queue(300, func(run string, i int) *gate.Acquire { return selecting(run, 2, fmt.Sprint("id!=", i)) })
	},
	"waiters for each device": func(s *site) {
		s.give(s.devices, bigRun)
		s.queue(s.devices, func(run string, i int) *gate.Acquire {
			return &gate.Acquire{Run: run, Wait: time.Hour, Wants: []gate.Want{{Name: device(i)}}}
		})
	},
	"holders with nested runs": func(s *site) {
		s.give(s.devices, ownRun)
		s.nest(20)
	},
	"duplicates of the holder": func(s *site) {
		s.give(s.devices, bigRun)
		for i := range gate.MaxDuplicates - 1 {
			op := &gate.Acquire{Run: "big", Wait: time.Hour, Wants: []gate.Want{{Name: refName("lab"), Scope: gate.Tree}}}
			if i%2 == 0 {
				op = selecting("big", 1, fmt.Sprint("id=", s.devices-1-i))
			}
			session := s.table.Apply(&gate.Command{Op: &gate.OpenSession{TTL: time.Hour}}, 1).Result.Session
			if got := s.table.Apply(&gate.Command{Session: session, Op: op}, 1).Result; !got.SameRun {
				s.Fatalf("no duplicate: %+v", got)
			}
		}
	},
	"broken jobs": func(s *site) {
		for i := range s.devices {
			op := &gate.Acquire{Run: "big", Wants: []gate.Want{{Name: device(i)}}}
			op.KeepOnFailure = time.Hour
			s.must(0, op, gate.Acquired)
		}
		for i := range s.devices / 2 {
			s.must(0, &gate.Break{Name: device(i), Token: uint64(i + 1)}, gate.Broken)
		}
		s.queue(100, excludingOne)
	},
}

// nest has count holders start a nested run that selects a second device, and returns how many are queued.
func (s *site) nest(count int) (queued int) {
	for i := range count {
		op := selecting(fmt.Sprint("nested", i), 1, "os=linux")
		op.Outer = ownRun(i)
		if s.table.Apply(&gate.Command{Session: s.sessions[1], Op: op}, 1).Result.Code == gate.Queued {
			queued++
		}
	}
	return queued
}

// randomCommand leaves out First, which has a budget of its own.
func (s *site) randomCommand(random *rand.Rand) *gate.Command {
	pick := func(texts ...string) string { return texts[random.IntN(len(texts))] }
	i := random.IntN(s.devices)
	run := pick("big", "big", "big", ownRun(i), fmt.Sprint("w", i/10), fmt.Sprint("new", i))
	cmd := &gate.Command{Session: s.sessions[max(0, random.IntN(6)-2)]}
	switch n := random.IntN(20); {
	case n < 11:
		cmd.Op = s.randomAcquire(random, run, pick("", "", "big", ownRun(i/50)))
	case n < 14:
		cmd.Op = &gate.Release{Run: run, Gives: []gate.Give{{Name: device(i)}}}
	case n == 14:
		cmd.Op = &gate.Release{Run: run, Gives: []gate.Give{{Name: refName("lab")}}, Withdraw: true}
	case n == 15:
		cmd.Op = &gate.Downgrade{Run: run, Name: device(i), Mode: gate.Shared}
	case n == 16:
		cmd.Op = &gate.Break{Name: device(i), Token: uint64(i + 1)}
	case n == 17:
		cmd.Op = &gate.SetResource{Resource: gate.Resource{Name: device(i), Labels: labelsOf("os=" + pick("linux", "bsd"))}}
	case n == 18:
		number := s.table.Counters().Number - uint64(random.IntN(4))
		cmd.Session, cmd.Op = gate.SessionID{}, &gate.Expire{Requests: []uint64{number}, Delays: []uint64{uint64(i + 1)}}
	default:
		cmd.Op = [...]gate.Op{
			&gate.ReleaseRun{Run: run}, &gate.CloseSession{}, &gate.Unfreeze{Name: refName("lab"), All: true},
			&gate.SetFreeze{Name: refName("lab"), ID: "f", Reason: "r"},
		}[random.IntN(4)]
	}
	return cmd
}

func (s *site) randomAcquire(random *rand.Rand, run, outer string) *gate.Acquire {
	i := random.IntN(s.devices)
	op := [...]*gate.Acquire{
		selecting(run, 1, "os=linux"), selecting(run, 2, fmt.Sprint("id!=", i)), selecting(run, 1, fmt.Sprint("id=", i)),
		selecting(run, 1, "os=none"),
		{Wants: []gate.Want{{Name: device(i)}}}, {Wants: []gate.Want{{Name: refName(fmt.Sprint("other/", i%3))}}},
		{Wants: []gate.Want{{Name: refName("lab"), Scope: gate.Tree, Mode: gate.Mode(random.IntN(2))}}},
	}[random.IntN(7)]
	op.Run, op.Wait = run, time.Duration(min(1, random.IntN(4)))*time.Hour
	if outer != run {
		op.Outer = outer
	}
	op.Extend = op.Select == "" && random.IntN(10) == 0
	return op
}

func (s *site) applyWithinCharge(cmd *gate.Command) gate.Result {
	s.Helper()
	out, looks, charged := s.table.ApplyCounted(cmd)
	if looks > freeLooks+looksPerHold*charged {
		s.Errorf("%d looks for the price of %d holds: %s -> %.60s", looks, charged, commandText(cmd), resultLine(out.Result))
	}
	return out.Result
}

func TestNoCommandCostsMoreThanItIsCharged(t *testing.T) {
	histories := rounds(t, 24)
	if testing.Short() {
		histories = 2
	}
	for name, fill := range sites {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, 1000)
			fill(s)
			filled := s.table
			for seed := range histories {
				random := rand.New(rand.NewPCG(uint64(seed), 1))
				s.table = filled.Copy()
				for range 25 {
					s.applyWithinCharge(s.randomCommand(random))
				}
			}
		})
	}
}

func TestALargeRunWaitsCheaplyBehindDifferentSelectors(t *testing.T) {
	s := newSite(t, 2000)
	s.give(s.devices, bigRun)
	s.queue(900, excludingOne)
	more := []gate.Want{{Name: refName("more")}}
	s.must(1, &gate.Acquire{Run: "other", Wants: more}, gate.Acquired)
	op := &gate.Acquire{Run: "big", Wait: time.Hour, Wants: more}
	if got := s.applyWithinCharge(&gate.Command{Session: s.sessions[0], Op: op}); got.Code != gate.Queued {
		t.Errorf("code %d", got.Code)
	}
}

func TestDozensOfHoldersOfALargeLabCanWaitInNestedRuns(t *testing.T) {
	s := newSite(t, 1000)
	s.give(s.devices, ownRun)
	if queued := s.nest(50); queued < 34 {
		t.Errorf("%d are queued", queued)
	}
}
