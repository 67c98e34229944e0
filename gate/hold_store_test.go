package gate

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
	"testing"

	"lockd/gate/internal/cowtree"
	"lockd/gate/internal/packed"
)

// eachField calls visit with each exported field of v that is not a struct.
func eachField(v reflect.Value, path string, visit func(path string, field reflect.Value)) {
	switch {
	case v.Kind() == reflect.Pointer && !v.IsNil():
		eachField(v.Elem(), path, visit)
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			if field := v.Type().Field(i); field.IsExported() {
				eachField(v.Field(i), path+"."+field.Name, visit)
			}
		}
	default:
		visit(path, v)
	}
}

func TestTheStoreKeepsEachFieldOfAHold(t *testing.T) {
	var paths []string
	eachField(reflect.ValueOf(&Hold{Client: &Client{}}), "", func(path string, _ reflect.Value) {
		paths = append(paths, path)
	})
	store, packedHolds := packed.New(new(cowtree.Epoch), holdCodec, 0), 0
	for _, changed := range paths {
		h := &Hold{Client: &Client{}}
		eachField(reflect.ValueOf(h), "", func(path string, field reflect.Value) {
			switch {
			case path != changed:
			case field.Kind() == reflect.String:
				field.SetString("text")
			case field.Kind() == reflect.Pointer:
				field.Set(reflect.New(field.Type().Elem()))
			case field.Kind() == reflect.Bool:
				field.SetBool(true)
			case field.CanInt():
				field.SetInt(-1)
			default:
				field.SetUint(1)
			}
		})
		h.setSum()
		got := store.Get(store.Add(h))
		if !reflect.DeepEqual(got, h) {
			t.Errorf("with %s: got %+v, want %+v", changed, got, h)
		}
		if got != h {
			packedHolds++
		}
	}
	if packedHolds < len(paths)/2 {
		t.Errorf("only %d of %d holds were packed", packedHolds, len(paths))
	}
}

func TestNamesStayInOrderWhereverTheyDiffer(t *testing.T) {
	var texts []string
	for size := range headEnd + 3 {
		for _, end := range []string{"\x00", "\x00\x00", "\x00b", "a", "b", "ba", "\xff"} {
			texts = append(texts, strings.Repeat("a", size)+end)
		}
	}
	slices.SortFunc(texts, func(a, b string) int { return cmp.Compare(hashStart.text(a), hashStart.text(b)) })
	table := New().WithLooseHolds(20)
	for i, text := range texts {
		table.putHold(&Hold{Name: Name{Key, text}, Run: "r", Limit: 1, Token: uint64(i + 1)})
	}
	var got []string
	for name := range table.Snapshot().Names(Key, "", "") {
		got = append(got, name.Text)
	}
	if slices.Sort(texts); !slices.Equal(got, texts) {
		t.Errorf("got %q, want %q", got, texts)
	}
}

func TestAVersionKeepsItsHoldsWhileTheTablePacksAndEndsThem(t *testing.T) {
	table := New().WithLooseHolds(3)
	var want []Hold
	add := func() {
		token := uint64(table.holdCount + 1)
		want = append(want, Hold{Name: ref(strings.Repeat("a", int(token))), Run: "r", Token: token})
		table.putHold(new(want[token-1]))
		want[token-1].setSum()
	}
	for range 10 {
		add()
	}
	view := table.Snapshot()
	for range 10 {
		add()
	}
	for i := range want {
		table.dropHold(&want[i])
	}
	if got, _ := view.RunHolds(Owner{Run: "r"}, Name{}, 100); !slices.EqualFunc(got, want[:10], isCopyOf) {
		t.Errorf("got %v", got)
	}
}

func isCopyOf(a *Hold, b Hold) bool { return *a == b }
