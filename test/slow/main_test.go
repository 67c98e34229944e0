package slow

import (
	"cmp"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"lockd/test/real"
)

// binaries is built once for all tests.
var binaries real.Binaries

func TestMain(m *testing.M) {
	if !real.Long() {
		real.KeepDataInMemory() // only the delays of the row count then
	}
	os.Exit(real.BuildAndRun(m, &binaries, false))
}

func TestRows(t *testing.T) {
	all, services := rows(), real.ByLength([]service{lockd{}, etcd{}}, []service{lockd{}})
	lines := make([]string, len(all)*len(services))
	t.Cleanup(func() {
		fmt.Print("\n| row | what happens | service | answered | failed | elections | keepalives failed |",
			" longest gap between them | figure |\n|---|---|---|--:|--:|--:|--:|--:|---|\n", strings.Join(lines, ""),
			"\n")
	})
	for i, row := range all {
		t.Run(row.name, func(t *testing.T) {
			if !real.Long() {
				t.Parallel()
			}
			for j, s := range services {
				t.Run(s.name(), func(t *testing.T) {
					r := &trial{T: t, row: row, service: s}
					defer func() { lines[i*len(services)+j] = r.line() }()
					r.run()
				})
			}
		})
	}
}

// line returns the line of the trial in the table.
func (r *trial) line() string {
	counts := "| | | |"
	if l := r.load; l != nil {
		l.stop()
		elections := "?"
		if n := r.elections(); n >= 0 {
			elections = fmt.Sprint(n)
		}
		counts = fmt.Sprintf("%d | %d | %s | %d | %s", len(l.answeredSince(r.began)), len(l.failed), elections,
			len(l.keepalivesFailed), seconds(l.longestGap))
	}
	figures := strings.Join(r.figures, "; ")
	switch {
	case r.Failed():
		figures = "**FAILED** " + figures
	case r.Skipped():
		figures = cmp.Or(figures, "skipped")
	}
	return fmt.Sprintf("| %s | %s | %s | %s | %s |\n", r.row.name, r.row.what, r.service.name(), counts, figures)
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.2f s", d.Seconds()) }
