package gate_test

import (
	"fmt"
	"strings"
	"testing"

	"lockd/gate"
)

func selectingInFarm(count uint32, conditions ...string) *gate.Acquire {
	attributes := gate.Attributes{Any: count, Select: selectorOf(conditions...)}
	return &gate.Acquire{Run: "job", Wants: []gate.Want{{Name: farmRoot}}, Attributes: attributes}
}

func TestOnlyAConditionOnAWordNeedsLevel4(t *testing.T) {
	for condition, want := range map[string]uint32{"a~=b": 4, "a=b~=c": 3, "a!=~=": 3} {
		cmd := &gate.Command{Op: selectingInFarm(1, condition)}
		if cmd.Level() != want || cmd.Validate() != nil {
			t.Errorf("%s needs level %d: %v", condition, cmd.Level(), cmd.Validate())
		}
	}
}

func TestALargePoolFindsAWordInValuesOfAnyLength(t *testing.T) {
	f, many := newIdleFarm(t, 100), strings.Repeat("x ", 100)
	values := []string{"usb", "usb,", "a, usb usb", many + "usb", many, "usb3 a", "USB"}
	f.each(len(values), gate.Done, func(i int) gate.Op {
		return &gate.SetResource{Resource: gate.Resource{Name: runner(i), Labels: labelsOf("ports=" + values[i])}}
	})
	f.each(1, gate.NoMatch, func(int) gate.Op { return selectingInFarm(5, "ports~=usb") })
	f.each(1, gate.Acquired, func(int) gate.Op { return selectingInFarm(4, "ports~=usb") })
	f.each(4, gate.Occupied, func(i int) gate.Op {
		return &gate.Acquire{Run: fmt.Sprint("r", i), Wants: []gate.Want{{Name: runner(i)}}}
	})
	if err := f.table.Check(); err != nil {
		t.Error(err)
	}
}
