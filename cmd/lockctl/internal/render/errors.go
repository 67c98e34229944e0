package render

import "strings"

// ErrorText returns the text of err without the prefixes by which the Go client marks its errors.
func ErrorText(err error) string { return withoutPrefixes(err.Error(), err) }

// withoutPrefixes removes a prefix only where err or one of its causes begins, so names and reasons stay whole.
func withoutPrefixes(text string, err error) string {
	if err == nil {
		return text
	}
	own := err.Error()
	for _, prefix := range []string{"client: ", "lockd: "} {
		if rest, found := strings.CutPrefix(own, prefix); found {
			text = strings.Replace(text, own, rest, 1)
		}
	}
	switch wrapper := err.(type) {
	case interface{ Unwrap() error }:
		text = withoutPrefixes(text, wrapper.Unwrap())
	case interface{ Unwrap() []error }:
		for _, cause := range wrapper.Unwrap() {
			text = withoutPrefixes(text, cause)
		}
	}
	return text
}
