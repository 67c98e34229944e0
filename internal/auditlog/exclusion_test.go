package auditlog

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"testing"
)

func TestVerifyReportsHoldsInSessionsThatConflict(t *testing.T) {
	// Each change is KIND RUN REF [shared] [tree] [persistent].
	for changes, want := range map[string]int{
		"acquired p a, acquired q a":                           1,
		"acquired p a tree, acquired q a/b/c shared":           1,
		"acquired p a/b/c shared, moved q a tree":              1,
		"acquired p a, acquired q a/b, acquired r a/bc tree":   0,
		"acquired p a tree, acquired p a/b":                    0,
		"acquired p a, acquired p a shared, moved q a shared":  0,
		"acquired p a tree persistent, acquired q a":           0,
		"acquired p a, queued q a, expired p a, acquired q a":  0,
		"acquired p a, broken p a, acquired q a, released q a": 0,
		"acquired p a, gap - -, acquired q a":                  0,
	} {
		var file bytes.Buffer
		for i, change := range strings.Split(changes, ",") {
			words := strings.Fields(change)
			r := Record{Seq: uint64(i + 1), From: uint64(i + 1), Kind: words[0], RunID: words[1], Ref: words[2]}
			if !slices.Contains(words, "persistent") {
				r.Session = "s"
			}
			if slices.Contains(words, "shared") {
				r.Mode = "shared"
			}
			if slices.Contains(words, "tree") {
				r.Scope = "tree"
			}
			if err := json.NewEncoder(&file).Encode(r); err != nil {
				t.Fatal(err)
			}
		}
		report, err := Verify([]File{{"n1", &file}})
		if err != nil || len(report.Conflicts) != want || len(report.Faults) > 0 {
			t.Errorf("%s: %+v, %v", changes, report, err)
		}
	}
}
