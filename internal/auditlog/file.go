package auditlog

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"strings"
)

const byteOrderMark = "\ufeff"

var errNotText = errors.New("this is not text: unpack it, or save the file as UTF-8. " +
	"Only gzip is read, and only if the name ends in .gz")

// File is one audit log, or one part of a rotated one.
type File struct {
	// Name ends in .gz if the file is compressed with gzip.
	Name   string
	Reader io.Reader
}

// text returns the lines of f. It returns an error if f is not text, so that Verify does not call an intact
// file changed.
func (f File) text() (io.Reader, error) {
	content := f.Reader
	if strings.HasSuffix(f.Name, ".gz") {
		unzipped, err := gzip.NewReader(content)
		if err != nil {
			return nil, fmt.Errorf("the name ends in .gz, but the file is not gzip: %w", err)
		}
		content = unzipped
	}
	text := bufio.NewReader(content)
	head, err := text.Peek(headBytes)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	if !isText(head) {
		return nil, errNotText
	}
	if bytes.HasPrefix(head, []byte(byteOrderMark)) {
		_, _ = text.Discard(len(byteOrderMark)) // it cannot fail after Peek
	}
	return text, nil
}

// isText reports whether the beginning of a file is free of control characters. A file that begins like a
// record is a log in any case, and Verify reports its damaged lines.
func isText(head []byte) bool {
	head = bytes.TrimLeft(head, "\x00") // a power cut can leave zeros in place of what was not synced
	isControl := func(r rune) bool { return r < ' ' && !strings.ContainsRune("\t\r\n", r) }
	return bytes.HasPrefix(head, []byte(`{"`)) || !bytes.ContainsFunc(head, isControl)
}
