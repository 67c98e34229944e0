package auditlog

import (
	"bufio"
	"bytes"
	"compress/bzip2"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
)

// otherFormats are those that Verify does not read, with the commands that do.
var otherFormats = []struct{ magic, name, command string }{
	{"\xfd7zXZ\x00", "compressed with xz", "xzcat"},
	{"\x28\xb5\x2f\xfd", "compressed with zstd", "zstdcat"},
	{"\x04\x22\x4d\x18", "compressed with lz4", "lz4cat"},
	{"PK\x03\x04", "compressed with zip", "unzip -p"},
	{"\xff\xfe", "in UTF-16", "iconv -f UTF-16 -t UTF-8"},
	{"\xfe\xff", "in UTF-16", "iconv -f UTF-16 -t UTF-8"},
}

const (
	byteOrderMark = "\ufeff"
	// A tar archive has tarMagic at tarMagicAt.
	tarMagic, tarMagicAt = "ustar", 257
)

// decompress returns the text of a file that rotations may have compressed, whatever its name. It returns
// an error for a known format that it cannot read, so that Verify does not call such a file changed.
func decompress(file io.Reader) (text io.Reader, err error) {
	for range maxLayers + 1 {
		buffered := bufio.NewReader(file)
		head, _ := buffered.Peek(512) // the next read repeats an error
		switch {
		case bytes.HasPrefix(head, []byte("\x1f\x8b")):
			if file, err = gzip.NewReader(buffered); err != nil {
				return nil, err
			}
		case bytes.HasPrefix(head, []byte("BZh")):
			file = bzip2.NewReader(buffered)
		case bytes.HasPrefix(head, []byte(byteOrderMark)):
			_, err = buffered.Discard(len(byteOrderMark))
			return buffered, err
		default:
			return buffered, checkFormat(head)
		}
	}
	return nil, fmt.Errorf("the file is compressed more than %d times", maxLayers)
}

// checkFormat returns an error if head begins a file of a format that Verify does not read.
func checkFormat(head []byte) error {
	for _, f := range otherFormats {
		if bytes.HasPrefix(head, []byte(f.magic)) {
			return fmt.Errorf("the file is %s; pass it as <(%s FILE)", f.name, f.command)
		}
	}
	// A line may contain the same letters there, but no zero byte.
	if len(head) > tarMagicAt && bytes.HasPrefix(head[tarMagicAt:], []byte(tarMagic)) && bytes.IndexByte(head, 0) >= 0 {
		return errors.New("the file is a tar archive; unpack it")
	}
	return nil
}
