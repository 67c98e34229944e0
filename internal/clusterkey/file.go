package clusterkey

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"

	"lockd/internal/atomicfile"
	"lockd/internal/textfile"
)

// ReadFile reads a key file. It refuses a file that other users may read.
func ReadFile(path string) (*Keys, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	status, err := file.Stat()
	if err != nil {
		return nil, err
	}
	owner := status.Sys().(*syscall.Stat_t).Uid
	if !isPrivate(status.Mode(), owner) {
		return nil, fmt.Errorf("other users may read the cluster key %s (mode %#o): run chmod 600 %[1]s, and make a new key if somebody could have read it",
			path, status.Mode().Perm())
	}
	text, err := io.ReadAll(io.LimitReader(file, maxFileBytes+1))
	if err != nil {
		return nil, err
	}
	if len(text) > maxFileBytes {
		return nil, fmt.Errorf("%s has more than %d bytes, so it is not a key file", path, maxFileBytes)
	}
	keys, err := parseSaved(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return keys, nil
}

// parseSaved parses a key file as an editor may have saved it. A file that is valid as it stands is not
// decoded: a carriage return in a comment would become a line end and uncover the key after it, and the
// node could then sign with a key that the other members do not accept.
func parseSaved(raw []byte) (*Keys, error) {
	if keys, err := Parse(raw); err == nil {
		return keys, nil
	}
	text, err := textfile.Decode(raw)
	if err != nil {
		return nil, err
	}
	return Parse(text)
}

// isPrivate reports whether only the owner may read a file. The group of a file that
// belongs to root may read it, too: this is how containers and configuration management
// hand a secret to a service. PostgreSQL has the same rule for ssl_key_file.
func isPrivate(mode fs.FileMode, owner uint32) bool {
	allowed := fs.FileMode(0o700)
	if owner == 0 {
		allowed = 0o740
	}
	return mode.Perm()&^allowed == 0
}

// WriteFile makes the keys the content of the file path, which only this user may read.
// After a crash the file has the old content or the new one. A symbolic link at path is
// replaced and not followed.
func (k *Keys) WriteFile(path string) error { return atomicfile.Replace(path, k.Text()) }
