package gate_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"lockd/gate"
)

// farm is a table with the real bounds, in which as many jobs wait as there are runners.
type farm struct {
	testing.TB
	table   *gate.Table
	session gate.SessionID
	// granted are the runs that have got a runner after waiting, in order.
	granted []string
	longest time.Duration
	entries int
}

// farmSelectors return the conditions of the i-th job.
var farmSelectors = map[string]func(i int) []string{
	"equal":     func(int) []string { return []string{"os=linux"} },
	"pinned":    func(i int) []string { return []string{"os=linux", fmt.Sprint("serial=", i)} },
	"racks":     func(i int) []string { return []string{"os=linux", fmt.Sprint("rack=", i%20)} },
	"words":     func(i int) []string { return []string{"tags~=linux", fmt.Sprint("tags~=n", i)} },
	"excluding": func(i int) []string { return []string{fmt.Sprint("serial!=", i)} },
}

var farmRoot = gate.Name{Kind: gate.Reference, Text: "farm"}

func runner(i int) gate.Name {
	return gate.Name{Kind: gate.Reference, Text: fmt.Sprintf("farm/r%05d", i)}
}

func newFarm(tb testing.TB, size int) *farm {
	f := &farm{TB: tb, table: gate.New()}
	f.table.Apply(&gate.Command{Op: &gate.RaiseLevel{Level: gate.MaxLevel}}, 1)
	f.session = f.table.Apply(&gate.Command{Op: &gate.OpenSession{TTL: time.Minute}}, 1).Result.Session
	f.each(size, gate.Done, f.add)
	f.each(size, gate.Acquired, func(i int) gate.Op {
		return &gate.Acquire{Run: fmt.Sprint("r", i), Wants: []gate.Want{{Name: runner(i)}}}
	})
	return f
}

func (f *farm) add(i int) gate.Op {
	labels := labelsOf("os=linux", "arch=arm64", fmt.Sprint("rack=", i%20), fmt.Sprint("serial=", i),
		fmt.Sprint("tags=usb linux n", i))
	return &gate.SetResource{Resource: gate.Resource{Name: runner(i), Labels: labels}}
}

func (f *farm) queue(count int, conditions func(int) []string) {
	f.each(count, gate.Queued, func(i int) gate.Op {
		return &gate.Acquire{
			Run: fmt.Sprint("w", i), Wants: []gate.Want{{Name: farmRoot}}, Wait: time.Hour,
			Attributes: gate.Attributes{Any: 1, Select: selectorOf(conditions(i)...)},
		}
	})
}

// each sends count commands at once, in entries of 500, as a node does. It then lets the table finish its tasks.
func (f *farm) each(count int, want gate.Code, op func(i int) gate.Op) {
	var pending []*gate.Command
	for i := range count {
		pending = append(pending, &gate.Command{Session: f.session, Op: op(i)})
	}
	for len(pending) > 0 {
		entry := pending[:min(len(pending), 500)]
		var again []*gate.Command
		for i, out := range f.apply(entry...) {
			if out.Result.More {
				again = append(again, entry[i])
			} else if out.Result.Code != want {
				f.Fatalf("%s: %s", commandText(entry[i]), codeWords[out.Result.Code])
			}
		}
		pending = append(again, pending[len(entry):]...)
	}
	for hasTasks, last := true, f.entries+1000; hasTasks; {
		if f.entries > last {
			f.Fatal("the tasks do not end")
		}
		f.apply(&gate.Command{Op: &gate.Expire{}})
		hasTasks = false
		for range f.table.Snapshot().AllTasks() {
			hasTasks = true
			break
		}
	}
}

func (f *farm) apply(entry ...*gate.Command) []gate.Outcome {
	began := time.Now()
	f.entries++
	outcomes := f.table.ApplyEntry(entry, 1)
	f.longest = max(f.longest, time.Since(began))
	for _, out := range outcomes {
		for _, ended := range out.EndedRequests {
			if ended.Result.Code == gate.Acquired {
				f.granted = append(f.granted, ended.Result.Run)
			}
		}
	}
	return outcomes
}

func releaseRunner(i int) gate.Op {
	return &gate.Release{Run: fmt.Sprint("r", i), Gives: []gate.Give{{Name: runner(i)}}}
}

func TestAFarmServesItsJobsInOrder(t *testing.T) {
	const size = 500
	for name, conditions := range farmSelectors {
		f := newFarm(t, size)
		f.queue(size, conditions)
		f.each(size, gate.Released, releaseRunner)
		if err := f.table.Check(); err != nil || len(f.granted) < size-1 {
			t.Fatalf("%s: %d of %d jobs have a runner: %v", name, len(f.granted), size, err)
		}
		for i, run := range f.granted {
			if name == "equal" && run != fmt.Sprint("w", i) {
				t.Fatalf("the jobs were served in the order %v", f.granted)
			}
		}
	}
}

func TestTheTableHasRoomForMaxResources(t *testing.T) {
	f := newFarm(t, gate.MaxResources)
	f.each(1, gate.TooManyResources, func(int) gate.Op { return f.add(gate.MaxResources) })
	f.queue(2, farmSelectors["equal"])
	if f.each(1, gate.Released, releaseRunner); !slices.Equal(f.granted, []string{"w0"}) {
		t.Errorf("%v have a runner", f.granted)
	}
}

func TestLabelsAndConditionsAreChecked(t *testing.T) {
	tooMany := make(map[string]string)
	for i := range gate.MaxLabels + 1 {
		tooMany[fmt.Sprint("k", i)] = "v"
	}
	for _, labels := range []map[string]string{
		tooMany, {"OS": "a"}, {"": "a"}, {"1a": "a"}, {"a b": "c"}, {"a=": "b"}, {"a": ""}, {"a": "b\nc=d"}, {"a": "\xff"},
		{"a-b": "1", "a_b": "2"},
	} {
		if parsed, err := gate.ParseLabels(labels); err == nil {
			t.Errorf("%q are taken as %q", labels, parsed)
		}
	}
	for _, condition := range []string{
		"os", "os=", "=a", "!", "os!!=a", "os=a\n!", "os~=", "~=a", "os!~=a", "os~=a b", "os~=a,b",
	} {
		if parsed, err := gate.ParseSelector([]string{condition}); err == nil {
			t.Errorf("%q is taken as %q", condition, parsed)
		}
	}
	if w := selectorOf("b!=!", "a==x,y!=z"); !w.Matches(labelsOf("a==x,y!=z")) || w.Matches(labelsOf("a==x,y!=z", "b=!")) {
		t.Errorf("%q takes a value for a condition", w)
	}
}

// BenchmarkSelectors reports the longest log entry while all jobs arrive at once, while 100 runners come free at once,
// while 100 are added, and while 500 jobs give up. The time of one hand-over includes its tasks.
func BenchmarkSelectors(b *testing.B) {
	for _, name := range []string{"equal", "pinned", "excluding"} {
		for _, size := range []int{990, 9900} { // with those that are added, 10 000 at most
			b.Run(fmt.Sprint(name, "/", size+size/99), func(b *testing.B) {
				for b.Loop() {
					measureFarm(b, size, farmSelectors[name])
				}
			})
		}
	}
}

func measureFarm(b *testing.B, size int, conditions func(int) []string) {
	f := newFarm(b, size)
	phase := func(unit string, work func()) {
		f.longest = 0
		work()
		b.ReportMetric(f.longest.Seconds()*1000, unit)
	}
	phase("ms-arrive", func() { f.queue(size+size/99, func(i int) []string { return conditions(i % size) }) })
	began := time.Now()
	for i := range 10 {
		f.each(1, gate.Released, func(int) gate.Op { return releaseRunner(100 + i) })
	}
	b.ReportMetric(time.Since(began).Seconds()*100, "ms/hand-over")
	phase("ms-free", func() { f.each(100, gate.Released, releaseRunner) })
	phase("ms-add", func() { f.each(size/99, gate.Done, func(i int) gate.Op { return f.add(size + i) }) })
	phase("ms-leave", func() {
		f.each(500, gate.Released, func(i int) gate.Op {
			return &gate.Release{Run: fmt.Sprint("w", size-1-i), Gives: []gate.Give{{Name: farmRoot}}}
		})
	})
}
