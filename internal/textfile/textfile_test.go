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
	for _, want := range []string{"a", "# Größe 上 🔒 \ufffd\n\nname: n1"} {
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
		"":                         "",
		"\xff\xfe":                 "",
		"\ufeffa\r\n\ufeffb\r\n":   "a\nb\n",
		"# Gr\xf6\xdfe\nkey\n\x00": "# Gr\xf6\xdfe\nkey\n\x00",
	} {
		if text, err := Decode([]byte(raw)); string(text) != want || err != nil {
			t.Errorf("%q: %q, %v", raw, text, err)
		}
	}
}

func TestBrokenTextIsExplained(t *testing.T) {
	for raw, want := range map[string]string{
		"\xff\xfea\x00\n\x00b":              "line 2 is cut off, or is not UTF-16",
		"\xff\xfea\x00\x00\xd8b\x00":        "line 1 is cut off, or is not UTF-16",
		"\xff\xfe\x00\x00\x00\x00\x11\x00":  "line 1 is cut off, or is not UTF-32",
		"\xff\xfea\x00\n\x00name: n12\n":    "line 2 is UTF-8, but the lines before it are UTF-16",
		"name: n1\n\xff\xfea\x00\n\x00":     "line 2 of f contains zero bytes",
		"a\r\nGr\xf6\xdfe\n":                "line 2 of f is neither UTF-8 nor UTF-16",
		"a\n\x1a":                           "line 2 of f contains the control character U+001A",
		"a\n“b”":                            "line 2 of f contains a curly quote (U+201C)",
		"a\u00a0b":                          "line 1 of f contains a non-breaking space (U+00A0)",
		"a\u200bb":                          "line 1 of f contains an invisible character (U+200B)",
		"nothing special, not even Größe\n": "refused",
	} {
		text, err := Decode([]byte(raw))
		if err == nil {
			err = Explain("f", text, errors.New("refused"))
		}
		if !strings.Contains(err.Error(), want) || want == "refused" && err.Error() != want {
			t.Errorf("%q: %v, want %q", raw, err, want)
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
