package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/mattn/go-runewidth"
	"golang.org/x/term"

	"lockd/api"
)

// The values of --output.
const (
	outputTable = "table"
	outputJSON  = "json"
	outputPlain = "plain"
)

var outputs = []string{outputTable, outputJSON, outputPlain}

// say tells the user something, on stderr. The text may contain names that others have chosen.
func (a *app) say(format string, args ...any) {
	lines := strings.Split("lockctl: "+fmt.Sprintf(format, args...), "\n")
	for i, line := range lines {
		lines[i] = printable(line)
	}
	fmt.Fprintln(a.stderr, strings.Join(lines, "\n"))
}

// print writes an answer to stdout: as the API's JSON, or as its table.
func (a *app) print(answer any, t *table) error {
	if a.output == outputJSON {
		return a.printJSON(answer)
	}
	return a.printTable(a.stdout, a.screen, t)
}

// printLines is print for an answer that people read as sentences.
func (a *app) printLines(answer any, lines ...string) error {
	if a.output == outputJSON {
		return a.printJSON(answer)
	}
	for _, line := range lines {
		if _, err := fmt.Fprintln(a.stdout, printable(line)); err != nil {
			return err
		}
	}
	return nil
}

func (a *app) printJSON(answer any) error {
	text, err := indentedJSON(answer)
	if err == nil {
		_, err = a.stdout.Write(text)
	}
	return err
}

func indentedJSON(v any) ([]byte, error) {
	text, err := api.Marshal(v)
	if err != nil {
		return nil, err
	}
	var indented bytes.Buffer
	err = json.Indent(&indented, text, "", "  ")
	return append(indented.Bytes(), '\n'), err
}

func (a *app) printTable(w io.Writer, on screen, t *table) error {
	var text strings.Builder
	if a.output == outputPlain {
		for _, cells := range t.rows {
			text.WriteString(strings.Map(tabsOnly, strings.Join(cells, "\t")) + "\n")
		}
	} else {
		t = t.readable()
		widths := on.fit(t)
		text.WriteString(on.line(nil, t.columns, widths))
		for _, cells := range t.rows {
			text.WriteString(on.line(t.columns, cells, widths))
		}
	}
	_, err := io.WriteString(w, text.String())
	return err
}

// table is an answer in rows and columns.
type table struct {
	columns []string
	rows    [][]string
}

// add appends a row. An empty cell becomes "-", so that awk counts the same fields in
// every line.
func (t *table) add(cells ...any) {
	row := make([]string, len(cells))
	for i, c := range cells {
		row[i] = strings.ReplaceAll(fmt.Sprint(c), "\t", "?") // else there would be a column more
		if row[i] == "" {
			row[i] = "-"
		}
	}
	t.rows = append(t.rows, row)
}

// readable returns the table for people.
func (t *table) readable() *table {
	readable := &table{rows: make([][]string, len(t.rows))}
	for i, header := range t.columns {
		hasValue := func(cells []string) bool { return cells[i] != "-" }
		if i > 0 && columnOf(header).optional && !slices.ContainsFunc(t.rows, hasValue) {
			continue
		}
		readable.columns = append(readable.columns, header)
		for j, cells := range t.rows {
			readable.rows[j] = append(readable.rows[j], readableName(cells[i]))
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

// readableName returns a name as people see it. It is quoted if it would look like another
// name, or could steer the terminal.
func readableName(name string) string {
	if strings.TrimSpace(name) != name || printable(name) != name {
		return strconv.Quote(name)
	}
	return name
}

// printable escapes characters that steer the terminal, turn text around or cannot be seen.
func printable(text string) string {
	var b strings.Builder
	for _, r := range text {
		if strconv.IsPrint(r) {
			b.WriteRune(r)
		} else {
			b.WriteString(strings.Trim(strconv.QuoteRune(r), "'"))
		}
	}
	return b.String()
}

// screen describes where text goes to. The zero value is a file or a pipe.
type screen struct {
	// width is in columns; 0 is unlimited.
	width  int
	colour bool
}

// screenOf describes w. NO_COLOR and TERM=dumb turn colour off.
func screenOf(w any, getenv func(string) string) screen {
	file, ok := w.(interface{ Fd() uintptr })
	if !ok || !term.IsTerminal(int(file.Fd())) {
		return screen{}
	}
	width, _, err := term.GetSize(int(file.Fd()))
	if err != nil || width == 0 {
		width = 80
	}
	return screen{width: width, colour: getenv("NO_COLOR") == "" && getenv("TERM") != "dumb"}
}

const (
	bold   = "\x1b[1m"
	red    = "\x1b[31m"
	green  = "\x1b[32m"
	yellow = "\x1b[33m"
	reset  = "\x1b[0m"
)

func (s screen) paint(colour, text string) string {
	if !s.colour || colour == "" {
		return text
	}
	return colour + text + reset
}

// colours gives words a colour in the columns that are coloured.
var colours = map[string]string{
	"leader": green, "candidate": yellow, "down": red, "shutdown": red,
	"free": green, "acquired": green, "alive": green,
	"joining": yellow, "leaving": yellow, "waits": yellow, "queued": yellow, "covers": yellow, "delayed": yellow,
	"moved": yellow, "replaced": yellow,
	"expired": red, "broken": red, "gone": red, "session_expired": red,
}

const (
	columnGap = "  "
	// minColumn is how narrow a column becomes before it is left out.
	minColumn = 6
)

// fit returns the widths of the columns; 0 leaves one out.
func (s screen) fit(t *table) []int {
	widths := make([]int, len(t.columns))
	excess := -s.width - len(columnGap)
	for i, name := range t.columns {
		widths[i] = runewidth.StringWidth(name)
		for _, cells := range t.rows {
			widths[i] = max(widths[i], runewidth.StringWidth(cells[i]))
		}
		excess += widths[i] + len(columnGap)
	}
	for _, leaveOut := range []bool{false, true} {
		for _, i := range shrinkOrder(t.columns) {
			switch {
			case s.width == 0 || excess <= 0:
			case leaveOut:
				excess -= widths[i] + len(columnGap)
				widths[i] = 0
			case widths[i] > minColumn:
				width := max(widths[i]-excess, minColumn, len(t.columns[i]))
				excess -= widths[i] - width
				widths[i] = width
			}
		}
	}
	return widths
}

// line lays out one row, and cuts it at the edge of the screen. headers is nil for the header row.
func (s screen) line(headers, cells []string, widths []int) string {
	var b strings.Builder
	used, gap := 0, ""
	for i, cell := range cells {
		room := widths[i]
		if room == 0 {
			continue
		}
		if s.width > 0 {
			room = min(room, s.width-used-len(gap))
		}
		if room <= 0 {
			break
		}
		text := runewidth.Truncate(cell, room, "…")
		colour := ""
		if headers == nil {
			colour = bold
		} else if columnOf(headers[i]).coloured {
			colour = colours[cell]
		}
		b.WriteString(gap + s.paint(colour, text))
		used += len(gap) + runewidth.StringWidth(text)
		gap = strings.Repeat(" ", widths[i]-runewidth.StringWidth(text)) + columnGap
	}
	return b.String() + "\n"
}
