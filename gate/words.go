package gate

import (
	"iter"
	"strings"
)

// A label with several values is one text, such as "android usb". The condition KEY~=WORD asks for one of its
// words (rule 26). In a Selector it stands among the required pairs, with wordMark at the end of its key.

const (
	wordMark       = "~"
	wordSeparators = " ,"
)

func wordsOf(value string) iter.Seq[string] {
	return strings.FieldsFuncSeq(value, func(r rune) bool { return strings.ContainsRune(wordSeparators, r) })
}

// cutWordCondition splits KEY~=WORD. ok is false for KEY=VALUE, whatever the value contains.
func cutWordCondition(condition string) (key, word string, ok bool) {
	key, word, _ = strings.Cut(condition, "=")
	key, ok = strings.CutSuffix(key, wordMark)
	return key, word, ok
}

func wordCondition(key, word string) string { return key + wordMark + "=" + word }

// valueOf returns the value of a label, or "".
func (l Labels) valueOf(key string) string {
	_, rest, _ := strings.Cut(string(l), "\n"+key+"=")
	value, _, _ := strings.Cut(rest, "\n")
	return value
}

// contain reports whether the labels contain the pair or the word in line, which includes both its line breaks.
func (l Labels) contain(line string) bool {
	key, wanted, isWord := cutWordCondition(line[1 : len(line)-1])
	if !isWord {
		return strings.Contains(string(l), line)
	}
	for word := range wordsOf(l.valueOf(key)) {
		if word == wanted {
			return true
		}
	}
	return false
}

// AsksForWords reports whether a condition has the form KEY~=WORD, which needs level 4.
func (w Selector) AsksForWords() bool {
	for line := range splitLines(string(w)) {
		if _, _, isWord := cutWordCondition(line); isWord {
			return true
		}
	}
	return false
}
