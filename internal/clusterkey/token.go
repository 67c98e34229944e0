package clusterkey

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"time"

	"lockd/internal/memberid"
)

// Token lets a newcomer join a cluster as one member, until a time. It does not tell
// the cluster key.
type Token struct {
	// ID is the id that the newcomer will have.
	ID string
	// Until is when the token expires, by the clocks of the members.
	Until time.Time

	pin pin
	// The pointer keeps the secret out of a log that prints a Token with %v.
	certificate *tls.Certificate
}

// A token is written as the member's id, a dot and these bytes in base64url: the expiry
// in seconds since 1970, the secret, the pin, and a checksum of the id and all that.
const (
	expiryBytes      = 5
	tokenSecretBytes = 16
	checksumBytes    = 5
	tokenBytes       = expiryBytes + tokenSecretBytes + len(pin{}) + checksumBytes
)

// WithJoinScope returns the same keys, which make and accept only join tokens of that scope. Keys that
// were just read have the empty scope.
func (k *Keys) WithJoinScope(scope string) *Keys { return &Keys{all: k.all, joinScope: scope} }

// Invite returns the text of a token with which a newcomer can join as the member id, at
// any member that accepts the first key. The token expires at until, by the clock of
// that member. Nothing is stored for it.
//
// The text begins with the id and has 60 to 100 characters. It panics if id is not valid.
func (k *Keys) Invite(id string, until time.Time) string {
	if !memberid.Valid(id) {
		panic(fmt.Sprintf("clusterkey: invite %q, which is not a member id", id))
	}
	key := k.all[0]
	b := binary.BigEndian.AppendUint64(nil, uint64(until.Unix()))[8-expiryBytes:]
	b = append(b, k.tokenSecret(key, id, until)...)
	b = append(b, key.pin[:]...)
	b = append(b, checksum(id, b)...)
	return id + "." + encoding.EncodeToString(b)
}

func checksum(id string, b []byte) []byte {
	sum := sha256.Sum256(append([]byte(id), b...))
	return sum[:checksumBytes]
}

// tokenSecret returns the secret in a token of key for the member id that expires at until.
func (k *Keys) tokenSecret(key *key, id string, until time.Time) []byte {
	purpose := fmt.Sprintf("join token %s %d", id, until.Unix())
	if k.joinScope != "" {
		purpose += " " + k.joinScope
	}
	return derive(key.secret, purpose, tokenSecretBytes)
}

// newcomerKey returns the private key of the certificate that a newcomer shows.
func newcomerKey(tokenSecret []byte) ed25519.PrivateKey {
	return ed25519.NewKeyFromSeed(derive(tokenSecret, "newcomer", ed25519.SeedSize))
}

// ParseToken reads the text of a token. It ignores white space, which a terminal may have
// added. An expired token is no error, because the clock of the members counts.
func ParseToken(text string) (*Token, error) {
	text = strings.Join(strings.Fields(strings.TrimPrefix(text, "\ufeff")), "") // $(cat FILE) keeps a byte order mark
	id, rest, _ := strings.Cut(text, ".")
	if !memberid.Valid(id) {
		return nil, errors.New("not a join token: it begins with the id of the new member, such as n2-4f2a90c1, and a dot")
	}
	missing := encoding.EncodedLen(tokenBytes) - len(rest)
	if missing > 0 {
		return nil, fmt.Errorf("the join token is cut off: %d of its %d characters are missing", missing, len(text)+missing)
	}
	b, err := encoding.DecodeString(rest)
	if missing < 0 || err != nil || !bytes.Equal(checksum(id, b[:tokenBytes-checksumBytes]), b[tokenBytes-checksumBytes:]) {
		return nil, errors.New("the join token has a typo: copy it again")
	}
	seconds := binary.BigEndian.Uint64(append(make([]byte, 8-expiryBytes), b[:expiryBytes]...))
	t := &Token{ID: id, Until: time.Unix(int64(seconds), 0)}
	b = b[expiryBytes:]
	copy(t.pin[:], b[tokenSecretBytes:])
	certificate, err := selfSigned(forNewcomer, id, t.Until, newcomerKey(b[:tokenSecretBytes]))
	if err != nil {
		return nil, err
	}
	t.certificate = &certificate
	return t, nil
}

// HaveMade reports whether one of the keys has made the token, which may have expired.
func (k *Keys) HaveMade(t *Token) bool {
	_, err := k.identify([]*x509.Certificate{t.certificate.Leaf})
	return err == nil
}

// ClientConfig returns the TLS configuration with which the newcomer connects to any
// member. The handshake fails with an error that wraps ErrUnknownKey or ErrNoMember if
// the other side does not have the cluster key that made the token.
func (t *Token) ClientConfig() *tls.Config {
	return &tls.Config{
		MinVersion:         tls.VersionTLS13,
		ServerName:         t.pin.keyID(), // see Keys.named
		InsecureSkipVerify: true,          // VerifyConnection does it, without a clock
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return t.certificate, nil
		},
		VerifyConnection: func(state tls.ConnectionState) error {
			_, public, err := checkForm(state.PeerCertificates)
			if err == nil && pinOf(public) != t.pin {
				err = fmt.Errorf("%w: this is a member of another cluster, or its key was changed after the token was made", ErrUnknownKey)
			}
			return err
		},
	}
}
