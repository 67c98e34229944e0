package textfiletest

import (
	"strings"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
)

// Forms returns text in each encoding that lockd, lockctl and the Go client read, and with each kind of
// line end. The keys describe the forms. text is UTF-8 and ends with a line feed.
func Forms(text string) map[string][]byte {
	forms := make(map[string][]byte)
	for name, e := range map[string]encoding.Encoding{
		"UTF-8":        unicode.UTF8,
		"UTF-8 BOM":    unicode.UTF8BOM,
		"UTF-16LE BOM": unicode.UTF16(unicode.LittleEndian, unicode.UseBOM),
		"UTF-16BE BOM": unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
	} {
		for ends, lines := range map[string]string{
			"LF":              text,
			"CRLF":            strings.ReplaceAll(text, "\n", "\r\n"),
			"CR":              strings.ReplaceAll(text, "\n", "\r"),
			"no last LF":      strings.TrimSuffix(text, "\n"),
			"trailing blanks": strings.ReplaceAll(text, "\n", " \t\n") + "\t\n\n",
		} {
			raw, err := e.NewEncoder().Bytes([]byte(lines))
			if err != nil {
				panic("textfiletest: " + err.Error())
			}
			forms[name+", "+ends] = raw
		}
	}
	return forms
}
