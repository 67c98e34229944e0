package cmdline

import (
	"slices"
	"strings"
	"unicode"

	"github.com/urfave/cli/v2"

	"lockd/cmd/lockctl/internal/lazyregexp"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
)

// References look like paths, so people write them as they would for a shell: prod/, 'prod/*', "$list", 'prod/$APP'.
// All of these are valid names, and none does what it seems to do. lockctl refuses them without --literal.

// A nameUse says what a command does with its names.
type nameUse int

const (
	noNames nameUse = iota
	// locksNames and freezesTree always refuse a pattern. The others accept one that the cluster knows as a name.
	locksNames
	freezesTree
	usesName
	usesTree
	usesPrefix
	// checksItself has rules or labels to check, and only needs the flag.
	checksItself
)

var nameUses = map[string]nameUse{
	"lockctl run": locksNames, "lockctl hold": locksNames,
	"lockctl lock acquire": locksNames, "lockctl key acquire": locksNames,

	"lockctl freeze": freezesTree,

	"lockctl why": usesName, "lockctl history": usesName, "lockctl break": usesName, "lockctl release": usesName,
	"lockctl lock get": usesName, "lockctl lock release": usesName, "lockctl lock downgrade": usesName,
	"lockctl key get": usesName, "lockctl key release": usesName, "lockctl resource set": usesName,

	"lockctl unfreeze": usesTree, "lockctl freezes": usesTree, "lockctl resource list": usesTree,

	"lockctl list": usesPrefix, "lockctl lock list": usesPrefix, "lockctl key list": usesPrefix,
	"lockctl watch": usesPrefix, "lockctl top": usesPrefix, "lockctl losses": usesPrefix,

	"lockctl user add": checksItself, "lockctl user set": checksItself, "lockctl resource apply": checksItself,
}

const addLiteral = "add --literal"

// addLiteralFlag gives c the flag that turns the checks of its names off.
func addLiteralFlag(c *cli.Command) {
	if nameUses[c.HelpName] == noNames {
		return
	}
	at := len(c.Flags)
	if tree := slices.IndexFunc(c.Flags, func(f cli.Flag) bool { return f.Names()[0] == "tree" }); tree >= 0 {
		at = tree + 1 // in the same group of the help
	}
	flag := &cli.BoolFlag{Name: "literal", Usage: "accept input that looks like a mistake, such as 'a/*'"}
	c.Flags = slices.Concat(c.Flags[:at], []cli.Flag{flag}, c.Flags[at:])
}

// A writtenName is a name among the arguments of a command.
type writtenName struct {
	operand
	c    *cli.Context
	args []string
	kind locks.Kind
}

// findPattern returns nil if the command takes each of its names as it looks.
func (l *Line) findPattern(c *cli.Context) *mistake {
	use := nameUses[l.name]
	if use == noNames || use == checksItself || c.Bool("literal") {
		return nil
	}
	kind := locks.Reference
	if c.Bool("key") || strings.HasPrefix(l.name, "lockctl key ") {
		kind = locks.Key
	}
	switch {
	case c.Bool("breaks"):
		use = usesPrefix
	case c.Bool("extend"):
		use = usesName
	}
	names := l.names(c.Command)
	for _, o := range names {
		var m *mistake
		switch n := (writtenName{o, c, l.Args, kind}); {
		case (use == locksNames || use == freezesTree) && hasVariable(o.word):
			m = &mistake{why: render.Pasteable(o.word) + " contains a variable that was not expanded. " +
				"A shell needs double quotes, and systemd ${NAME}"}
		case use == locksNames:
			m = n.mistakeInLock(len(names))
		case use == freezesTree:
			m = n.mistakeInFreeze()
		default:
			if m = n.mistakeInLookup(use); m != nil && l.IsKnown(c, kind, o.word, use == usesPrefix) {
				m = nil
			}
		}
		if m != nil {
			m.otherwise = addLiteral
			return m
		}
	}
	return nil
}

// names returns the operands of command that are names.
func (l *Line) names(command *cli.Command) []operand {
	names := operandsOf(command, l.Args)
	if l.name == "lockctl run" {
		if l.AfterDashes == nil {
			return nil // CMD is among the operands, and "run" refuses that
		}
		return names
	}
	for i, word := range l.AfterDashes {
		names = append(names, operand{word: word, at: len(l.Args) - len(l.AfterDashes) + i})
	}
	if l.name == "lockctl resource set" {
		return names[:min(len(names), 1)] // labels follow
	}
	return names
}

// replacedBy returns the command line with words in place of n.
func (n writtenName) replacedBy(words ...string) []string {
	return slices.Concat(n.args[1:n.at], words, n.args[n.at+1:])
}

// withFlag is replacedBy for a name that needs a boolean flag.
func (n writtenName) withFlag(name, flag string) []string {
	line := n.replacedBy(name)
	if n.c.Bool(flag) {
		return line
	}
	at := n.at
	if dashes := slices.Index(line[:at], "--"); dashes >= 0 {
		at = dashes
	}
	return slices.Insert(line, at, "--"+flag)
}

func (n writtenName) noWildcards() string {
	return "there are no wildcards, so " + render.Pasteable(n.word) + " is a single name"
}

const noTopTree = ". No reference covers all others: name each top-level one"

// mistakeInLock is for one of count names that are to be locked.
func (n writtenName) mistakeInLock(count int) *mistake {
	if n.kind == locks.Key {
		if !strings.Contains(n.word, "*") {
			return nil
		}
		return &mistake{why: n.noWildcards() + ". A key has nothing below it: use a reference with --tree"}
	}
	selects, isPool := n.c.IsSet("where") || n.c.Bool("select"), n.c.IsSet("any")
	isOnlyOfPool := isPool && !selects && count == 1
	root, isPattern := patternRoot(n.word)
	quoted, words := render.Pasteable(n.word), listWords(n.word)
	meant := n.withFlag(root, "tree")
	switch {
	case selects:
		meant = n.replacedBy(root)
	case isOnlyOfPool:
		meant = n.withFlag(root, "select")
	}
	endsInSlash := strings.HasSuffix(n.word, "/") || strings.HasSuffix(n.word, "/.")
	switch {
	case isListOfPaths(n.word), isOnlyOfPool && len(words) > 1 && !strings.Contains(n.word, "/"):
		return &mistake{why: quoted + " is one name, not a list", meant: n.replacedBy(words...)}
	case isPattern && root == "":
		return &mistake{why: n.noWildcards() + noTopTree + ", and add --tree"}
	case isPattern:
		return &mistake{why: n.noWildcards(), meant: meant}
	case endsInSlash && root != "" && !selects && !n.c.Bool("tree"):
		why := quoted + " locks nothing below it. To lock only that name, write " + render.Pasteable(root)
		return &mistake{why: why, meant: meant}
	}
	return nil
}

func (n writtenName) mistakeInFreeze() *mistake {
	root, isPattern := patternRoot(n.word)
	switch {
	case isListOfPaths(n.word):
		return &mistake{why: render.Pasteable(n.word) + " is one name, not a list. Freeze each name separately"}
	case isPattern && root == "":
		return &mistake{why: n.noWildcards() + noTopTree}
	case isPattern:
		return &mistake{why: n.noWildcards() + ". A freeze covers everything below its name", meant: n.replacedBy(root)}
	}
	return nil
}

// mistakeInLookup is for a command that needs an existing name. The result counts only if the cluster knows none.
func (n writtenName) mistakeInLookup(use nameUse) *mistake {
	prefix, _, hasStar := strings.Cut(n.word, "*")
	// These commands send one prefix for references and keys, and a key may begin with a slash.
	if slices.Contains([]string{"watch", "losses", "history"}, n.c.Command.Name) && use == usesPrefix {
		if prefix = locks.CleanPrefix(prefix); prefix != n.word && !hasStar {
			why := "no key begins with " + render.Pasteable(n.word) +
				", and references are stored without extra slashes and dots"
			return &mistake{why: why, meant: n.replacedBy(unlessEmpty(prefix)...)}
		}
	}
	if !hasStar {
		return nil
	}
	m := &mistake{why: n.noWildcards() + ", which the cluster does not know"}
	switch root, _ := patternRoot(n.word); {
	case use == usesPrefix:
		m.meant = n.replacedBy(unlessEmpty(prefix)...)
	case use == usesTree && root != "":
		m.meant = n.replacedBy(root)
	case use == usesTree:
		m.why += noTopTree
	case n.c.Command.Name == "history" && n.c.IsSet("since") && n.kind == locks.Reference:
		m.meant = n.replacedBy(root + "/")
	case n.c.Command.Name == "set":
		m.why += ". To change many resources, use \"lockctl resource apply\""
	default:
		m.meant = append([]string{"list"}, unlessEmpty(prefix)...)
	}
	return m
}

func unlessEmpty(word string) []string {
	if word == "" {
		return nil
	}
	return []string{word}
}

// patternRoot returns the tree that contains everything that name would match as a pattern, or "" for the top.
func patternRoot(name string) (root string, isPattern bool) {
	before, _, isPattern := strings.Cut(strings.Replace(name+"/", "/.../", "/*/", 1), "*")
	if !strings.Contains(before, "/") {
		before += "/" // prod* stands for prod and what is below it
	}
	return locks.Clean(before[:strings.LastIndexByte(before, '/')+1]), isPattern
}

var variable = lazyregexp.New(`(^|[^[:alnum:]$])\$[A-Za-z_]|\$\{`)

// hasVariable reports whether a name looks like "prod/$APP". Names such as "Outer$Inner" do not.
func hasVariable(name string) bool {
	return strings.Contains(name, "$") && variable().MatchString(name)
}

// listWords splits an argument where a shell or a person would.
func listWords(arg string) []string {
	return strings.FieldsFunc(arg, func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
}

// isListOfPaths reports whether an argument looks like "lab/a lab/b". Names such as "lab/Pixel 7" do not.
func isListOfPaths(arg string) bool {
	words := listWords(arg)
	return len(words) > 1 && !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(word, "/") })
}
