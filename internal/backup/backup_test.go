package backup

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
)

func TestOnlyAWholeFileIsRead(t *testing.T) {
	path := filepath.Join(t.TempDir(), "backup")
	read := func(content []byte) (Info, string, error) {
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		file, _ := os.Open(path)
		defer file.Close()
		info, snapshot, err := Read(file)
		if err != nil {
			return info, "", err
		}
		text, err := io.ReadAll(snapshot)
		return info, string(text), err
	}
	var whole bytes.Buffer
	if err := Write(&whole, Info{Index: 7}, func(w io.Writer) error { _, err := io.WriteString(w, "the\nstate"); return err }); err != nil {
		t.Fatal(err)
	}
	if info, text, err := read(whole.Bytes()); info.Index != 7 || text != "the\nstate" || err != nil {
		t.Errorf("read %+v, %q, %v", info, text, err)
	}
	for i := range whole.Len() {
		flipped := bytes.Clone(whole.Bytes())
		flipped[i] ^= 1
		for _, content := range [][]byte{flipped, flipped[:i]} {
			if _, _, err := read(content); !errors.Is(err, ErrDamaged) {
				t.Fatalf("%q: %v", content, err)
			}
		}
	}
}

func TestAVerifierAcceptsOnlyAWholeBackup(t *testing.T) {
	var whole bytes.Buffer
	if err := Write(&whole, Info{}, func(io.Writer) error { return nil }); err != nil {
		t.Fatal(err)
	}
	v := NewVerifier()
	for i, b := range whole.Bytes() {
		if !errors.Is(v.Err(), ErrDamaged) {
			t.Fatalf("it accepts the first %d bytes", i)
		}
		_, _ = v.Write([]byte{b}) // it never fails
	}
	if err := v.Err(); err != nil {
		t.Error(err)
	}
}

func TestAPipeWithSomethingElseIsNotReadToItsEnd(t *testing.T) {
	from, to, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer from.Close()
	const size = 1000
	_, err = to.Write(make([]byte, size))
	if err := errors.Join(err, to.Close()); err != nil {
		t.Fatal(err)
	}
	if _, _, err := Read(from); !errors.Is(err, ErrDamaged) {
		t.Error(err)
	}
	if rest, _ := io.ReadAll(from); len(rest) != size-len(magic) {
		t.Errorf("Read has taken %d bytes", size-len(rest))
	}
}
