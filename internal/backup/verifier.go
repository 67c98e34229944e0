package backup

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"hash"
)

// A Verifier checks the sum of a backup that is written to it.
type Verifier struct {
	sum hash.Hash
	// tail has the last bytes, which may be the stored sum.
	tail []byte
}

// NewVerifier returns a Verifier for one backup.
func NewVerifier() *Verifier { return &Verifier{sum: sha256.New()} }

func (v *Verifier) Write(b []byte) (int, error) {
	v.tail = append(v.tail, b...)
	content := max(0, len(v.tail)-sha256.Size)
	v.sum.Write(v.tail[:content])
	v.tail = append(v.tail[:0], v.tail[content:]...)
	return len(b), nil
}

// Err returns an error that wraps ErrDamaged unless a whole backup was written.
func (v *Verifier) Err() error {
	if !bytes.Equal(v.tail, v.sum.Sum(nil)) {
		return fmt.Errorf("what the node has sent is %w", ErrDamaged)
	}
	return nil
}
