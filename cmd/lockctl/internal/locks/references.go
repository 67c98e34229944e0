package locks

import (
	"path"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"

	"lockd/api"
)

// Clean spells a reference as the cluster does.
func Clean(ref string) string { return norm.NFC.String(path.Clean("/" + ref)[1:]) }

// CleanPrefix spells the beginning of a reference as the cluster does. The last segment may be
// unfinished, so it stays as it is.
func CleanPrefix(prefix string) string {
	folder, last := path.Split(prefix)
	if folder = Clean(folder); folder == "" {
		return last
	}
	return folder + "/" + last
}

// Covers reports whether ref is top, or below it. Both must be clean.
func Covers(top, ref string) bool { return strings.HasPrefix(ref+"/", top+"/") }

// Distinct returns refs as Clean spells them, sorted, and each once.
func Distinct(refs []string) []string {
	names := make([]string, len(refs))
	for i, ref := range refs {
		names[i] = Clean(ref)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Wants returns refs, each with the mode and the scope of strength.
func Wants(refs []string, strength api.LockWant) []api.LockWant {
	wants := make([]api.LockWant, len(refs))
	for i, ref := range refs {
		wants[i] = strength
		wants[i].Ref = ref
	}
	return wants
}

// Requested lists the names that a request waits for.
func Requested(r *api.RunRequest) []string {
	if r.Key != "" {
		return []string{r.Key}
	}
	names := make([]string, len(r.Refs))
	for i, want := range r.Refs {
		names[i] = want.Ref
	}
	return names
}
