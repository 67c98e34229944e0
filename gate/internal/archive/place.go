package archive

import "strings"

// A Place names a branch.
type Place struct{ Tree, Branch string }

// No segment of a reference contains one of these.
const (
	keysTree = "/keys"
	// otherTree takes the references of one segment, and the trees beyond MaxTrees.
	otherTree = "/other"
	// otherBranch takes the branches of a tree beyond MaxBranches.
	otherBranch = "/other"
	// numberedMark ends the name of the tree that numbered segments with the same first word share.
	numberedMark = "/"
)

func isDigit(r rune) bool { return '0' <= r && r <= '9' }

func isLetter(r rune) bool { return 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || r >= 0x80 }

// leading returns the beginning of text whose characters are all wanted, cut to maxWordBytes.
func leading(text string, isWanted func(rune) bool) string {
	text = text[:min(len(text), maxWordBytes)]
	for i, r := range text {
		if !isWanted(r) {
			return text[:i]
		}
	}
	return text
}

// beginsWithID reports whether a text seems to begin with a hash, a UUID or another random id.
func beginsWithID(text string) bool {
	if len(text) < minHexID {
		return false
	}
	run := leading(text, func(r rune) bool { return isLetter(r) || isDigit(r) })
	isHex := len(run) >= minHexID && strings.Trim(run, "0123456789abcdefABCDEF") == ""
	isLong := len(run) >= minOtherID && strings.ContainsFunc(run, isDigit)
	return isHex || isLong
}

// firstWord returns the letters with which a text begins. Names that differ in an id mostly share them.
func firstWord(text string) string {
	if beginsWithID(text) {
		return ""
	}
	return leading(text, isLetter)
}

// isNumbered reports whether a segment is probably one of many, such as tenant-17.
func isNumbered(segment string) bool {
	return strings.ContainsFunc(segment, isDigit) || beginsWithID(segment)
}

// preferredPlace returns where the entries of a name go unless there are too many trees or branches.
func preferredPlace(name string, isKey bool) Place {
	top, rest, hasTree := strings.Cut(name, "/")
	switch {
	case isKey:
		return Place{keysTree, firstWord(name)}
	case !hasTree:
		return Place{otherTree, firstWord(name)}
	case isNumbered(top): // a tree for each would let one service use up all trees, and most of the memory
		return Place{firstWord(top) + numberedMark, top[:min(len(top), maxWordBytes)]}
	}
	return Place{top, firstWord(rest)}
}

// placeOf returns where the entries of a name go. Once a name has an entry, that never changes, because no tree or
// branch is ever removed.
func (a *Archive) placeOf(name string, isKey bool) Place {
	p := preferredPlace(name, isKey)
	t, found := a.trees.Get(p.Tree)
	if !found && !isKey && a.trees.Len() >= MaxTrees {
		p = Place{otherTree, firstWord(name)}
		t, _ = a.trees.Get(p.Tree)
	}
	if _, found := a.branches.Get(p); !found && t.branches >= MaxBranches {
		p.Branch = otherBranch
	}
	return p
}
