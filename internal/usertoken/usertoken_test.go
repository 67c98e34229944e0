package usertoken

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"strings"
	"testing"
)

func mustNew(t testing.TB) string {
	t.Helper()
	token, err := New(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return token
}

func TestATokenIsKnownByTheHashOfItsRandomBytes(t *testing.T) {
	random := bytes.Repeat([]byte{0xfb}, secretBytes)
	token, err := New(bytes.NewReader(random))
	if want := "lockd_-_v7-_v7-_v7-_v7-_v7-_v7-_v7-_v7-_v7-_v7-_vI8oTO"; err != nil || token != want {
		t.Fatalf("the token is %s, %v, want %s", token, err, want)
	}
	for _, text := range []string{token, " " + token + "\r\n"} {
		if hash, err := Hash(text); err != nil || hash != sha256.Sum256(random) {
			t.Errorf("the hash of %q is %x, %v", text, hash, err)
		}
	}
	if token, err := New(bytes.NewReader(random[1:])); err == nil {
		t.Errorf("with too little randomness, New returned %s", token)
	}
}

func TestABrokenTokenIsExplained(t *testing.T) {
	token := mustNew(t)
	for _, c := range []struct{ text, part string }{
		{"", "begins with lockd_"},
		{"n2-4f2a90c1.AAAA", "begins with lockd_"},
		{token[1:], "begins with lockd_"},
		{strings.ToUpper(token), "begins with lockd_"},
		{Prefix, "cut off: 48 of its 54 characters are missing"},
		{token[:53], "cut off: 1 of its 54 characters are missing"},
		{token + "A", "typo"},
		{token + token, "typo"},
		{token[:20] + "\r" + token[20:], "typo"},
		{token[:20] + " " + token[21:], "typo"},
	} {
		_, err := Hash(c.text)
		if err == nil || !strings.Contains(err.Error(), c.part) {
			t.Errorf("%q: the error is %v, want %q", c.text, err, c.part)
		}
		if err != nil && len(c.text) > 10 && strings.Contains(err.Error(), c.text[len(c.text)-10:]) {
			t.Errorf("the error tells a part of the token: %v", err)
		}
	}
}

func TestEveryWrongOrSwappedCharacterIsFound(t *testing.T) {
	token := mustNew(t)
	for i := len(Prefix); i < len(token); i++ {
		for _, c := range []byte("Aa0-_ \n=") {
			wrong := []byte(token)
			wrong[i] = c
			checkTypingError(t, token, string(wrong))
		}
		swapped := []byte(token)
		swapped[i], swapped[i-1] = swapped[i-1], swapped[i]
		checkTypingError(t, token, string(swapped))
	}
}

func checkTypingError(t *testing.T, token, wrong string) {
	t.Helper()
	if _, err := Hash(wrong); err == nil && wrong != token {
		t.Errorf("%q was accepted for %q", wrong, token)
	}
}

func FuzzHash(f *testing.F) {
	f.Add(mustNew(f))
	f.Add(Prefix)
	f.Fuzz(func(t *testing.T, text string) {
		hash, err := Hash(text)
		if err != nil {
			return
		}
		if again, err := Hash(strings.TrimSpace(text)); err != nil || again != hash || len(strings.TrimSpace(text)) != textBytes {
			t.Errorf("%q is a token", text)
		}
	})
}
