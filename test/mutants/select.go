package main

import (
	"fmt"
	"path"
	"slices"
	"strings"
)

// selectMutants returns the mutants that names select and, unless since is empty, those that have changed.
func selectMutants(all []mutant, root string, names []string, since string) ([]mutant, error) {
	if since == "" {
		return selectNamed(all, names)
	}
	changed, err := selectChanged(all, root, since)
	if err != nil {
		return nil, err
	}
	for _, m := range changed {
		names = append(slices.Clip(names), m.name)
	}
	return selectNamed(all, names)
}

// selectNamed returns the mutants that names select. Each is a mutant's name, a table's name or "all".
func selectNamed(all []mutant, names []string) ([]mutant, error) {
	for _, name := range names {
		if !slices.ContainsFunc(all, func(m mutant) bool { return m.matches(name) }) {
			return nil, fmt.Errorf("%s has no mutant or table named %q", tablesDir, name)
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(m mutant) bool {
		return !slices.ContainsFunc(names, m.matches)
	}), nil
}

func (m mutant) matches(name string) bool {
	return name == "all" || name == m.name || name+".txt" == path.Base(m.table)
}

// selectChanged returns the mutants whose files, tests or rows have changed since HEAD branched
// from the commit since. Uncommitted changes count.
func selectChanged(all []mutant, root, since string) ([]mutant, error) {
	base, err := git(root, "merge-base", since, "HEAD")
	if err != nil {
		return nil, fmt.Errorf("cannot find the changed files; set SINCE or MUTANTS: %w", err)
	}
	base = strings.TrimSpace(base)
	modified, err := git(root, "diff", "-z", "--name-only", "--no-renames", base)
	if err != nil {
		return nil, err
	}
	untracked, err := git(root, "ls-files", "-z", "--others", "--exclude-standard")
	if err != nil {
		return nil, err
	}
	changed := splitNames(modified + untracked)
	var oldRows []string
	for _, file := range changed {
		if path.Dir(file) == tablesDir {
			text, _ := git(root, "show", base+":"+file) // fails for a new table, whose rows are all new
			oldRows = append(oldRows, splitRows(text)...)
		}
	}
	var selected []mutant
	for _, m := range all {
		isNew := slices.Contains(changed, m.table) && !slices.Contains(oldRows, m.row)
		if isNew || slices.ContainsFunc(changed, m.dependsOn) {
			selected = append(selected, m)
		}
	}
	return selected, nil
}

// dependsOn reports whether m edits file, or file belongs to the tests of m's test package.
func (m mutant) dependsOn(file string) bool {
	switch {
	case slices.ContainsFunc(m.edits, func(e edit) bool { return e.file == file }):
		return true
	case path.Dir(file) != m.testDir:
		dir, _, isTestData := strings.Cut(file, "/testdata/")
		// A package below internal may read its parent's testdata, as the client's scenarios do.
		parent, _, _ := strings.Cut(m.testDir, "/internal/")
		return isTestData && (dir == m.testDir || dir == parent)
	case strings.HasPrefix(file, "test/"):
		return strings.HasSuffix(file, ".go")
	default:
		return strings.HasSuffix(file, "_test.go")
	}
}
