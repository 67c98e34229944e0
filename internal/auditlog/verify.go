package auditlog

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Report is what Verify has found. Each list has at most maxFindings sentences. Faults has one more for each file
// that was not read to its end.
type Report struct {
	// Changes counts those with a line in any file, and Compared those with a line in several.
	Changes  uint64 `json:"changes"`
	Compared uint64 `json:"compared"`
	// Faults are lines that were changed, removed or added.
	Faults []string `json:"faults"`
	// Ends names files that begin later or end earlier than another one. Lines were removed or added
	// there, or the files were copied at different times.
	Ends []string `json:"ends"`
	// Gaps are marked as such. A forger can write such a mark, too.
	Gaps []string `json:"gaps"`
	// Conflicts are grants that let two runs work on one reference at the same time.
	Conflicts []string `json:"conflicts,omitzero"`
}

func note(list *[]string, format string, args ...any) {
	if len(*list) < maxFindings {
		*list = append(*list, fmt.Sprintf(format, args...))
	}
}

// cursor is the current line of one file.
type cursor struct {
	name    string
	scanner *bufio.Scanner
	line    int
	// accepted counts the lines that were records in sequence.
	accepted int
	// isCut says that the current line is the last, and lacks its end.
	isCut bool
	// record is zero at the end of the file.
	record Record
	// first and last are the changes that the file has covered so far.
	first, last uint64
}

// next goes to the next change, and reports what is out of sequence on the way.
func (c *cursor) next(report *Report) {
	for !c.hasTooManyStrays() && c.scanner.Scan() {
		c.line++
		c.record = parse(c.scanner.Bytes())
		from := c.record.Seq
		if c.record.Kind == kindGap {
			from = c.record.From
		}
		switch {
		case from == 0 && c.isCut && bytes.HasPrefix(c.scanner.Bytes(), []byte(`{`)):
			note(&report.Ends, "%s:%d: the file stops in the middle of this line", c.name, c.line)
			continue
		case from == 0, strings.Count(c.record.Ref, "/") >= maxSegments:
			note(&report.Faults, "%s:%d: this line was added or changed: it is not a record", c.name, c.line)
			continue
		case from <= c.last:
			note(&report.Faults, "%s:%d: a line was added or moved: change %d follows change %d", c.name, c.line, from, c.last)
			continue
		case c.first == 0:
			c.first = from
		case from > c.last+1:
			note(&report.Faults, "%s:%d: lines are missing before this one: changes %d to %d", c.name, c.line, c.last+1, from-1)
		}
		c.accepted++
		if c.last = c.record.Seq; c.record.Kind != kindGap {
			return
		}
		note(&report.Gaps, "%s:%d: a gap is marked: changes %d to %d", c.name, c.line, from, c.last)
	}
	c.record = Record{}
}

func (c *cursor) hasTooManyStrays() bool { return c.line-c.accepted > maxStrayLines }

// finish reports why the cursor has stopped, unless that was at the end of its file.
func (c *cursor) finish(report *Report) error {
	switch err := c.scanner.Err(); {
	case errors.Is(err, bufio.ErrTooLong):
		return fmt.Errorf("%s:%d: the line is longer than %d KiB, so it is not a record",
			c.name, c.line+1, maxLineBytes>>10)
	case err != nil:
		return fmt.Errorf("%s:%d: %w", c.name, c.line+1, err)
	case c.hasTooManyStrays():
		report.Faults = append(report.Faults, fmt.Sprintf(
			"%s:%d: more than %d lines were added or changed, so the rest is not read", c.name, c.line, maxStrayLines))
	}
	return nil
}

func (c *cursor) scanLine(data []byte, atEOF bool) (advance int, line []byte, err error) {
	advance, line, err = bufio.ScanLines(data, atEOF)
	c.isCut = advance > 0 && data[advance-1] != '\n'
	return advance, line, err
}

// Verify checks the sequence of each file, compares the files line by line, and looks for conflicting
// holds. Its memory grows only with the holds that exist at one time. It returns an error if a file cannot be read.
func Verify(files []File) (*Report, error) {
	report, cursors := new(Report), make([]*cursor, len(files))
	for i, f := range files {
		text, err := f.text()
		if err != nil {
			return nil, fmt.Errorf("%s: %w", f.Name, err)
		}
		cursors[i] = &cursor{name: f.Name, scanner: bufio.NewScanner(text)}
		cursors[i].scanner.Buffer(nil, maxLineBytes)
		cursors[i].scanner.Split(cursors[i].scanLine)
		cursors[i].next(report)
	}
	var exclusion exclusionChecker
	// Nodes that stop one after the other see different elections, so those do not count for the ends.
	var first, last uint64
	for same := earliest(cursors); len(same) > 0; same = earliest(cursors) {
		if r := &same[0].record; r.Kind != kindLeader {
			last = r.Seq
		}
		first = cmp.Or(first, same[0].record.Seq)
		report.compare(same)
		exclusion.check(same[0], report)
		for _, c := range same {
			c.next(report)
		}
	}
	for _, c := range cursors {
		if err := c.finish(report); err != nil {
			return nil, err
		}
		// Another file may be the part before or after this one.
		if c.first > first && first > 0 && !slices.ContainsFunc(cursors, func(o *cursor) bool { return o.last+1 == c.first }) {
			note(&report.Ends, "%s: changes %d to %d are missing at its beginning", c.name, first, c.first-1)
		}
		if c.last < last && (c.last == 0 || !slices.ContainsFunc(cursors, func(o *cursor) bool { return o.first == c.last+1 })) {
			note(&report.Ends, "%s: changes %d to %d are missing at its end, or were added to another file", c.name, max(first, c.last+1), last)
		}
	}
	return report, nil
}

// earliest returns the cursors that stand at the earliest change.
func earliest(cursors []*cursor) (same []*cursor) {
	for _, c := range cursors {
		switch seq := c.record.Seq; {
		case seq == 0:
		case len(same) == 0 || seq < same[0].record.Seq:
			same = []*cursor{c}
		case seq == same[0].record.Seq:
			same = append(same, c)
		}
	}
	return same
}

// compare reports each line of one change that most files do not have alike.
func (r *Report) compare(same []*cursor) {
	if r.Changes++; len(same) > 1 {
		r.Compared++
	}
	for _, c := range same {
		others := slices.DeleteFunc(slices.Clone(same), func(o *cursor) bool { return bytes.Equal(o.scanner.Bytes(), c.scanner.Bytes()) })
		if 2*len(others) >= len(same) {
			note(&r.Faults, "%s:%d: a line was changed: this one differs from %s:%d", c.name, c.line, others[0].name, others[0].line)
		}
	}
}
