package textfile

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"unicode/utf16"
	"unicode/utf8"
)

// maxFileBytes limits a file. The largest that people use is a bundle of all public CAs.
const maxFileBytes = 4 << 20

const (
	byteOrderMark = "\ufeff"
	saveAsUTF8    = "save the file as UTF-8"
)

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
	var raw []byte
	for input := bufio.NewReader(r); ; {
		b, err := input.ReadByte()
		atEOF := errors.Is(err, io.EOF)
		if err != nil && !atEOF {
			return "", err
		}
		if !atEOF {
			raw = append(raw, b)
			// In little-endian text, zeros follow the byte of a line feed.
			if !bytes.HasSuffix(bytes.TrimRight(raw, "\x00"), []byte("\n")) || len(raw)%detect(raw).width != 0 {
				continue
			}
		}
		text, err := Decode(raw)
		if text = bytes.TrimSpace(text); err != nil || len(text) > 0 || atEOF {
			return string(text), err
		}
	}
}

// Decode returns raw as UTF-8 in which a line feed ends each line but perhaps the last. It drops a
// byte order mark at the beginning of any line, because people join files with cat. The result may
// share memory with raw.
//
// Decode returns an error that names the line if UTF-16 or UTF-32 is broken. It leaves invalid UTF-8
// as it is, because such bytes do no harm in a comment or between two certificates.
func Decode(raw []byte) ([]byte, error) {
	e := detect(raw)
	if e.width == 1 {
		return normalize(raw), nil
	}
	var text []byte
	for len(raw) > 0 {
		if bytes.HasSuffix(text, []byte("\n")) && asciiLine.Match(raw) {
			return nil, fmt.Errorf("line %d is UTF-8, but the lines before it are UTF-%d: %s",
				nextLine(text), 8*e.width, saveAsUTF8)
		}
		r, size := e.decodeRune(raw)
		if size == 0 {
			return nil, fmt.Errorf("line %d is cut off, or is not UTF-%d as the beginning is: %s",
				nextLine(text), 8*e.width, saveAsUTF8)
		}
		text, raw = utf8.AppendRune(text, r), raw[size:]
	}
	return normalize(text), nil
}

// asciiLine matches a line that a shell has appended. In UTF-16, each ASCII character has a zero byte.
var asciiLine = regexp.MustCompile(`^[\t\r\n -~]{8,}\n`)

// nextLine returns the number of the line in which the character after text stands.
func nextLine(text []byte) int { return bytes.Count(normalize(text), []byte("\n")) + 1 }

func normalize(text []byte) []byte {
	for _, change := range [][2]string{{"\r\n", "\n"}, {"\r", "\n"}, {"\n" + byteOrderMark, "\n"}} {
		if bytes.Contains(text, []byte(change[0])) { // clients read their token for each request
			text = bytes.ReplaceAll(text, []byte(change[0]), []byte(change[1]))
		}
	}
	return bytes.TrimLeft(text, byteOrderMark)
}

// An encoding is UTF-8, UTF-16 or UTF-32.
type encoding struct {
	// width is the size of a code unit in bytes.
	width int
	order binary.ByteOrder
}

// detect returns the encoding in which raw begins with a byte order mark or with a character of
// Latin-1, as YAML 1.2 does (section 5.2).
func detect(raw []byte) encoding {
	for _, e := range []encoding{
		{4, binary.LittleEndian}, {4, binary.BigEndian}, {2, binary.LittleEndian}, {2, binary.BigEndian},
	} {
		if r, _ := e.decodeRune(raw); r == '\ufeff' || r > 0 && r <= 0xff {
			return e
		}
	}
	return encoding{width: 1}
}

// decodeRune returns the first character of UTF-16 or UTF-32 and its size, or zeros if it is broken.
func (e encoding) decodeRune(raw []byte) (r rune, size int) {
	switch {
	case len(raw) < e.width:
		return 0, 0
	case e.width == 4:
		r, size = rune(e.order.Uint32(raw)), 4
	default:
		r, size = rune(e.order.Uint16(raw)), 2
		if utf16.IsSurrogate(r) && len(raw) >= 4 {
			if pair := utf16.DecodeRune(r, rune(e.order.Uint16(raw[2:]))); pair != utf8.RuneError {
				r, size = pair, 4
			}
		}
	}
	if !utf8.ValidRune(r) {
		return 0, 0
	}
	return r, size
}
