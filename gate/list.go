package gate

import "strings"

// A List contains texts without control characters, each followed by a line break. Unlike a slice, it can be
// compared.
type List string

// With returns the list with text at its end.
func (l List) With(text string) List { return l + List(text) + "\n" }

// All yields the texts in order.
func (l List) All(yield func(string) bool) {
	for rest := string(l); rest != ""; {
		var text string
		text, rest, _ = strings.Cut(rest, "\n")
		if !yield(text) {
			return
		}
	}
}

// Has reports whether text is in the list.
func (l List) Has(text string) bool {
	for item := range l.All {
		if item == text {
			return true
		}
	}
	return false
}
