package render

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/mattn/go-runewidth"
	"golang.org/x/term"
)

// Table is an answer in rows and columns.
type Table struct {
	Columns []string
	Rows    [][]string
	// reworded has the cells that people see in place of those in Rows.
	reworded map[cellAt]string
}

type cellAt struct {
	row    int
	header string
}

// Add appends a row. An empty cell becomes "-", so that awk counts the same fields in
// every line.
func (t *Table) Add(cells ...any) {
	row := make([]string, len(cells))
	for i, c := range cells {
		row[i] = cellText(c)
	}
	t.Rows = append(t.Rows, row)
}

func cellText(value any) string {
	return cmp.Or(strings.ReplaceAll(fmt.Sprint(value), "\t", "?"), "-") // a tab would make a column more
}

// Reword shows people another value in a cell of the last row, if t has that column. "-o plain" stays the same.
func (t *Table) Reword(header string, value any) {
	if t.reworded == nil {
		t.reworded = make(map[cellAt]string)
	}
	t.reworded[cellAt{len(t.Rows) - 1, header}] = cellText(value)
}

// AddBuildNumbers appends a column with the build number of each row, if any has one. Scripts that use no build
// numbers then keep their last field.
func (t *Table) AddBuildNumbers(numberOf func(row int) uint64) {
	cells, hasAny := make([]string, len(t.Rows)), false
	for i := range cells {
		cells[i] = cmp.Or(Token(numberOf(i)), "-")
		hasAny = hasAny || numberOf(i) != 0
	}
	if !hasAny {
		return
	}
	t.Columns = append(t.Columns, "BUILD")
	for i, cell := range cells {
		t.Rows[i] = append(t.Rows[i], cell)
	}
}

// readable returns the table for people.
func (t *Table) readable() *Table {
	readable := &Table{Rows: make([][]string, len(t.Rows))}
	for i, header := range t.Columns {
		cells := make([]string, len(t.Rows))
		for j, row := range t.Rows {
			cells[j] = cmp.Or(t.reworded[cellAt{j, header}], row[i])
		}
		hasValue := func(cell string) bool { return cell != "-" }
		if i > 0 && columnOf(header).optional && !slices.ContainsFunc(cells, hasValue) {
			continue
		}
		readable.Columns = append(readable.Columns, header)
		for j, cell := range cells {
			readable.Rows[j] = append(readable.Rows[j], Name(cell))
		}
	}
	return readable
}

// tabsOnly replaces all control characters except the tabs between columns.
func tabsOnly(r rune) rune {
	if r != '\t' && unicode.IsControl(r) {
		return '?'
	}
	return r
}

// Screen describes where text goes to. The zero value is a file or a pipe.
type Screen struct {
	// Width is in columns; 0 is unlimited.
	Width  int
	colour bool
}

// ScreenOf describes w. NO_COLOR and TERM=dumb turn colour off.
func ScreenOf(w any, getenv func(string) string) Screen {
	file, ok := w.(interface{ Fd() uintptr })
	if !ok || !term.IsTerminal(int(file.Fd())) {
		return Screen{}
	}
	width, _, err := term.GetSize(int(file.Fd()))
	if err != nil || width == 0 {
		width = 80
	}
	return Screen{Width: width, colour: getenv("NO_COLOR") == "" && getenv("TERM") != "dumb"}
}

// The colours for Paint.
const (
	Bold   = "\x1b[1m"
	Red    = "\x1b[31m"
	Green  = "\x1b[32m"
	Yellow = "\x1b[33m"
	reset  = "\x1b[0m"
)

// Paint returns text in a colour, if the screen has colours.
func (s Screen) Paint(colour, text string) string {
	if !s.colour || colour == "" {
		return text
	}
	return colour + text + reset
}

// Colours gives words a colour in the columns that are coloured, and as the verdict of a message.
var Colours = map[string]string{
	"leader": Green, "candidate": Yellow, "down": Red, "shutdown": Red,
	"free": Green, "acquired": Green, "alive": Green, "ok": Green, "warning": Yellow, "unknown": Yellow, "critical": Red,
	"overdue": Red, "failing": Red, "overdue,failing": Red,
	"joining": Yellow, "leaving": Yellow, "waits": Yellow, "queued": Yellow, "covers": Yellow, "delayed": Yellow,
	"moved": Yellow, "replaced": Yellow, "in_use": Yellow, "blocked": Yellow, "out_of_service": Red,
	"expired": Red, "broken": Red, "gone": Red, "session_expired": Red, "frozen": Yellow, "unfrozen": Green,
}

const (
	columnGap = "  "
	// minColumn is how narrow a column becomes before it is left out.
	minColumn = 6
)

// Lines lays out the header and each row of t for people. Each line ends with a newline.
func (s Screen) Lines(t *Table) []string {
	t = t.readable()
	widths := s.fit(t)
	lines := []string{s.line(nil, t.Columns, widths)}
	for _, cells := range t.Rows {
		lines = append(lines, s.line(t.Columns, cells, widths))
	}
	return lines
}

// fit returns the widths of the columns; 0 leaves one out.
func (s Screen) fit(t *Table) []int {
	widths := make([]int, len(t.Columns))
	excess := -s.Width - len(columnGap)
	for i, name := range t.Columns {
		widths[i] = runewidth.StringWidth(name)
		for _, cells := range t.Rows {
			widths[i] = max(widths[i], runewidth.StringWidth(cells[i]))
		}
		excess += widths[i] + len(columnGap)
	}
	for _, leaveOut := range []bool{false, true} {
		for _, i := range shrinkOrder(t.Columns) {
			switch {
			case s.Width == 0 || excess <= 0:
			case leaveOut:
				excess -= widths[i] + len(columnGap)
				widths[i] = 0
			case widths[i] > minColumn:
				width := max(widths[i]-excess, minColumn, len(t.Columns[i]))
				excess -= widths[i] - width
				widths[i] = width
			}
		}
	}
	return widths
}

// line lays out one row, and cuts it at the edge of the screen. headers is nil for the header row.
func (s Screen) line(headers, cells []string, widths []int) string {
	var b strings.Builder
	used, gap := 0, ""
	for i, cell := range cells {
		room := widths[i]
		if room == 0 {
			continue
		}
		if s.Width > 0 {
			room = min(room, s.Width-used-len(gap))
		}
		if room <= 0 {
			break
		}
		text := runewidth.Truncate(cell, room, "…")
		colour := ""
		if headers == nil {
			colour = Bold
		} else if columnOf(headers[i]).coloured {
			colour = Colours[cell]
		}
		b.WriteString(gap + s.Paint(colour, text))
		used += len(gap) + runewidth.StringWidth(text)
		gap = strings.Repeat(" ", widths[i]-runewidth.StringWidth(text)) + columnGap
	}
	return b.String() + "\n"
}
