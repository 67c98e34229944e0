package advice

import (
	"slices"
	"strings"
	"unicode"

	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// References look like paths, so people write them as they would for a shell: prod/, 'prod/*',
// /var/lock. All of these are valid, and none does what it seems to do.

// PatternNote says that command, such as "lock get", takes name more literally than it looks. It
// returns "" if there is nothing to say. isKey and tree are --key and --tree.
func PatternNote(command, name string, isKey, tree bool) string {
	switch command {
	case "run", "hold", "lock acquire", "key acquire":
		if command == "key acquire" || isKey {
			return wildcardNote(name, "A key has nothing below it: use a reference with --tree")
		}
		return treeNote(name, tree)
	case "list", "lock list", "key list":
		return wildcardNote(name, "For all names with this prefix, write "+prefixCommand(command, name))
	case "watch", "top", "history --breaks", "losses":
		// One prefix stands for keys, too, which may begin with a slash. So it is sent as it is.
		if prefix := locks.CleanPrefix(name); prefix != name && !strings.Contains(name, "*") {
			return "only keys can match " + render.Pasteable(name) + ", because references are stored without extra " +
				"slashes and dots. For references, write " + prefixCommand(command, prefix)
		}
		return wildcardNote(name,
			"For all names with this prefix, write "+prefixCommand(command, locks.CleanPrefix(name)))
	case "why", "history", "break", "release", "lock get", "lock release", "lock downgrade", "key get", "key release":
		return wildcardNote(name, "To see all names with this prefix, write "+prefixCommand("list", name))
	}
	return ""
}

func wildcardNote(name, advice string) string {
	if !strings.Contains(name, "*") {
		return ""
	}
	return "warning: * is not a wildcard, so " + render.Pasteable(name) + " is taken literally. " + advice
}

// prefixCommand returns the command line for all names that begin like pattern.
func prefixCommand(command, pattern string) string {
	if prefix, _, _ := strings.Cut(pattern, "*"); prefix != "" {
		return render.Command(command, prefix)
	}
	return "lockctl " + command
}

// treeNote is about a reference that is to be locked, with --tree or without.
func treeNote(name string, tree bool) string {
	before, _, isPattern := strings.Cut(strings.Replace(name+"/", "/.../", "/*/", 1), "*")
	if isPattern && !strings.Contains(before, "/") {
		before += "/" // prod* stands for prod and what is below it
	}
	root := locks.Clean(before[:strings.LastIndexByte(before, '/')+1])
	advice := "To lock " + render.Pasteable(root) + " and everything below it, write " +
		render.Pasteable(root) + " --tree"
	switch {
	case isListOfPaths(name):
		return "warning: " + render.Pasteable(name) + " is one name. To lock several, pass each as an argument of its own"
	case isPattern && root == "":
		return wildcardNote(name, "No lock covers all references: name each top-level one, and add --tree")
	case isPattern:
		return "warning: there are no wildcards, so this locks only the name " + render.Pasteable(name) + ". " + advice
	case !tree && root != "" && (strings.HasSuffix(name, "/") || strings.HasSuffix(name, "/.")):
		return "warning: " + render.Pasteable(name) + " is the same as " + render.Pasteable(root) +
			", and locks nothing below it. " + advice
	}
	return ""
}

// listWords splits an argument where a shell or a person would.
func listWords(arg string) []string {
	return strings.FieldsFunc(arg, func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
}

// isListOfPaths reports whether an argument looks like "lab/a lab/b". A final slash says that it is one name.
func isListOfPaths(arg string) bool {
	words := listWords(arg)
	return len(words) > 1 && !strings.HasSuffix(arg, "/") &&
		!slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(word, "/") })
}

// IsList reports whether one of a pool's references looks like a list of them. Names such as "lab/Pixel 7"
// do not. Words without a slash count only if they are the whole pool.
func IsList(ref string, poolSize int) bool {
	return isListOfPaths(ref) || poolSize == 1 && len(listWords(ref)) > 1 && !strings.Contains(ref, "/")
}

// ListAsPool refuses a reference for which IsList is true.
func ListAsPool(ref string) string {
	return "--any: " + render.Pasteable(ref) + " is one reference, not a pool. Pass each as an argument of its own: " +
		render.QuotedWords(listWords(ref)) + `, or in bash "${pool[@]}". If it is one name, end it with a slash`
}
