package textfile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// maxFileBytes limits a file. The largest that people use is a bundle of all public CAs.
const maxFileBytes = 4 << 20

const byteOrderMark = "\ufeff"

// ErrNotText is wrapped by each error about the encoding of a text.
var ErrNotText = errors.New("save the file as UTF-8")

// ReadFile returns the decoded text of the file at path, which may be a pipe. Its errors name path.
func ReadFile(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	raw, err := io.ReadAll(io.LimitReader(file, maxFileBytes+1))
	if err != nil {
		return nil, err
	}
	if len(raw) > maxFileBytes {
		return nil, fmt.Errorf("%s is too large: at most %d bytes are allowed", path, maxFileBytes)
	}
	text, err := Decode(raw)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return text, nil
}

// ReadLine returns the first line of r that is not blank, decoded and without the white space around
// it, or "" if there is none. It does not wait for input after that line. The caller limits r.
func ReadLine(r io.Reader) (string, error) {
	lines := bufio.NewScanner(transform.NewReader(r, unicode.BOMOverride(transform.Nop)))
	for lines.Scan() {
		line := bytes.TrimSpace(normalize(lines.Bytes()))
		if bytes.ContainsAny(line, "\x00\ufffd") {
			return "", fmt.Errorf("the line is not valid text: %w", ErrNotText)
		}
		if len(line) > 0 {
			return string(line), nil
		}
	}
	return "", lines.Err()
}

// Decode returns raw as UTF-8 in which a line feed ends each line but perhaps the last. It drops a
// byte order mark at the beginning of any line, because people join files with cat.
//
// raw must be UTF-8, or UTF-16 with a byte order mark. Otherwise the error wraps ErrNotText.
func Decode(raw []byte) ([]byte, error) {
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), raw)
	if err != nil {
		return nil, err
	}
	text = normalize(text)

	// BOMOverride refuses nothing. UTF-32, and UTF-16 without a byte order mark, come out with zero bytes.
	forbidden := "\x00"
	if !utf8.Valid(raw) {
		forbidden += "\ufffd" // stands for broken UTF-16, and also matches invalid UTF-8
		if appendedLine.Match(raw) {
			return nil, fmt.Errorf("the text mixes UTF-16 and UTF-8: %w", ErrNotText)
		}
	}
	if at := bytes.IndexAny(text, forbidden); at >= 0 {
		line := bytes.Count(text[:at], []byte("\n")) + 1
		return nil, fmt.Errorf("line %d is not valid text: %w", line, ErrNotText)
	}
	return text, nil
}

// appendedLine matches a line of ASCII that a shell has appended to UTF-16. It would decode to valid but
// meaningless characters, and a certificate or a row of an inventory would silently be lost.
var appendedLine = regexp.MustCompile(`(\n\x00|\x00\n)[\t\r\n -~]{8,}\n`)

func normalize(text []byte) []byte {
	for _, change := range [][2]string{{"\r\n", "\n"}, {"\r", "\n"}, {"\n" + byteOrderMark, "\n"}} {
		if bytes.Contains(text, []byte(change[0])) { // clients read their token for each request
			text = bytes.ReplaceAll(text, []byte(change[0]), []byte(change[1]))
		}
	}
	return bytes.TrimLeft(text, byteOrderMark)
}
