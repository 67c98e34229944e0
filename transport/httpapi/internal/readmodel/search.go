package readmodel

import (
	"cmp"
	"strings"

	"lockd/gate"
)

// matcher returns a function for gate.Search that looks for a text, in upper or lower case. It also finds a program
// and its host as the page and lockctl show them: "sleep on vm" and "sleep@vm".
func matcher(search string) func(gate.Name, gate.Owner, *gate.Client, string, string) bool {
	search = strings.ToLower(search)
	has := func(text string) bool { return strings.Contains(strings.ToLower(text), search) }
	mayHaveBoth := strings.ContainsAny(search, " @")
	hasClient := func(c *gate.Client) bool {
		return has(c.Name) || has(c.Host) || mayHaveBoth && (has(c.Name+" on "+c.Host) || has(c.Name+"@"+c.Host))
	}
	return func(name gate.Name, run gate.Owner, c *gate.Client, reason, failure string) bool {
		return search == "" || has(name.Text) || has(run.Run) || has(run.User.Name()) ||
			has(reason) || has(failure) || c != nil && hasClient(c)
	}
}

// compareNaturally orders names as people do: dev-2 comes before dev-10. The longer of two numbers is the greater.
func compareNaturally(a, b string) int {
	// Names often share a long beginning. It is skipped in steps, up to a number that may go on.
	const step = 16
	same := 0
	for same+step <= min(len(a), len(b)) && a[same:same+step] == b[same:same+step] {
		same += step
	}
	for same > 0 && leadingDigits(a[same-1:same]) > 0 {
		same--
	}
	a, b = a[same:], b[same:]
	for a != "" && b != "" {
		m, n := leadingDigits(a), leadingDigits(b)
		if m == 0 || n == 0 {
			m, n = 1, 1
		}
		if order := cmp.Or(cmp.Compare(m, n), strings.Compare(a[:m], b[:n])); order != 0 {
			return order
		}
		a, b = a[m:], b[n:]
	}
	return cmp.Compare(len(a), len(b))
}

func leadingDigits(text string) (n int) {
	for n < len(text) && '0' <= text[n] && text[n] <= '9' {
		n++
	}
	return n
}
