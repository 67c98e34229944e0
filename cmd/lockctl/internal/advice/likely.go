package advice

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"unicode"

	"github.com/xrash/smetrics"

	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// minMistypedWord is the length below which similar words, such as eu and us, are different on purpose.
const minMistypedWord = 4

func didYouMean(name string) string {
	if name == "" {
		return ""
	}
	return " Did you mean " + render.Name(name) + "?"
}

// likelyTrees returns where to look for the reference that was meant. The empty tree stands for all.
func likelyTrees(ref string) []string {
	lower := strings.ToLower(ref)
	abbreviated := fmt.Sprintf("%.*s", minMistypedWord, lower)
	return locks.Distinct([]string{"", path.Dir(ref), lower, abbreviated})
}

// likelyName returns the known name, or the tree above one, for which name is probably a mistake, or "".
func likelyName(name string, known []string) (meant string) {
	least := 0
	for _, other := range slices.Compact(slices.Sorted(slices.Values(known))) {
		for ; other != "." && other != "/"; other = path.Dir(other) {
			if !resembles(name, other) {
				continue
			}
			edits := smetrics.WagnerFischer(strings.ToLower(name), strings.ToLower(other), 1, 1, 1)
			if meant == "" || edits < least {
				meant, least = other, edits
			}
		}
	}
	return meant
}

// resembles reports whether name is known without its tree, or with other case, punctuation or spelling.
func resembles(name, known string) bool {
	a, b := nameWords(name), nameWords(known)
	return strings.HasSuffix(known, "/"+name) || strings.Join(a, "") == strings.Join(b, "") ||
		slices.EqualFunc(a, b, isSameWord)
}

func nameWords(name string) []string {
	return strings.FieldsFunc(strings.ToLower(name), func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r)
	})
}

// isSameWord allows one typo or an abbreviation. Numbered words, such as node1 and node2, must be equal.
func isSameWord(a, b string) bool {
	if len(a) > len(b) {
		a, b = b, a
	}
	if a == b || len(b) < minMistypedWord || strings.ContainsFunc(a+b, unicode.IsDigit) {
		return a == b
	}
	same := 0
	for same < len(a) && a[same] == b[same] {
		same++
	}
	isAbbreviated := same == len(a) && same >= minMistypedWord-1
	hasOtherEnding := same == len(a)-1 && same >= minMistypedWord // stage and staging
	isSwapped := same+1 < len(a) && b[same:] == string([]byte{a[same+1], a[same]})+a[same+2:]
	return isAbbreviated || hasOtherEnding || isSwapped || smetrics.WagnerFischer(a, b, 1, 1, 1) == 1
}
