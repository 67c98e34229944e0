package memberid

import (
	"cmp"
	"fmt"
	"io"
	"strings"
)

const (
	// MaxNameBytes is the longest name of a member.
	MaxNameBytes = 32
	// MaxBytes is the longest id of a member: a name, a dash and the number.
	MaxBytes = MaxNameBytes + 1 + numberDigits

	// numberDigits is the length of the random number, in hex.
	numberDigits = 8
)

// New returns a new id for a member called name. It returns an error if the name is
// not valid or random fails.
func New(name string, random io.Reader) (string, error) {
	if !ValidName(name) {
		return "", fmt.Errorf("%q cannot name a member: %s", name, BrokenRule(name))
	}
	var number [numberDigits / 2]byte
	if _, err := io.ReadFull(random, number[:]); err != nil {
		return "", fmt.Errorf("make a member id: %w", err)
	}
	return fmt.Sprintf("%s-%x", name, number), nil
}

// Name returns the name in a member's id, or "" if the id is not valid.
func Name(id string) string {
	name, numbered := cutNumber(id)
	if !numbered || !ValidName(name) {
		return ""
	}
	return name
}

// Display returns what people see of a member: its name, or id itself if that is not valid.
func Display(id string) string { return cmp.Or(Name(id), id) }

// Valid reports whether id is a member's id.
func Valid(id string) bool {
	return Name(id) != ""
}

// ValidName reports whether name can name a member: a letter first, then a to z, 0 to 9
// and dashes, at most MaxNameBytes. A name must not end like an id.
func ValidName(name string) bool {
	if name == "" || len(name) > MaxNameBytes || name[0] < 'a' || name[0] > 'z' {
		return false
	}
	_, numbered := cutNumber(name)
	return !numbered && consistsOf(name, "abcdefghijklmnopqrstuvwxyz0123456789-")
}

// BrokenRule says why a name is not valid.
func BrokenRule(name string) string {
	if _, numbered := cutNumber(name); numbered {
		return fmt.Sprintf("a name must not end in a dash and %d digits or letters from a to f, "+
			"because the id of a member does (n1-4f2a90c1)", numberDigits)
	}
	return fmt.Sprintf("a name begins with a letter, and has only lower-case letters, digits and dashes, at most %d",
		MaxNameBytes)
}

// cutNumber splits s before the dash and the random number at its end, if it has them.
func cutNumber(s string) (before string, found bool) {
	dash := len(s) - numberDigits - 1
	if dash < 0 || s[dash] != '-' || !consistsOf(s[dash+1:], "0123456789abcdef") {
		return s, false
	}
	return s[:dash], true
}

func consistsOf(s, characters string) bool {
	return strings.Trim(s, characters) == ""
}
