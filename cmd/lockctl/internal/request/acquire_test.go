package request

import (
	"reflect"
	"strings"
	"testing"
)

// sent returns all that a command could send. Options cannot be compared, so they are counted.
func sent(a *Acquire) []any {
	return []any{a.KeyRequest("name"), a.LockRequest([]string{"name"}), len(a.NameOptions()) + len(a.JobOptions())}
}

// give sets v as a flag would.
func give(v reflect.Value) {
	switch {
	case v.Kind() == reflect.Struct:
		give(v.FieldByName("Value"))
		v.FieldByName("IsSet").SetBool(true)
	case v.Kind() == reflect.Slice:
		v.Set(reflect.Append(v, reflect.ValueOf("1")))
	case v.Kind() == reflect.String:
		v.SetString("1")
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	default:
		v.Set(reflect.ValueOf(1).Convert(v.Type()))
	}
}

func TestEachOptionChangesEachRequestThatHasAFlagForIt(t *testing.T) {
	for i, fields := range []string{
		"RunID Session TTL Persistent Wait MinHold Reason Limit First",
		"RunID Session TTL Persistent Wait MinHold Reason Limit First BuildNumber Any Where Select Through Shared " +
			"Tree " +
			"For Extend",
		"MinHold Reason Limit First BuildNumber Any Where Select Through Shared Tree Latest UntilSuccess KeepOnFailure",
	} {
		for field := range strings.FieldsSeq(fields) {
			a := new(Acquire)
			give(reflect.ValueOf(a).Elem().FieldByName(field))
			if reflect.DeepEqual(sent(a)[i], sent(new(Acquire))[i]) {
				t.Errorf("%T lacks %s", sent(a)[i], field)
			}
		}
	}
}

func TestEachOptionIsSent(t *testing.T) {
	for field := range reflect.TypeFor[Acquire]().Fields() {
		a := new(Acquire)
		give(reflect.ValueOf(a).Elem().FieldByName(field.Name))
		if isLocal := field.Name == "Kind" ||
			field.Name == "Inside"; reflect.DeepEqual(sent(a), sent(new(Acquire))) != isLocal {
			t.Errorf("%s: want it sent: %v", field.Name, !isLocal)
		}
	}
}
