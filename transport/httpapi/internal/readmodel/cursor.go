package readmodel

import (
	"fmt"
	"strconv"
	"strings"

	"lockd/gate"
)

// cursorText is the form in which clients get a place in the lists of a name.
func cursorText(c gate.Cursor) string {
	if c == (gate.Cursor{}) {
		return ""
	}
	return fmt.Sprintf("%d-%d-%d", c.Holder, c.Waiter.Turn, c.Waiter.Ahead)
}

// ParseCursor reads a place in the lists of a name.
func ParseCursor(text string) (c gate.Cursor, ok bool) {
	parts := strings.Split(text, "-")
	if len(parts) != 3 {
		return gate.Cursor{}, false
	}
	var errs [3]error
	c.Holder, errs[0] = strconv.ParseUint(parts[0], 10, 64)
	c.Waiter.Turn, errs[1] = strconv.ParseUint(parts[1], 10, 64)
	c.Waiter.Ahead, errs[2] = strconv.ParseUint(parts[2], 10, 64)
	return c, errs == [3]error{}
}

// nameCursorText is the form in which clients get a place in the holds of a run: the last
// name before it, with its kind.
func nameCursorText(n gate.Name) string {
	key, ref := keyAndRef(n)
	if key != "" {
		return "key:" + key
	}
	return "ref:" + ref
}

// ParseNameCursor reads a place in the holds of a run.
func ParseNameCursor(text string) (n gate.Name, ok bool) {
	kind, name, found := strings.Cut(text, ":")
	switch {
	case found && kind == "key":
		return gate.Name{Kind: gate.Key, Text: name}, true
	case found && kind == "ref":
		return gate.Name{Kind: gate.Reference, Text: name}, true
	}
	return gate.Name{}, false
}
