package usertoken

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"strings"
)

// Prefix begins every token.
const Prefix = "lockd_"

const (
	secretBytes   = 32
	checksumBytes = 4
	// textBytes is the length of a token.
	textBytes = len(Prefix) + (secretBytes+checksumBytes)*4/3
)

// New returns a new token. It returns an error if random fails.
func New(random io.Reader) (string, error) {
	b := make([]byte, secretBytes, secretBytes+checksumBytes)
	if _, err := io.ReadFull(random, b); err != nil {
		return "", fmt.Errorf("make a token: %w", err)
	}
	b = binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b))
	return Prefix + base64.RawURLEncoding.EncodeToString(b), nil
}

// Hash returns the hash under which the cluster knows a token. It ignores white space around
// the token. If text is not a token, the error says why and does not repeat the text.
func Hash(text string) (hash [sha256.Size]byte, err error) {
	text = strings.TrimSpace(text)
	encoded, found := strings.CutPrefix(text, Prefix)
	if !found {
		return hash, errors.New("not a token: a token begins with " + Prefix)
	}
	if missing := textBytes - len(text); missing > 0 {
		return hash, fmt.Errorf("the token is cut off: %d of its %d characters are missing", missing, textBytes)
	}
	b, err := base64.RawURLEncoding.DecodeString(encoded) // skips line breaks
	if err != nil || len(text) != textBytes || len(b) != secretBytes+checksumBytes ||
		crc32.ChecksumIEEE(b[:secretBytes]) != binary.BigEndian.Uint32(b[secretBytes:]) {
		return hash, errors.New("the token has a typo: copy it again")
	}
	return sha256.Sum256(b[:secretBytes]), nil
}
