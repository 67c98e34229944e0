package archive

import "strings"

// A Place names a branch.
type Place struct{ Tree, Branch string }

// No segment of a reference equals one of these, or begins with it.
const (
	keysTree = "/keys"
	// otherTree takes the references of one segment, and the trees beyond MaxTrees.
	otherTree = "/other"
	// otherBranch takes the branches of a tree beyond MaxBranches.
	otherBranch = "/other"
)

// firstWord returns the letters with which a text begins. Names that differ in an id mostly share them.
func firstWord(text string) string {
	for i, r := range text {
		isLetter := 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || r >= 0x80
		if !isLetter || i >= maxWordBytes {
			return text[:i]
		}
	}
	return text
}

// preferredPlace returns where the entries of a name go unless there are too many trees or branches.
func preferredPlace(name string, isKey bool) Place {
	if isKey {
		return Place{keysTree, firstWord(name)}
	}
	if top, rest, found := strings.Cut(name, "/"); found {
		return Place{top, firstWord(rest)}
	}
	return Place{otherTree, firstWord(name)}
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
