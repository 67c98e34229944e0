package inventory

import (
	"encoding/csv"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"lockd/cmd/lockctl/internal/lazyregexp"
	"lockd/gate"
)

// A row is a record of a CSV file.
type row struct {
	line int
	// text is the row as it is written, with its line breaks.
	text  string
	cells []string
}

// readRow returns the first row of text. A row that begins with # is one line, whatever quotes it contains.
func readRow(text string, line int, separator rune) (row, error) {
	newReader := func(text string) *csv.Reader {
		reader := csv.NewReader(strings.NewReader(text))
		reader.Comma, reader.TrimLeadingSpace = separator, separator != '\t'
		return reader
	}
	r := row{line: line, text: strings.SplitAfterN(text, "\n", 2)[0]}
	if strings.TrimSpace(r.text) == "" {
		return r, nil
	}
	if !r.isCommented() {
		reader := newReader(text)
		cells, err := reader.Read()
		if err == nil {
			return row{line, text[:reader.InputOffset()], cells}, nil
		}
		if !errors.Is(err, csv.ErrBareQuote) || int(reader.InputOffset()) > len(r.text) {
			return r, fmt.Errorf(`line %d: a quote does not close at the end of its cell; write it as "a ""b"""`, line)
		}
	}
	reader := newReader(r.text)
	reader.LazyQuotes = true // as in 6.1" screen
	cells, err := reader.Read()
	return row{line, r.text, cells}, err
}

func (r row) isCommented() bool { return strings.HasPrefix(strings.TrimLeft(r.text, " "), "#") }

// cell returns the value of a cell, or "" beyond the last.
func (r row) cell(i int) string {
	if i >= len(r.cells) {
		return ""
	}
	return valueOfCell(r.cells[i])
}

// filled counts the cells that have a value.
func (r row) filled() (count int) {
	for _, cell := range r.cells {
		if strings.TrimSpace(cell) != "" {
			count++
		}
	}
	return count
}

func (r row) String() string { return fmt.Sprintf("%.60q", strings.TrimSpace(r.text)) }

func hasText(text string) bool {
	return strings.ContainsFunc(text, func(r rune) bool { return unicode.IsLetter(r) || unicode.IsNumber(r) })
}

func (p *parser) readTable(text string, h header) (entries []entry, err error) {
	lines := strings.SplitAfterN(text, "\n", h.line)
	for i, line := range lines[:h.line-1] {
		if r := (row{text: line}); hasText(line) && !r.isCommented() && !strings.HasPrefix(line, "sep=") {
			p.warnOfOmission(i+1, "skipped %v, which is above the headings", r)
		}
	}
	if h.isCommented() && h.cell(0) != "#" {
		p.warn(h.line, "read the comment %v as the headings", h.row)
	}
	text = lines[h.line-1]
	read := p.Columns.places(h.cells, h.nameAt)
	if err := h.checkExpansion(text, read); err != nil {
		return nil, err
	}
	for r := h.row; len(text) > len(r.text); {
		text = text[len(r.text):]
		if r, err = readRow(text, r.line+strings.Count(r.text, "\n"), h.separator); err != nil {
			return nil, err
		}
		if isSkipped := p.skipRow(h, r); isSkipped {
			continue
		}
		if err := p.checkRow(h, r); err != nil {
			return nil, fmt.Errorf("line %d: %w", r.line, err)
		}
		if len(entries) == maxRows {
			return nil, fmt.Errorf("it has more than %d rows, and a cluster stores at most %d resources",
				maxRows, gate.MaxResources)
		}
		e := entry{line: r.line}
		for _, i := range read {
			e.fields = append(e.fields, field{heading: h.cells[i], value: r.cell(i)})
		}
		entries = append(entries, e)
	}
	if len(entries) > 0 && !isWholeReference(entries[0].fields[slices.Index(read, h.nameAt)].value) {
		p.warnOfOtherNames(h)
	}
	return entries, nil
}

func (p *parser) warnOfOtherNames(h header) {
	others := slices.Delete(slices.Clone(h.cells), h.nameAt, h.nameAt+1)
	if at := max(nameAmong(others), findHeading(others, "hostname")); at >= 0 && p.Columns.nameHeading() == "" {
		p.warn(h.line, "the names come from the column %q, not from %q; --columns name=HEADING,... chooses",
			h.cells[h.nameAt], others[at])
	}
}

var (
	// hashValue matches a cell whose # is a part of its value: a number, a colour, or the error of a spreadsheet.
	hashValue = lazyregexp.New(`^#(\d\S*|[[:xdigit:]]{6}|N/A|[A-Z/0]+[!?])$`)
	// ruler matches the line below the headings of a table in Markdown or from a database.
	ruler = lazyregexp.New(`^[-=+:_*.,;|\s]+$`)
)

// skipRow reports whether r is no resource. It warns unless r is blank, or plainly a comment.
func (p *parser) skipRow(h header, r row) bool {
	switch {
	case r.filled() == 0:
	case h.isRepeatedBy(r):
		p.warn(r.line, "skipped a repetition of the headings")
	case ruler().MatchString(r.text):
		p.warn(r.line, "skipped the ruler %v", r)
	case !r.isCommented():
		return false
	case h.nameAt > 0 && r.cell(h.nameAt) != "" && len(r.cells) <= len(h.cells) && hashValue().MatchString(r.cell(0)):
		p.warn(r.line, "read %v as a resource; if it is a comment, put a space after the #", r)
		return false
	case r.filled() > 1, hasText(strings.Fields(r.text)[0]):
		p.warnOfOmission(r.line, "skipped %v as a comment; if it is a resource, put its first cell in quotes", r)
	}
	return true
}

// checkRow compares the shape of a row with that of the header.
func (p *parser) checkRow(h header, r row) error {
	if h.isReplacedBy(r) {
		return fmt.Errorf("%v looks like headings that differ from line %d; put each table in a file of its own",
			r, h.line)
	}
	for i := len(h.cells); i < len(r.cells); i++ {
		if r.cell(i) != "" {
			return fmt.Errorf("%q is in a column without a heading; add one, or put quotes around a value with %q",
				r.cell(i), h.separator)
		}
	}
	if last := r.cell(len(r.cells) - 1); strings.Contains(last, " # ") && !strings.Contains(r.text, `"`) {
		p.warn(r.line, "all of %q is read as a value; a comment needs a line of its own", last)
	}
	if len(r.cells) >= h.filled() {
		return nil
	}
	if len(r.cells) == 1 && strings.ContainsAny(r.cell(0), separators) {
		return fmt.Errorf("%v is a single cell; separate its values with %q, as in line %d", r, h.separator, h.line)
	}
	p.warn(r.line, "%v has only %d of %d cells", r, len(r.cells), h.filled())
	return nil
}
