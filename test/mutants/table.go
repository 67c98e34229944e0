package main

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"
)

const tablesDir = "test/mutants/tables"

// A mutant is one deliberate fault, with the test that must catch it.
type mutant struct {
	name, fault string
	table, row  string   // the file that defines the mutant, and its text there
	env, args   []string // the words before and after "go test"
	testDir     string
	timeout     time.Duration
	edits       []edit
}

// An edit replaces whole lines of a file. Each line ends with a newline.
type edit struct{ file, old, new string }

var (
	rowHeader = regexp.MustCompile(`^mutant (\S+)\nfault +(.+)\ntest +((?:\w+=\S* )*)go test (.+)\nwithin (\S+)\n`)
	rowEdit   = regexp.MustCompile(`^file +(\S+)\n((?:old +\|.*\n)+)((?:new +\|.*\n)*)`)
	lineLabel = regexp.MustCompile(`(?m)^(old|new) +\|`)
)

func loadTables(tree fs.FS) ([]mutant, error) {
	tables, err := fs.ReadDir(tree, tablesDir)
	if err != nil {
		return nil, err
	}
	var all []mutant
	for _, entry := range tables {
		table := path.Join(tablesDir, entry.Name())
		if path.Ext(table) != ".txt" {
			continue
		}
		text, err := fs.ReadFile(tree, table)
		if err != nil {
			return nil, err
		}
		for _, row := range splitRows(string(text)) {
			m, err := parseRow(table, row)
			if err != nil {
				return nil, fmt.Errorf("%s: %w, in:\n%s", table, err, row)
			}
			if slices.ContainsFunc(all, func(other mutant) bool { return other.name == m.name }) {
				return nil, fmt.Errorf("%s: duplicate mutant %s", table, m.name)
			}
			all = append(all, m)
		}
	}
	return all, nil
}

func splitRows(table string) []string { return strings.Split(strings.Trim(table, "\n"), "\n\n") }

func parseRow(table, row string) (mutant, error) {
	m := mutant{table: table, row: row}
	rest := row + "\n"
	header := rowHeader.FindStringSubmatch(rest)
	if header == nil {
		return m, errors.New(`expected the lines "mutant", "fault", "test" and "within"`)
	}
	m.name, m.fault = header[1], header[2]
	m.env, m.args = strings.Fields(header[3]), strings.Fields(header[4])
	dir := slices.IndexFunc(m.args, func(arg string) bool { return strings.HasPrefix(arg, "./") })
	if dir < 0 {
		return m, errors.New("the test names no ./package")
	}
	m.testDir = path.Clean(m.args[dir])
	var err error
	m.timeout, err = time.ParseDuration(header[5])
	if err != nil || m.timeout <= 0 {
		return m, fmt.Errorf("%q is not a positive duration", header[5])
	}
	m.edits, err = parseEdits(rest[len(header[0]):])
	return m, err
}

func parseEdits(text string) ([]edit, error) {
	var edits []edit
	for text != "" || len(edits) == 0 {
		match := rowEdit.FindStringSubmatch(text)
		if match == nil {
			return nil, errors.New(`expected a "file" line, then "old |" lines, then any "new |" lines`)
		}
		edits = append(edits, edit{
			file: match[1],
			old:  lineLabel.ReplaceAllString(match[2], ""),
			new:  lineLabel.ReplaceAllString(match[3], ""),
		})
		text = text[len(match[0]):]
	}
	return edits, nil
}

// editedFiles returns the new contents of the files that m changes, by name. It applies the edits
// in order, and fails unless each old text occurs exactly once.
func (m mutant) editedFiles(tree fs.FS) (map[string]string, error) {
	files := make(map[string]string)
	for _, e := range m.edits {
		text, isEdited := files[e.file]
		if !isEdited {
			original, err := fs.ReadFile(tree, e.file)
			if err != nil {
				return nil, err
			}
			text = string(original)
		}
		// The added newlines anchor the match at the start of a line.
		start := strings.Index("\n"+text, "\n"+e.old)
		if start < 0 {
			return nil, fmt.Errorf("%s does not contain:\n%s", e.file, e.old)
		}
		if strings.Contains(text[start:], "\n"+e.old) {
			return nil, fmt.Errorf("%s contains this more than once, so add a nearby line:\n%s", e.file, e.old)
		}
		files[e.file] = text[:start] + e.new + text[start+len(e.old):]
	}
	return files, nil
}

// subtestDepth returns how many levels of subtests m's -run pattern names.
func (m mutant) subtestDepth() int {
	i := slices.Index(m.args, "-run")
	if i < 0 || i == len(m.args)-1 {
		return 0
	}
	return strings.Count(m.args[i+1], "/")
}
