package lazyregexp

import (
	"regexp"
	"sync"
)

// New returns a function that returns the compiled pattern, or panics if it is invalid. Any goroutine may call it.
func New(pattern string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(pattern) })
}
