package inventory

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
)

const separators = ",;\t|"

// A header is the row of headings. Its cells are trimmed.
type header struct {
	row
	separator rune
	// nameAt is the place of the names, or -1.
	nameAt int
}

// headerAt reads the first row of text as a header. It prefers a separator that gives a column of names, and then
// the one that gives most columns.
func (p *parser) headerAt(text string, line int) header {
	best := header{nameAt: -1}
	for _, separator := range separators {
		r, _ := readRow(text, line, separator) // a broken row has no cells
		for i, cell := range r.cells {
			r.cells[i] = valueOfCell(cell)
		}
		if r.isCommented() && len(r.cells) > 0 && r.cells[0] != "#" {
			r.cells[0] = strings.TrimLeft(r.cells[0], "# ")
		}
		h := header{r, separator, p.Columns.findName(r.cells)}
		isBetter := len(h.cells) > len(best.cells)
		if h.hasName() != best.hasName() {
			isBetter = h.hasName()
		}
		if isBetter {
			best = h
		}
	}
	return best
}

func (h header) hasName() bool { return h.nameAt >= 0 }

// findHeader returns the first row with a heading for the names. A row after a # counts only if there is no other.
func (p *parser) findHeader(text string) (header, error) {
	// widest is the first row with most values, and blockStart the same since the last blank row.
	var commented, widest, blockStart header
	number := 0
	for line := range strings.Lines(text) {
		if number++; number > maxTitleLines {
			break
		}
		h := p.headerAt(text, number)
		text = text[len(line):]
		switch {
		case len(h.cells) > maxColumns:
			return header{}, fmt.Errorf("line %d has more than %d columns", number, maxColumns)
		case h.isCommented() && h.hasName() && widest.filled() < h.filled():
			commented = h
		case h.isCommented() && h.cell(0) != "#":
		case h.hasName() && (p.Columns.nameHeading() != "" || !h.isDataBelow(blockStart)):
			return h, nil
		case h.filled() == 0:
			blockStart = header{}
		case h.filled() > widest.filled():
			widest, blockStart = h, h
		case h.filled() > blockStart.filled():
			blockStart = h
		}
	}
	if commented.cells != nil {
		return commented, nil
	}
	if p.Columns.nameHeading() != "" {
		if err := p.Columns.check(widest.cells); err != nil {
			return header{}, err
		}
	}
	return header{}, fmt.Errorf("it is not a CSV with a column ref or name; if line %d has the headings, add %s, "+
		"or else begin the file with a row such as name,os",
		max(widest.line, 1), suggestColumns(likelyName(widest.cells), widest.cells))
}

// isDataBelow reports whether h is rather a row of a table that began at above, with a value such as "Resource".
func (h header) isDataBelow(above header) bool {
	isUsual := h.nameAt == 0 && slices.Contains([]string{"name", "ref"}, keyOf(h.cells[0]))
	isNoHeading := func(cell string) bool { return hasText(cell) && !strings.ContainsFunc(cell, unicode.IsLetter) }
	return !isUsual && above.filled() >= max(h.filled(), 2) && !slices.ContainsFunc(above.cells, isNoHeading)
}

// isRepeatedBy reports whether r has the same headings in the same order.
func (h header) isRepeatedBy(r row) bool {
	for i := range max(len(h.cells), len(r.cells)) {
		if keyOf(h.cell(i)) != keyOf(r.cell(i)) {
			return false
		}
	}
	return true
}

// isReplacedBy reports whether r looks like the header of another table.
func (h header) isReplacedBy(r row) bool {
	isHeading := func(headings []string, cell string) bool {
		return slices.ContainsFunc(headings, func(c string) bool { return strings.EqualFold(valueOfCell(c), cell) })
	}
	return isHeading(r.cells, h.cell(h.nameAt)) && isHeading(h.cells, r.cell(h.nameAt))
}
