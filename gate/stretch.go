package gate

import (
	"slices"
	"strings"
)

// A Stretch is gone through name by name, and at each name in the order of the queue.

// from returns the stretch, to go on with the first request at text.
func (x Stretch) from(text string) Stretch {
	x.From = text
	x.After = Place{}
	return x
}

// nextName returns the name of the stretch that follows From and has requests. next is that of an index of requests.
func (x Stretch) nextName(next func(from string) (string, bool)) (text string, found bool) {
	if !x.Tree {
		return "", false
	}
	from := textAfter(x.From)
	if x.From == x.Name.Text {
		from = x.From + "/"
	}
	text, found = next(from)
	return text, found && strings.HasPrefix(text, x.Name.Text+"/")
}

// isAtFirstNameOf reports whether r, which is listed at From, has no earlier name in the stretch.
func (x Stretch) isAtFirstNameOf(r *Request) bool {
	i := slices.IndexFunc(r.Wants, func(w Want) bool {
		isBelow := x.Tree && isInside(w.Name, x.Name)
		return isBelow || w.Name == x.Name
	})
	return r.Wants[i].Name.Text == x.From
}
