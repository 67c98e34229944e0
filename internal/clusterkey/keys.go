package clusterkey

import (
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"strings"
)

// Keys are the cluster keys that a node accepts. The first one signs. Keys do not
// change, and all methods may be called from any goroutine.
type Keys struct {
	// The pointers keep the secrets out of a log that prints Keys with %v.
	all []*key
	// joinScope is what join tokens are bound to beside the key. It may be empty.
	joinScope string
}

// key is a cluster key and what follows from it.
type key struct {
	secret []byte
	// authority signs the certificates of members. It is also the private key of these
	// certificates: every member has it anyway.
	authority ed25519.PrivateKey
	pin       pin
}

// pin is a hash of the public key of a members' authority.
type pin [16]byte

// A key is written as keyPrefix, its id, a dot and the secret.
const (
	keyPrefix   = "lockd_key_"
	secretBytes = 32
	idDigits    = 8
)

// encoding is the text form of secrets. Strict finds a typing error in the last
// character.
var encoding = base64.RawURLEncoding.Strict()

// New returns a new key. It returns an error if random fails.
func New(random io.Reader) (*Keys, error) {
	secret := make([]byte, secretBytes)
	if _, err := io.ReadFull(random, secret); err != nil {
		return nil, fmt.Errorf("make a cluster key: %w", err)
	}
	return &Keys{all: []*key{newKey(secret)}}, nil
}

func newKey(secret []byte) *key {
	authority := ed25519.NewKeyFromSeed(derive(secret, "members' authority", ed25519.SeedSize))
	return &key{secret: secret, authority: authority, pin: pinOf(publicKey(authority))}
}

// derive returns a key for one purpose (RFC 5869, section 3.2: info binds a derived key
// to its use).
func derive(secret []byte, purpose string, length int) []byte {
	derived, err := hkdf.Key(sha256.New, secret, nil, "lockd "+purpose, length)
	if err != nil {
		panic(fmt.Sprintf("clusterkey: derive %d bytes: %v", length, err))
	}
	return derived
}

func publicKey(private ed25519.PrivateKey) ed25519.PublicKey {
	return private.Public().(ed25519.PublicKey)
}

func pinOf(public ed25519.PublicKey) pin {
	sum := sha256.Sum256(public)
	return pin(sum[:len(pin{})])
}

// keyID is the name of a key in logs and messages. It tells nothing about the secret.
func (p pin) keyID() string { return hex.EncodeToString(p[:idDigits/2]) }

// IDs returns the public ids of the keys, such as a91f03c2, in their order.
func (k *Keys) IDs() []string {
	ids := make([]string, len(k.all))
	for i, key := range k.all {
		ids[i] = key.pin.keyID()
	}
	return ids
}

// SignInKeys returns the secret keys with which nodes sign the cookies of the web page, in the order of the keys.
func (k *Keys) SignInKeys() [][]byte {
	derived := make([][]byte, len(k.all))
	for i, key := range k.all {
		derived[i] = derive(key.secret, "sign-ins", sha256.Size)
	}
	return derived
}

// Text returns the keys as a key file has them, one on each line. It is secret.
func (k *Keys) Text() []byte {
	var text strings.Builder
	for _, key := range k.all {
		fmt.Fprintf(&text, "%s%s.%s\n", keyPrefix, key.pin.keyID(), encoding.EncodeToString(key.secret))
	}
	return []byte(text.String())
}

// Parse reads the text of a key file: one key on each line, empty lines, and comments
// that begin with #. Its errors name the line and do not repeat what is secret.
func Parse(text []byte) (*Keys, error) {
	keys := new(Keys)
	number := 0
	for line := range strings.Lines(string(text)) {
		number++
		line, _, _ = strings.Cut(line, "#")
		if line = strings.TrimSpace(line); line == "" {
			continue
		}
		key, err := parseKey(line)
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", number, err)
		}
		keys.all = append(keys.all, key)
	}
	switch {
	case len(keys.all) == 0:
		return nil, errors.New("there is no cluster key in it")
	case len(keys.all) > maxKeys:
		return nil, fmt.Errorf("there are %d cluster keys in it, more than %d", len(keys.all), maxKeys)
	}
	return keys, nil
}

func parseKey(line string) (*key, error) {
	rest, found := strings.CutPrefix(line, keyPrefix)
	if !found {
		return nil, fmt.Errorf("not a cluster key, which begins with %s", keyPrefix)
	}
	const separator = 1
	if want := idDigits + separator + encoding.EncodedLen(secretBytes); len(rest) != want {
		return nil, fmt.Errorf("the cluster key has %d characters instead of %d", len(line), len(keyPrefix)+want)
	}
	id, text := rest[:idDigits], rest[idDigits:]
	secret, err := encoding.DecodeString(text[separator:])
	if err == nil && text[0] == '.' {
		if key := newKey(secret); key.pin.keyID() == id {
			return key, nil
		}
	}
	return nil, errors.New("the cluster key has a typo: its two parts do not belong together")
}
