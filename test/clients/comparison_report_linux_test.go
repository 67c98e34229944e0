package clients

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"lockd/test/real"
)

// A report prints what got worse when the test ends, and writes all figures to a file.
type report struct {
	t      *testing.T
	builds [2]*build

	all         *os.File
	cells, runs int
	worse       []string
	// accepted counts the worse values that have a reason, by that reason.
	accepted map[string]int
}

func newReport(t *testing.T, builds [2]*build) *report {
	name := fmt.Sprintf("clients-%s-%s.md", builds[0].name, builds[1].name)
	all, err := os.Create(filepath.Join(real.Root(), "build", name))
	if err != nil {
		t.Fatal(err)
	}
	r := &report{t: t, builds: builds, all: all, accepted: make(map[string]int)}
	header := []string{"cell", "client"}
	for _, f := range figures {
		header = append(header, f.name)
	}
	fmt.Fprint(all, row(header...), strings.Repeat("|---", len(header)), "|\n")
	t.Cleanup(func() {
		r.print()
		fmt.Println("All figures are in build/" + name)
		if err := all.Close(); err != nil {
			t.Error(err)
		}
	})
	return r
}

func row(columns ...string) string { return "| " + strings.Join(columns, " | ") + " |\n" }

func (r *report) addRun(c cell, values map[subject]pair) {
	for _, k := range kinds {
		columns := []string{c.String(), k.name}
		for _, f := range figures {
			if p, found := values[subject{k.name, f}]; found {
				columns = append(columns, p.String())
			} else {
				columns = append(columns, "")
			}
		}
		fmt.Fprint(r.all, row(columns...))
	}
}

func (r *report) removeAccepted(c cell, values map[subject]pair) {
	for s, p := range values {
		if reason := findAcceptance(r.builds[0].name, c, s, p.new); reason != "" && s.figure.isWorse(p) {
			r.accepted[reason]++
			delete(values, s)
		}
	}
}

func (r *report) addCell(c cell, runs int, worse map[subject][]pair) {
	r.cells++
	r.runs += runs
	fmt.Printf("%-36s %d worse, after %d of at most %d runs\n", c, len(worse), runs, runsToFlag)
	for s, values := range worse {
		var runs []string
		for _, p := range values {
			runs = append(runs, p.String())
		}
		r.worse = append(r.worse, row(c.String(), s.client, s.figure.name, strings.Join(runs, ", ")))
	}
}

func (r *report) print() {
	fmt.Printf("\n%s → %s: %d figures are worse, in %d cells with %d runs.\n",
		r.builds[0].name, r.builds[1].name, len(r.worse), r.cells, r.runs)
	for _, reason := range slices.Sorted(maps.Keys(r.accepted)) {
		fmt.Printf("Accepted %d times: %s\n", r.accepted[reason], reason)
	}
	if len(r.worse) > 0 {
		slices.Sort(r.worse)
		fmt.Print("\n", row("cell", "client", "figure", "runs"), "|---|---|---|---|\n", strings.Join(r.worse, ""), "\n")
		r.t.Fail()
	}
}
