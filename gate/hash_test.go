package gate

import (
	"reflect"
	"testing"
)

// Replicas that differ in any field of a record must be found. Whoever adds a field
// and forgets to hash it fails here.
func TestTheHashOfARecordCoversEveryField(t *testing.T) {
	everyFieldCounts(t, hashHold)
	everyFieldCounts(t, hashRequest)
	everyFieldCounts(t, hashSession)
	everyFieldCounts(t, hashAcks)
	everyFieldCounts(t, hashTask)
	everyFieldCounts(t, func(e *Ending) uint64 {
		e.Hold.setSum()
		return hashEnding(e)
	})
	everyFieldCounts(t, hashCounters)
}

func everyFieldCounts[T any](t *testing.T, hash func(*T) uint64) {
	t.Helper()
	fresh := func() *T {
		x := new(T)
		fill(reflect.ValueOf(x).Elem())
		return x
	}
	seen := map[uint64]string{hash(fresh()): "no field"}
	var change func(path string, find func(*T) reflect.Value)
	change = func(path string, find func(*T) reflect.Value) {
		x := fresh()
		switch f := find(x); f.Kind() {
		case reflect.Struct:
			for i := range f.NumField() {
				if !f.Type().Field(i).IsExported() {
					continue // the sum itself
				}
				change(path+"."+f.Type().Field(i).Name, func(x *T) reflect.Value { return find(x).Field(i) })
			}
			return
		case reflect.Pointer:
			change(path, func(x *T) reflect.Value { return find(x).Elem() })
			return
		case reflect.Slice:
			change(path+"[0]", func(x *T) reflect.Value { return find(x).Index(0) })
			return
		case reflect.String:
			f.SetString("x")
		case reflect.Bool:
			f.SetBool(true)
		case reflect.Int64:
			f.SetInt(7)
		default:
			f.SetUint(7)
		}
		if same, found := seen[hash(x)]; found {
			t.Errorf("another %s hashes like another %s", path, same)
		}
		seen[hash(x)] = path
	}
	change(reflect.TypeFor[T]().Name(), func(x *T) reflect.Value { return reflect.ValueOf(x).Elem() })
}

// fill makes every pointer and slice point to something.
func fill(v reflect.Value) {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).IsExported() {
				fill(v.Field(i))
			}
		}
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem())
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0))
	}
}

// Texts that follow each other are told apart by where one ends.
func TestTheHashTellsTextsApart(t *testing.T) {
	seen := make(map[hasher][2]string)
	for _, texts := range [][2]string{
		{"", ""}, {"a", ""}, {"", "a"}, {"a\x00", ""}, {"a", "\x00"}, {"abcdefgh", ""}, {"abcdefg", "h"}, {"", "abcdefgh"},
		{"abcdefgh\x00", ""}, {"abcdefghi", ""}, {"abcdefgh", "i"}, {"abcdefghabcdefgh", ""}, {"abcdefgh", "abcdefgh"},
	} {
		h := hashStart.text(texts[0]).text(texts[1])
		if same, found := seen[h]; found {
			t.Errorf("%q hashes like %q", texts, same)
		}
		seen[h] = texts
	}
}

// Digests are in snapshots: a repeat after an upgrade must still be known.
func TestDigestsStayAsTheyAre(t *testing.T) {
	name := Name{Kind: Key, Text: "nightly"}
	for want, op := range map[uint64]Op{
		0xd7b31131b86ef1d9: &Acquire{Run: "r", Wants: []Want{{Name: name}}, Limit: 2, Wait: 5, Reason: "why", Client: Client{Name: "c", Host: "h", PID: 1}},
		0x59e7569cdcce58e0: &Release{Run: "r", Gives: []Give{{Name: name, Token: 7}}},
		0xa9a5a99af2d276e9: &Downgrade{Run: "r", Name: name, Token: 7, Mode: Shared, Scope: Tree, KeepScope: true},
		0x42b85d21057b5602: &Break{Name: name, Token: 7, Reason: "why"},
	} {
		if got := digest(op); got != want {
			t.Errorf("%T: digest %#x, want %#x", op, got, want)
		}
	}
}

func TestABreakRepeatedThroughAnotherNodeIsTheSameCommand(t *testing.T) {
	through := func(actor string) uint64 {
		return digest(&Break{Name: Name{Kind: Key, Text: "k"}, Token: 7, Reason: "why", Client: Client{Address: actor}})
	}
	if through("10.0.0.9") != through("192.168.0.9") {
		t.Error("the address under which a node sees the caller makes it another command")
	}
}
