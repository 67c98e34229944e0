package textfile

import (
	"bytes"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Explain takes the error of parsing the decoded text of the file name. It adds the first line that is
// not text or has a character that Retype would replace, if there is one. It returns nil if err is nil.
func Explain(name string, text []byte, err error) error {
	if err == nil {
		return nil
	}
	if number, problem := Check(text); number > 0 {
		return fmt.Errorf("%w (line %d of %s %s)", err, number, name, problem)
	}
	for i, line := range strings.Split(string(text), "\n") {
		if _, found := Retype(line); found != "" {
			return fmt.Errorf("%w (line %d of %s contains %s)", err, i+1, name, found)
		}
	}
	return err
}

// Check returns the number of the first line of decoded text that has invalid UTF-8 or a control
// character, or 0. problem continues a sentence that begins with "the line".
func Check(text []byte) (number int, problem string) {
	isControl := func(r rune) bool { return unicode.IsControl(r) && !unicode.IsSpace(r) }
	for line := range bytes.Lines(text) {
		number++
		switch at := bytes.IndexFunc(line, isControl); {
		case bytes.IndexByte(line, 0) >= 0:
			return number, "contains zero bytes, as binary data or a part in UTF-16 does: " + saveAsUTF8
		case !utf8.Valid(line):
			return number, "is neither UTF-8 nor UTF-16: " + saveAsUTF8
		case at >= 0:
			r, _ := utf8.DecodeRune(line[at:])
			return number, fmt.Sprintf("contains the control character %U: delete it", r)
		}
	}
	return 0, ""
}

// Retype replaces the characters that word processors and web pages put in place of ASCII. found names
// the first of them, such as "a curly quote (U+201C)", or is empty if there is none.
func Retype(text string) (typed, found string) {
	typed = strings.Map(func(r rune) rune {
		plain, name := lookalike(r)
		if found == "" && name != "" {
			found = fmt.Sprintf("%s (%U)", name, r)
		}
		return plain
	}, text)
	return typed, found
}

// lookalike returns the character that r looks like, or -1 if r is invisible, and a name for r. It
// returns r and no name for an ordinary character.
func lookalike(r rune) (plain rune, name string) {
	switch {
	case r < utf8.RuneSelf:
		return r, ""
	case strings.ContainsRune("“”„«»", r):
		return '"', "a curly quote"
	case strings.ContainsRune("‘’‚", r):
		return '\'', "a curly quote"
	case r == '\u00a0' || r == '\u202f':
		return ' ', "a non-breaking space"
	case unicode.Is(unicode.Zs, r):
		return ' ', "a typographic space"
	case unicode.Is(unicode.Pd, r) || r == '−':
		return '-', "a typographic dash"
	case r == '：':
		return ':', "a full-width colon"
	case unicode.Is(unicode.Cf, r):
		return -1, "an invisible character"
	}
	return r, ""
}

// ParseBool reads true, yes, on and 1, or false, no, off and 0, in any case. The first letter is enough
// for true, false, yes and no. ok is false for other text.
func ParseBool(text string) (value, ok bool) {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "true", "t", "yes", "y", "on", "1":
		return true, true
	case "false", "f", "no", "n", "off", "0":
		return false, true
	}
	return false, false
}
