package backup

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"
)

const magic = "lockd backup\n"

// ErrDamaged is wrapped by the error for a file that is not as Write has made it.
var ErrDamaged = errors.New("damaged, cut short, or not a lockd backup")

// Info describes a backup.
type Info struct {
	Cluster string `json:"cluster"`
	// Node has written the backup, with that Version of lockd.
	Node    string    `json:"node"`
	Version string    `json:"version"`
	TakenAt time.Time `json:"taken_at"`
	// Index is the last log entry in the backup, and Level the one that the log had reached.
	Index        uint64 `json:"index"`
	Level        uint32 `json:"level"`
	HighestToken uint64 `json:"highest_token"`
	Holds        int    `json:"holds"`
	Sessions     int    `json:"sessions"`
	Users        int    `json:"users"`
	// KeyIDs identify the cluster keys that the node had, and are not secret. Backups of 0.9.0 lack them.
	KeyIDs []string `json:"key_ids,omitempty"`
}

// Write writes a backup.
func Write(to io.Writer, info Info, snapshot func(io.Writer) error) error {
	sum := sha256.New()
	summed := io.MultiWriter(to, sum)
	description, err := json.Marshal(info)
	if err == nil {
		_, err = fmt.Fprintf(summed, "%s%s\n", magic, description)
	}
	if err == nil {
		err = snapshot(summed)
	}
	if err == nil {
		_, err = to.Write(sum.Sum(nil))
	}
	return err
}

// Open opens the backup at path. "-" stands for stdin, unless a file has that name.
func Open(path string) (*os.File, error) {
	file, err := os.Open(path)
	if path == "-" && errors.Is(err, fs.ErrNotExist) {
		return os.Stdin, nil
	}
	return file, err
}

// Read verifies the whole file. The snapshot can be read until the file is closed.
//
// A backup may have any size, but Read refuses any other file after its first bytes.
func Read(from *os.File) (info Info, snapshot io.Reader, err error) {
	damaged := fmt.Errorf("%s is %w; `lockctl snapshot save` makes one", from.Name(), ErrDamaged)
	var file io.ReaderAt = from
	size, err := from.Seek(0, io.SeekEnd)
	isPipe := err != nil
	var start io.Reader = io.NewSectionReader(from, 0, size)
	if isPipe {
		start = from
	}
	var head bytes.Buffer
	if _, err := head.ReadFrom(io.LimitReader(start, int64(len(magic)))); err != nil {
		return info, nil, err
	}
	if head.String() != magic {
		return info, nil, damaged
	}
	if isPipe { // a backup is read twice, so that of a pipe stays in memory
		whole, err := io.ReadAll(io.MultiReader(&head, from))
		if err != nil {
			return info, nil, err
		}
		file, size = bytes.NewReader(whole), int64(len(whole))
	}
	size = max(0, size-sha256.Size)
	sum, stored := sha256.New(), make([]byte, sha256.Size)
	if _, err := io.Copy(sum, io.NewSectionReader(file, 0, size)); err != nil {
		return info, nil, err
	}
	// A file that ends too early does not compare equal.
	_, sumErr := file.ReadAt(stored, size)
	content := bufio.NewReader(io.NewSectionReader(file, 0, size))
	_, firstErr := content.Discard(len(magic))
	description, err := content.ReadSlice('\n')
	if failed := new(fs.PathError); errors.As(errors.Join(sumErr, firstErr, err), &failed) {
		return info, nil, failed
	}
	if !bytes.Equal(stored, sum.Sum(nil)) || json.Unmarshal(description, &info) != nil {
		return info, nil, damaged
	}
	return info, content, nil
}
