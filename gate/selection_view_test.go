package gate

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

func mustParse[T any](x T, err error) T {
	if err != nil {
		panic(err)
	}
	return x
}

func deviceName(i int) Name { return ref(fmt.Sprintf("lab/%04d", i)) }

// newPool returns a table with devices below lab, and one that is beside it.
func newPool(t *testing.T, devices int, labelsOf func(i int) map[string]string) *limited {
	l := newLimited(t)
	l.Apply(&Command{Op: &RaiseLevel{Level: MaxLevel}}, 1)
	for i := range devices + 1 {
		x := Resource{Name: deviceName(i), Labels: mustParse(ParseLabels(labelsOf(i)))}
		if i == devices {
			x.Name = ref("lab2/other")
		}
		l.Apply(&Command{Op: &SetResource{Resource: x}}, 1)
	}
	return l
}

func selecting(run string, conditions ...string) *Acquire {
	op := take(run, time.Minute, "lab")
	op.Any, op.Select = 1, mustParse(ParseSelector(conditions))
	return op
}

func TestAReaderFindsTheSameResourcesAsAScan(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	conditions := []string{"os=ios", "os!=ios", "os=bsd", "rack=1", "rack!=1", "ports~=usb", "ports~=hdmi", "os=none"}
	ports := []string{"usb", "usb hdmi", "hdmi", strings.Repeat("x ", maxIndexedWords) + "usb"}
	for _, oneIn := range []int{2, 40, 100, 1000} {
		l := newPool(t, 600, func(i int) map[string]string {
			labels := map[string]string{"os": "ios", "rack": fmt.Sprint(i % 3), "ports": ports[random.IntN(len(ports))]}
			if random.IntN(oneIn) == 0 {
				labels["os"] = "bsd"
			}
			return labels
		})
		v := l.Snapshot()
		all := slices.Collect(v.Resources(""))
		for range 100 {
			op := selecting("r", conditions[random.IntN(len(conditions))], conditions[random.IntN(len(conditions))])
			r := &Request{Run: op.Run, Wants: op.Wants, Attributes: op.Attributes}
			if got, want := v.preview(r).Wants, l.resolve(r, maxPreviewed).Wants; !slices.Equal(got, want) {
				t.Fatalf("%q: %v, want %v", r.Select, got, want)
			}
			listed := all[random.IntN(len(all)):]
			want := slices.ContainsFunc(listed, func(x *Resource) bool { return l.awaits(r, x.Name) })
			if got := v.selectsOneOf(r, listed); got != want {
				t.Fatalf("%q selects one of the last %d: %v", r.Select, len(listed), got)
			}
		}
	}
}

func TestAReaderDoesNotScanThePoolForEachRequest(t *testing.T) {
	const devices, wanted = 1000, 10
	for _, c := range []struct {
		conditions []string
		// needsOneScan says that no single condition is narrow.
		needsOneScan bool
	}{
		{conditions: []string{"os=android"}},
		{conditions: []string{"os!=ios"}},
		{conditions: []string{"os!=ios", "ports~=usb", "a!=7"}},
		{conditions: []string{"a=0", "b=0"}, needsOneScan: true},
	} {
		l := newPool(t, devices, func(i int) map[string]string {
			if i >= devices-wanted {
				return map[string]string{"os": "android", "ports": "usb hdmi", "a": "0", "b": "0"}
			}
			return map[string]string{"os": "ios", "ports": "usb hdmi", "a": fmt.Sprint(i % 2), "b": fmt.Sprint(1 - i%2)}
		})
		for i := range wanted {
			l.apply(take(fmt.Sprint("holder", i), 0, deviceName(devices-1-i).Text), Acquired)
		}
		l.apply(selecting("first", c.conditions...), Queued)
		l.apply(selecting("second", c.conditions...), Queued)
		v := l.Snapshot().Restricted(func(n Name) (Name, bool) { return n, true })
		if c.needsOneScan {
			v.BlockedBy(v.RequestOf(Owner{Run: "first"}))
		}

		// A reader that looks at one of the other devices now finds a match that the index does not list.
		all := slices.Collect(v.Resources(""))
		for _, x := range all[:devices-wanted] {
			x.Labels = all[devices-1].Labels
		}
		b := v.BlockedBy(v.RequestOf(Owner{Run: "second"}))
		if len(b.At) != wanted || b.At[0] != deviceName(devices-wanted).Text {
			t.Errorf("%q: blocked at %q", c.conditions, b.At)
		}
		if queue, _ := v.WaitingFor("", all[:devices-wanted], MaxListed); len(queue) > 0 && !c.needsOneScan {
			t.Errorf("%q: a list of resources has matched each against the selector", c.conditions)
		}
	}
}
