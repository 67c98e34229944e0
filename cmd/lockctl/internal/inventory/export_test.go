package inventory

import (
	"encoding/csv"
	"maps"
	"slices"
	"strings"
	"testing"

	"lockd/api"
	"lockd/gate"
)

var (
	fragileValues = []string{
		"=1+2", "+49 30", "-x", "@SUM(1)", " =1", "007", "1.10", "1,5", "12E3", "356938035643809", "3-4", "MAR1",
		"2024-01-02", "2024-01-02T03:04:05Z", "1:30 pm", "true", "50%", "$5", "(1)", "#N/A", "'a", "'007", "a ",
	}
	plainValues = []string{"android", "14", "iPhone15,2", `6" x`, "a;b", "R58", "it's", "ref"}
)

func TestOnlyWhatASpreadsheetWouldChangeIsMarked(t *testing.T) {
	for mark, values := range map[string][]string{"'": fragileValues, "": plainValues} {
		for _, value := range values {
			text := CSV([]api.Resource{{Ref: "=lab/a", Labels: api.Labels{"k": value}}}, "")
			rows, err := csv.NewReader(strings.NewReader(text)).ReadAll()
			if err != nil || rows[1][0] != "'=lab/a" || rows[1][1] != mark+value {
				t.Errorf("%q is written as %q: %v", value, text, err)
			}
		}
	}
}

var innerFormulas = []string{"a;=1+2;b", "a; @SUM(1)", `a;"=1"`, "a;'=1", ";-1", "=a;+b"}

func TestNoCellIsAFormulaIfTheLineIsSplitAtSemicolons(t *testing.T) {
	for _, value := range innerFormulas {
		text := CSV([]api.Resource{{Ref: "lab/a", Labels: api.Labels{"k": value}}}, "")
		for cell := range strings.SplitSeq(text, ";") {
			if strings.IndexAny(strings.TrimLeft(cell, `" `), "=+-@") == 0 {
				t.Errorf("%q is written as %q", value, text)
			}
		}
	}
}

func FuzzAnExportIsReadAsItWas(f *testing.F) {
	for _, value := range slices.Concat(plainValues, fragileValues, innerFormulas) {
		f.Add(value)
	}
	f.Add("0' /") // the name ends with an apostrophe and a space, but no label does
	f.Fuzz(func(t *testing.T, value string) {
		parsed, err := gate.ParseLabels(api.Labels{"k": value, "name": value, "ref": value})
		name, wrong := gate.ParseReference(value + "/" + value)
		// Such a cell cannot be told from a 'quoted' one with padding, which keeps its apostrophes.
		isAmbiguous := strings.HasSuffix(strings.TrimSpace(value), "'") && !strings.HasSuffix(value, "'")
		if err != nil || wrong != nil || isAmbiguous {
			t.Skip("the value is no valid label or name, or is ambiguous in CSV")
		}
		want := map[string]api.Labels{name.Text: maps.Collect(parsed.All), "total": {}}
		text := CSV([]api.Resource{{Ref: name.Text, Labels: want[name.Text]}, {Ref: "total"}}, "")
		got, _, err := Parse([]byte(strings.TrimPrefix(text, "\ufeff")), Options{File: "a.csv"})
		if !maps.EqualFunc(got, want, maps.Equal) {
			t.Errorf("%q gives %q, %v", text, got, err)
		}
	})
}
