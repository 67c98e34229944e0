package render

import (
	"fmt"
	"io"
	"slices"

	"github.com/mattn/go-runewidth"

	"lockd/api"
	"lockd/client"
	"lockd/internal/cilog"
)

// eventWidths are the widths of the columns. Later events are not known yet, so a
// longer cell moves the columns behind it.
var eventWidths = []int{12, 15, 24, 24, 8, 0}

// PrintEvent writes one line for e, without a header.
func (p *Printer) PrintEvent(e client.Event) error {
	t := eventTable(e)
	switch p.Format {
	case FormatJSON:
		line, err := api.Marshal(struct {
			ID string `json:"id"`
			api.Event
		}{e.ID, e.Event})
		if err == nil {
			_, err = fmt.Fprintf(p.Stdout, "%s\n", cilog.EscapeJSON(line))
		}
		return err
	case FormatPlain:
		return p.printTable(p.Stdout, p.Screen, t)
	}
	t = t.readable()
	widths := slices.Clone(eventWidths)
	for i, cell := range t.Rows[0] {
		widths[i] = max(widths[i], runewidth.StringWidth(cell))
	}
	_, err := io.WriteString(p.Stdout, p.Screen.line(t.Columns, t.Rows[0], widths))
	return err
}

// eventTable has one event. For one without a name, NAME is the leader or the session.
func eventTable(e client.Event) *Table {
	t := &Table{Columns: []string{"TIME", "EVENT", "NAME", "RUN", "TOKEN", "REASON"}}
	name, reason := e.Key+e.Ref, Reason(api.Hold{Reason: e.Reason, Kept: e.Kept, Failure: e.Failure})
	switch {
	case e.Leader != nil:
		name, reason = e.Leader.ID, fmt.Sprintf("term %d", e.Leader.Term)
	case name == "":
		name = e.Session
	}
	if e.Failure != "" && !e.Kept { // the reason of a kept hold has it
		reason = "failed: " + e.Failure
	}
	if by := By(e.By, e.Actor); by != "" {
		reason += " (by " + by + ")"
	}
	t.Add(e.At.Local().Format("15:04:05.000"), e.Kind, name, e.RunID+e.FreezeID, Token(e.Token), reason)
	return t
}
