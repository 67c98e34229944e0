package render

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"lockd/api"
	"lockd/internal/cilog"
)

// The values of --output.
const (
	FormatTable = "table"
	FormatJSON  = "json"
	FormatPlain = "plain"
)

// Formats lists those values.
var Formats = []string{FormatTable, FormatJSON, FormatPlain}

// FormatCSV is a further value for "resource list".
const FormatCSV = "csv"

// A Printer writes answers to Stdout, and everything else to Stderr.
type Printer struct {
	Stdout, Stderr io.Writer
	// Screen describes Stdout, ErrScreen Stderr.
	Screen, ErrScreen Screen
	// Format is the value of --output.
	Format string
}

// Say tells the user something, on stderr. The text may contain names that others have chosen, so it
// cannot bring colours. A verdict before the first colon gets its own.
func (p *Printer) Say(format string, args ...any) {
	args = slices.Clone(args)
	for i, arg := range args {
		if err, ok := arg.(error); ok {
			args[i] = ErrorText(err)
		}
	}
	text := JoinFunc(strings.Split(fmt.Sprintf(format, args...), "\n"), "\n", Printable)
	verdict, _, _ := strings.Cut(text, ":")
	fmt.Fprintln(p.Stderr, "lockctl:", p.ErrScreen.Paint(Colours[verdict], verdict)+text[len(verdict):])
}

// Print writes an answer to stdout: as the API's JSON, or as its table.
func (p *Printer) Print(answer any, t *Table) error {
	if p.Format == FormatJSON {
		return p.PrintJSON(answer)
	}
	return p.printTable(p.Stdout, p.Screen, t)
}

// PrintLines is Print for an answer that people read as sentences.
func (p *Printer) PrintLines(answer any, lines ...string) error {
	if p.Format == FormatJSON {
		return p.PrintJSON(answer)
	}
	for _, line := range lines {
		if _, err := fmt.Fprintln(p.Stdout, Printable(line)); err != nil {
			return err
		}
	}
	return nil
}

// PrintJSON writes an answer as JSON, whatever the format is.
func (p *Printer) PrintJSON(answer any) error {
	text, err := IndentedJSON(answer)
	if err == nil {
		_, err = p.Stdout.Write(text)
	}
	return err
}

// IndentedJSON returns v as the API encodes it, indented and with a final newline.
func IndentedJSON(v any) ([]byte, error) {
	text, err := api.Marshal(v)
	if err != nil {
		return nil, err
	}
	var indented bytes.Buffer
	err = json.Indent(&indented, cilog.EscapeJSON(text), "", "  ")
	return append(indented.Bytes(), '\n'), err
}

func (p *Printer) printTable(w io.Writer, on Screen, t *Table) error {
	var text strings.Builder
	if p.Format == FormatPlain {
		for _, cells := range t.Rows {
			text.WriteString(cilog.Escape(strings.Map(tabsOnly, strings.Join(cells, "\t"))) + "\n")
		}
	} else {
		text.WriteString(strings.Join(on.Lines(t), ""))
	}
	_, err := io.WriteString(w, text.String())
	return err
}

// SayTable writes a table that is no answer to Stderr.
func (p *Printer) SayTable(t *Table) error { return p.printTable(p.Stderr, p.ErrScreen, t) }
