package clusterkey

import (
	"crypto/tls"
	"strings"
	"testing"
	"time"

	"lockd/internal/memberid"
)

func mustParseToken(t *testing.T, text string) *Token {
	t.Helper()
	token, err := ParseToken(text)
	if err != nil {
		t.Fatal(err)
	}
	return token
}

func TestANewcomerJoinsWithAToken(t *testing.T) {
	now := time.Unix(1_800_000_000, 123)
	until := now.Add(time.Hour)
	inviting := testKeys(t, "a")
	token := mustParseToken(t, inviting.Invite(n3, until))
	if token.ID != n3 || token.Until.Unix() != until.Unix() {
		t.Errorf("the token is for %s until %v", token.ID, token.Until)
	}
	// The key may have been rotated by one or two rounds since.
	for _, keys := range []*Keys{inviting, testKeys(t, "a", "b"), testKeys(t, "b", "a")} {
		chain, serverErr, clientErr := connect(t, ServerConfig(source(keys), n1), token.ClientConfig())
		if serverErr != nil || clientErr != nil {
			t.Fatal(serverErr, clientErr)
		}
		peer, err := keys.Identify(chain, now)
		if err != nil || peer.ID != n3 || !peer.Newcomer || peer.KeyID != inviting.IDs()[0] || !peer.Until.Equal(token.Until) {
			t.Errorf("the newcomer is %+v, %v", peer, err)
		}
	}
}

func TestAnExpiredTokenIsRefusedWithWords(t *testing.T) {
	keys := testKeys(t, "a")
	until := time.Unix(1_800_000_000, 0)
	token := mustParseToken(t, keys.Invite(n3, until))
	// The handshake succeeds, so that the member can send the words.
	chain, serverErr, clientErr := connect(t, ServerConfig(source(keys), n1), token.ClientConfig())
	if serverErr != nil || clientErr != nil {
		t.Fatal(serverErr, clientErr)
	}
	if _, err := keys.Identify(chain, until.Add(leeway)); err != nil {
		t.Errorf("within the leeway: %v", err)
	}
	peer, err := keys.Identify(chain, until.Add(leeway+time.Second))
	wantError(t, err, ErrExpired, "the one for n3-00000003 was good until 2027-01-15T08:00:00Z, and this member's clock says 2027-01-15T08:05:01Z")
	if peer != (Peer{}) {
		t.Errorf("an expired token identifies %+v", peer)
	}
}

func TestATokenOfAClockThatWasAheadDoesNotLastLonger(t *testing.T) {
	keys, made := testKeys(t, "a"), time.Unix(1_800_000_000, 0)
	token := mustParseToken(t, keys.Invite(n3, made.Add(TokenLifetime)))
	chain, _, _ := connect(t, ServerConfig(source(keys), n1), token.ClientConfig())
	if _, err := keys.Identify(chain, made.Add(-leeway)); err != nil {
		t.Errorf("within the leeway: %v", err)
	}
	_, err := keys.Identify(chain, made.AddDate(-2, 0, 0))
	wantError(t, err, ErrExpired, "was made at 2027-01-15T08:00:00Z, and this member's clock says 2025-01-15T08:00:00Z")
}

func TestATokenWorksInItsClusterOnly(t *testing.T) {
	ours, theirs := testKeys(t, "a"), testKeys(t, "b")
	token := mustParseToken(t, ours.Invite(n3, time.Now().Add(time.Hour)))
	_, _, err := connect(t, ServerConfig(source(theirs), n1), token.ClientConfig())
	wantError(t, err, ErrUnknownKey, "another cluster")

	careless := token.ClientConfig()
	careless.VerifyConnection = nil
	_, err, _ = connect(t, ServerConfig(source(theirs), n1), careless)
	wantError(t, err, ErrUnknownKey, "the join token for "+n3)
}

func TestATokenMakesNobodyAMember(t *testing.T) {
	keys := testKeys(t, "a")
	token := mustParseToken(t, keys.Invite(n3, time.Now().Add(time.Hour)))
	private := newcomerKey(keys.tokenSecret(keys.all[0], n3, token.Until))
	_, never := always()
	for _, c := range []struct {
		purpose, id string
		until       time.Time
	}{
		{forMember, n3, never},
		{forNewcomer, n2, token.Until},                  // another id
		{forNewcomer, n3, token.Until.Add(time.Second)}, // a later expiry
		{forNewcomer, n3, never},
	} {
		forged, err := selfSigned(c.purpose, c.id, c.until, private)
		if err != nil {
			t.Fatal(err)
		}
		client := token.ClientConfig()
		client.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &forged, nil }
		_, err, _ = connect(t, ServerConfig(source(keys), n1), client)
		wantError(t, err, ErrUnknownKey, c.id)
	}

	server := ServerConfig(source(keys), n3)
	server.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return token.certificate, nil }
	_, _, err := connect(t, server, ClientConfig(source(keys), n1, n3))
	wantError(t, err, ErrNoMember, "has only a join token")
	other := mustParseToken(t, keys.Invite(n2, token.Until))
	_, _, err = connect(t, server, other.ClientConfig())
	wantError(t, err, ErrUnknownKey, "")
}

func TestTokensAreEasyToPaste(t *testing.T) {
	keys := testKeys(t, "a")
	for _, name := range []string{"a", strings.Repeat("n", memberid.MaxNameBytes)} {
		text := keys.Invite(name+"-4f2a90c1", time.Date(2099, 1, 1, 0, 0, 0, 0, time.UTC))
		if len(text) < 60 || len(text) > 100 {
			t.Errorf("%s has %d characters", text, len(text))
		}
		wrapped := " " + text[:40] + "\r\n  " + text[40:] + "\n"
		if token := mustParseToken(t, wrapped); memberid.Name(token.ID) != name || token.Until.Year() != 2099 {
			t.Errorf("%q is for %s until %v", wrapped, token.ID, token.Until)
		}
	}
}

func TestABrokenTokenIsExplained(t *testing.T) {
	keys := testKeys(t, "a")
	text := keys.Invite(n2, time.Unix(1_800_000_000, 0))
	for _, c := range []struct{ text, part string }{
		{"", "not a join token"},
		{string(keys.Text()), "not a join token"},
		{text[5:], "not a join token"},
		{n2, "cut off: 56 of its 67 characters are missing"},
		{text[:len(text)-1], "cut off: 1 of its 68 characters are missing"},
		{text + "A", "typo"},
		{strings.Replace(text, "n2", "n3", 1), "typo"},
	} {
		_, err := ParseToken(c.text)
		wantError(t, err, nil, c.part)
	}
	for i := len(n2) + 1; i < len(text); i++ {
		_, err := ParseToken(replaceAt(text, i))
		wantError(t, err, nil, "typo")
	}
}

func FuzzParseToken(f *testing.F) {
	keys, err := New(strings.NewReader(strings.Repeat("x", secretBytes)))
	if err != nil {
		f.Fatal(err)
	}
	f.Add(keys.Invite(n2, time.Unix(1_800_000_000, 0)))
	f.Add(n2 + ".")
	f.Fuzz(func(t *testing.T, text string) {
		token, err := ParseToken(text)
		if err != nil {
			return
		}
		if !memberid.Valid(token.ID) || token.ClientConfig() == nil {
			t.Errorf("%q is for %q", text, token.ID)
		}
	})
}

func TestATokenWorksInItsScopeOnly(t *testing.T) {
	keys, scopes := testKeys(t, "a"), []string{"", "first", "second"}
	for _, made := range scopes {
		token := mustParseToken(t, keys.WithJoinScope(made).Invite(n3, time.Now().Add(time.Hour)))
		for _, shown := range scopes {
			_, err, _ := connect(t, ServerConfig(source(keys.WithJoinScope(shown)), n1), token.ClientConfig())
			if (err == nil) != (made == shown) {
				t.Errorf("made in %q, shown in %q: %v", made, shown, err)
			}
		}
	}
}
