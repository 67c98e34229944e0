package textfiletest

import (
	"strings"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

// Forms returns text in each encoding, with and without a byte order mark, and with each kind of line
// end. The keys describe the forms. text is UTF-8 and ends with a line feed.
func Forms(text string) map[string][]byte {
	forms := make(map[string][]byte)
	for name, e := range map[string]encoding.Encoding{
		"UTF-8":    unicode.UTF8,
		"UTF-16LE": unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM),
		"UTF-16BE": unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM),
		"UTF-32LE": utf32.UTF32(utf32.LittleEndian, utf32.IgnoreBOM),
		"UTF-32BE": utf32.UTF32(utf32.BigEndian, utf32.IgnoreBOM),
	} {
		for ends, lines := range map[string]string{
			"LF":              text,
			"CRLF":            strings.ReplaceAll(text, "\n", "\r\n"),
			"CR":              strings.ReplaceAll(text, "\n", "\r"),
			"no last LF":      strings.TrimSuffix(text, "\n"),
			"trailing blanks": strings.ReplaceAll(text, "\n", " \t\n") + "\t\n\n",
		} {
			for mark, prefix := range map[string]string{"": "", " BOM": "\ufeff"} {
				raw, err := e.NewEncoder().Bytes([]byte(prefix + lines))
				if err != nil {
					panic("textfiletest: " + err.Error())
				}
				forms[name+mark+", "+ends] = raw
			}
		}
	}
	return forms
}
