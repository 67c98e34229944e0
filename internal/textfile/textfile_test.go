package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/iotest"

	"lockd/test/textfiletest"
)

func TestEveryFormGivesTheSameText(t *testing.T) {
	trailing := regexp.MustCompile(`(?m)[ \t]+$`)
	for _, want := range []string{"a", "# Größe 上 🔒\n\nname: n1"} {
		for form, raw := range textfiletest.Forms(want + "\n") {
			text, err := Decode(raw)
			if got := strings.TrimRight(trailing.ReplaceAllString(string(text), ""), "\n"); got != want || err != nil {
				t.Errorf("%s: %q, %v", form, text, err)
			}
		}
	}
}

func TestDecode(t *testing.T) {
	for raw, want := range map[string]string{
		"":                       "",
		"\xff\xfe":               "",
		"\ufeffa\r\n\ufeffb\r\n": "a\nb\n",
		"\ufeffa\ufffd":          "a\ufffd",
	} {
		if text, err := Decode([]byte(raw)); string(text) != want || err != nil {
			t.Errorf("%q: %q, %v", raw, text, err)
		}
	}
}

// invalid has texts that no function may accept, with the beginning of Decode's error.
var invalid = []struct{ name, raw, want string }{
	{"Latin-1", "\r\nsecr\xe9t\n", "line 2"},
	{"Latin-1 after a byte order mark", "\ufeffsecr\xe9t\n", "line 1"},
	{"UTF-16LE without a byte order mark", "a\x00\n\x00", "line 1"},
	{"UTF-16BE without a byte order mark", "\x00a\x00\n", "line 1"},
	{"UTF-16 that is cut off", "\xff\xfe\n\x00b", "line 2"},
	{"UTF-16 with half of a pair", "\xff\xfea\x00\x00\xd8b\x00", "line 1"},
	{"UTF-16 after UTF-8", "\n\n\xff\xfea\x00\n\x00", "line 3"},
	{"UTF-32LE", "\xff\xfe\x00\x00a\x00\x00\x00", "line 1"},
	{"UTF-32BE", "\x00\x00\xfe\xff\x00\x00\x00a", "line 1"},
	{"UTF-32 without a byte order mark", "a\x00\x00\x00", "line 1"},
}

func TestInvalidTextIsRefused(t *testing.T) {
	for _, c := range invalid {
		_, err := Decode([]byte(c.raw))
		if want := c.want + " is not valid text: save the file as UTF-8"; fmt.Sprint(err) != want {
			t.Errorf("%s: %v, want %q", c.name, err, want)
		}
		if line, err := ReadLine(strings.NewReader(c.raw)); !errors.Is(err, ErrNotText) {
			t.Errorf("%s: ReadLine returns %q, %v", c.name, line, err)
		}
	}
}

func TestUTF8ThatWasAppendedToUTF16IsRefused(t *testing.T) {
	for _, wide := range []string{"\xff\xfea\x00\n\x00", "\xfe\xff\x00a\x00\n"} {
		for _, appended := range []string{"name: n1\n", "name: n12\n"} {
			if text, err := Decode([]byte(wide + appended)); !errors.Is(err, ErrNotText) {
				t.Errorf("%q: %q, %v", wide+appended, text, err)
			}
		}
	}
}

func TestReadLineWaitsForNothingAfterTheLine(t *testing.T) {
	for _, text := range []string{"token\n", "\n\n token\n"} {
		for form, raw := range textfiletest.Forms(text) {
			var input io.Reader = bytes.NewReader(raw)
			if bytes.Count(raw, []byte("\n")) >= strings.Count(text, "\n") {
				input = io.MultiReader(input, iotest.ErrReader(errors.New("read on after the line")))
			}
			if line, err := ReadLine(input); line != "token" || err != nil {
				t.Errorf("%q in %s: %q, %v", text, form, line, err)
			}
		}
	}
}

func TestReadFileNamesABrokenOrEndlessFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "f")
	for want, raw := range map[string][]byte{
		": line 1": []byte("\xff\xfea"), " is too large": make([]byte, maxFileBytes+1),
	} {
		if err := os.WriteFile(path, raw, 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := ReadFile(path); !strings.Contains(fmt.Sprint(err), path+want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}
