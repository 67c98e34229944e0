package clusterkey

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"lockd/test/textfiletest"
)

func readSaved(t *testing.T, raw string) (*Keys, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "cluster.key")
	if err := os.WriteFile(path, []byte(raw), 0o600); err != nil {
		t.Fatal(err)
	}
	return ReadFile(path)
}

func TestAKeyFileMayHaveAnyEncoding(t *testing.T) {
	want := testKeys(t, "a", "b")
	forms := textfiletest.Forms("# Schlüssel\n" + string(want.Text()))
	forms["joined with cat"] = []byte("\ufeff" + strings.Replace(string(want.Text()), "\n", "\n\ufeff", 1))
	for form, raw := range forms {
		if keys, err := readSaved(t, string(raw)); err != nil || !slices.Equal(keys.IDs(), want.IDs()) {
			t.Errorf("%s: %v", form, err)
		}
	}
}

// Every release reads only the key a in these files.
func TestAValidKeyFileKeepsItsMeaning(t *testing.T) {
	a, b := string(testKeys(t, "a").Text()), string(testKeys(t, "b").Text())
	for _, raw := range []string{
		"# old\r" + b + a, strings.TrimSpace(a) + " # new\r" + b, "# Schl\xfcssel\n" + a, "#\x00\n" + a,
	} {
		if keys, err := readSaved(t, raw); err != nil || string(keys.Text()) != a {
			t.Errorf("%q has another meaning: %v", raw, err)
		}
	}
}

func TestAKeyInAnotherEncodingIsNotSkipped(t *testing.T) {
	a, b := string(testKeys(t, "a").Text()), string(testKeys(t, "b").Text())
	wide := func(text string) string { return string(textfiletest.Forms(text)["UTF-16LE BOM, LF"]) }
	for _, raw := range []string{a + wide(b), wide(a) + b, wide(a) + b + "\n", strings.TrimPrefix(wide(a), "\xff\xfe")} {
		_, err := readSaved(t, raw)
		wantError(t, err, nil, "save the file as UTF-8")
	}
}

func TestAJoinTokenMayBeginWithAByteOrderMark(t *testing.T) {
	if _, err := ParseToken("\ufeff" + testKeys(t, "a").Invite(n2, time.Unix(1000, 0)) + "\r"); err != nil {
		t.Error(err)
	}
}
