package addressbook

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

const n1, n2, n3 = "n1-00000001", "n2-00000002", "n3-00000003"

func open(t *testing.T, path, self, address string) *Book {
	t.Helper()
	b, err := Open(path, self, address)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func merge(t *testing.T, b *Book, entries []Entry) {
	t.Helper()
	if _, err := b.Merge(entries); err != nil {
		t.Fatal(err)
	}
}

func expect(t *testing.T, b *Book, id, address string) {
	t.Helper()
	if got := b.Address(id); got != address {
		t.Errorf("%s is at %q, want %q", id, got, address)
	}
}

func TestTheNewestAnnouncementCountsWhateverTheWayItCame(t *testing.T) {
	path := filepath.Join(t.TempDir(), "addresses.json")
	first := open(t, path, n1, "a:1")
	other, third := open(t, "", n2, "b:1"), open(t, "", n3, "c:1")
	merge(t, other, first.Entries())
	merge(t, third, first.Entries())
	moved := open(t, path, n1, "d:1")
	merge(t, other, moved.Entries())
	merge(t, other, third.Entries()) // knows the old address only
	merge(t, third, other.Entries())
	expect(t, other, n1, "d:1")
	expect(t, third, n1, "d:1")
	expect(t, third, n2, "b:1")
}

func TestAMemberMayTakeTheAddressOfAnother(t *testing.T) {
	path := filepath.Join(t.TempDir(), "addresses.json")
	second := open(t, path, n2, "b:1")
	merge(t, second, []Entry{{ID: n1, Address: "a:1", Change: 1}})
	second = open(t, path, n2, "a:1")
	merge(t, second, []Entry{{ID: n1, Address: "c:1", Change: 2}})
	expect(t, second, n1, "c:1")
	expect(t, second, n2, "a:1")
}

func TestAMemberThatLostItsBookIsBelievedAgain(t *testing.T) {
	other := open(t, "", n2, "b:1")
	merge(t, other, []Entry{{ID: n1, Address: "old:1", Change: 7}})
	first := open(t, "", n1, "new:1")
	merge(t, other, first.Entries())
	expect(t, other, n1, "old:1")
	merge(t, first, other.Entries()) // it learns what it has announced before
	expect(t, first, n1, "new:1")
	merge(t, other, first.Entries())
	expect(t, other, n1, "new:1")
}

func TestTwoAnnouncementsWithOneNumberAreDecidedAlike(t *testing.T) {
	x, y := Entry{ID: n1, Address: "x:1", Change: 3}, Entry{ID: n1, Address: "y:1", Change: 3}
	for _, order := range [][]Entry{{x, y}, {y, x}} {
		b := open(t, "", n2, "b:1")
		merge(t, b, order)
		expect(t, b, n1, "y:1")
	}
}

func TestABookIsBoundedAndRefusesWhatNoMemberSays(t *testing.T) {
	b := open(t, "", n1, "a:1")
	merge(t, b, []Entry{{ID: "n2", Address: "b:1"}, {ID: n2, Address: ""}, {ID: n2, Address: string(make([]byte, MaxAddressBytes+1))}})
	if got := b.Entries(); len(got) != 1 {
		t.Errorf("%v", got)
	}
	for n := range 2 * MaxEntries {
		merge(t, b, []Entry{{ID: fmt.Sprintf("x-%08x", n), Address: "x:1", Change: 1}})
	}
	if got := len(b.Entries()); got != MaxEntries {
		t.Errorf("%d entries", got)
	}
}

func TestABookSurvivesARestartAndForgets(t *testing.T) {
	path := filepath.Join(t.TempDir(), "addresses.json")
	b := open(t, path, n1, "a:1")
	merge(t, b, []Entry{{ID: n2, Address: "b:1", Change: 1}, {ID: n3, Address: "c:1", Change: 1}})
	if err := b.Forget(n3); err != nil {
		t.Fatal(err)
	}
	b = open(t, path, n1, "a:1")
	expect(t, b, n2, "b:1")
	expect(t, b, n3, "")
	if got := b.Entries()[0]; got.Change != 1 {
		t.Errorf("announced %d times without a change", got.Change)
	}
	if err := os.WriteFile(path, []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(path, n1, "a:1"); err == nil {
		t.Error("a damaged book was taken")
	}
}

func TestAStalledWriteDelaysOnlyThoseWhoSave(t *testing.T) {
	path := filepath.Join(t.TempDir(), "addresses")
	b := open(t, path, n1, "a:1")
	replace, writing, thaw := b.replace, make(chan struct{}, 2), make(chan struct{})
	b.replace = func(path string, content []byte) error {
		writing <- struct{}{}
		<-thaw
		return replace(path, content)
	}
	merged := make(chan error)
	go func() {
		_, err := b.Merge([]Entry{{ID: n2, Address: "b:1", Change: 1}})
		merged <- err
	}()
	<-writing
	b.Learn([]Entry{{ID: n3, Address: "c:1", Change: 1}})
	expect(t, b, n2, "b:1")
	expect(t, b, n3, "c:1")
	close(thaw)
	if err := errors.Join(<-merged, b.Save()); err != nil {
		t.Fatal(err)
	}
	expect(t, open(t, path, n1, ""), n3, "c:1")
}
