package clusterkey

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// testKeys returns one key for each name. The same name gives the same key.
func testKeys(t *testing.T, names ...string) *Keys {
	t.Helper()
	keys := new(Keys)
	for _, name := range names {
		one, err := New(strings.NewReader(fmt.Sprintf("%-32s", name)))
		if err != nil {
			t.Fatal(err)
		}
		keys.all = append(keys.all, one.all...)
	}
	return keys
}

// Nodes of different builds must derive the same from a key, and a token must outlive an
// upgrade.
func TestAKeyAlwaysGivesTheSame(t *testing.T) {
	keys, err := New(strings.NewReader("an example of thirty-two bytes.."))
	if err != nil {
		t.Fatal(err)
	}
	const want = "lockd_key_6b0dfedd.YW4gZXhhbXBsZSBvZiB0aGlydHktdHdvIGJ5dGVzLi4\n"
	if text := string(keys.Text()); text != want {
		t.Errorf("the key is %q, want %q", text, want)
	}
	const wantToken = "n2-00000002.AGtJ0gBmeq--o-E73d2hHs0lqPasaw3-3UhHEfFmgbQwQ7kY_DI39yop"
	if token := keys.Invite(n2, time.Unix(1_800_000_000, 0)); token != wantToken {
		t.Errorf("the token is %q, want %q", token, wantToken)
	}
	authority, err := keys.ClientAuthority()
	if err != nil {
		t.Fatal(err)
	}
	const wantAuthority = "fdc17db681"
	if sum := fmt.Sprintf("%x", checksum("", authority)); sum != wantAuthority {
		t.Errorf("the client authority has the checksum %s, want %s:\n%s", sum, wantAuthority, authority)
	}
}

func TestAFileMayHaveCommentsAndSeveralKeys(t *testing.T) {
	a, b := testKeys(t, "a"), testKeys(t, "b")
	text := fmt.Sprintf("# made by lockd key\r\n\r\n  %s\t# new\n\n#\n%s", bytes.TrimSpace(a.Text()), b.Text())
	keys, err := Parse([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	if want := slices.Concat(a.IDs(), b.IDs()); !slices.Equal(keys.IDs(), want) {
		t.Errorf("the keys are %v, want %v", keys.IDs(), want)
	}
	if want := slices.Concat(a.Text(), b.Text()); !bytes.Equal(keys.Text(), want) {
		t.Errorf("the text is %s, want %s", keys.Text(), want)
	}
}

func TestABrokenKeyFileIsExplained(t *testing.T) {
	key := strings.TrimSpace(string(testKeys(t, "a").Text()))
	secret := key[strings.Index(key, ".")+1:]
	for _, c := range []struct{ text, part string }{
		{"", "no cluster key"},
		{"# " + key, "no cluster key"},
		{"-----BEGIN CERTIFICATE-----", "line 1: not a cluster key"},
		{secret, "line 1: not a cluster key"},
		{"#\n" + key + "\n" + key[:len(key)-1], "line 3: the cluster key has 61 characters instead of 62"},
		{key + key, "line 1: the cluster key has 124 characters instead of 62"},
		{strings.Repeat(key+"\n", maxKeys+1), "9 cluster keys in it, more than 8"},
	} {
		_, err := Parse([]byte(c.text))
		wantError(t, err, nil, c.part)
		if err != nil && strings.Contains(err.Error(), secret[:10]) {
			t.Errorf("the error tells the secret: %v", err)
		}
	}
	for i := len(keyPrefix); i < len(key); i++ {
		_, err := Parse([]byte(replaceAt(key, i)))
		wantError(t, err, nil, "typo")
	}
}

// replaceAt changes one character.
func replaceAt(text string, i int) string {
	other := "A"
	if text[i] == 'A' {
		other = "B"
	}
	return text[:i] + other + text[i+1:]
}

func TestPrintedKeysAndTokensTellNoSecret(t *testing.T) {
	keys := testKeys(t, "a")
	token, err := ParseToken(keys.Invite(n2, time.Unix(1000, 0)))
	if err != nil {
		t.Fatal(err)
	}
	secrets := [][]byte{keys.all[0].secret, keys.all[0].authority.Seed(), newcomerKey(keys.tokenSecret(keys.all[0], n2, token.Until)).Seed()}
	for _, value := range []any{keys, *keys, token, *token} {
		for _, format := range []string{"%v", "%+v", "%#v", "%s", "%x"} {
			printed := fmt.Sprintf(format, value)
			for _, secret := range secrets {
				if strings.Contains(printed, strings.Trim(fmt.Sprintf(format, secret[:8]), "[]{}")) {
					t.Errorf("%s of %T tells a secret: %s", format, value, printed)
				}
			}
		}
	}
}

func TestWithoutRandomnessThereIsNoKey(t *testing.T) {
	if keys, err := New(strings.NewReader("too short")); err == nil {
		t.Errorf("New returned %v", keys.IDs())
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte("lockd_key_6b0dfedd.YW4gZXhhbXBsZSBvZiB0aGlydHktdHdvIGJ5dGVzLi4 # old\n\n"))
	f.Add([]byte("lockd_key_.\n#"))
	f.Fuzz(func(t *testing.T, text []byte) {
		keys, err := Parse(text)
		if err != nil {
			return
		}
		again, err := Parse(keys.Text())
		if err != nil || !slices.Equal(again.IDs(), keys.IDs()) {
			t.Errorf("%q became %q, %v", text, keys.Text(), err)
		}
	})
}
