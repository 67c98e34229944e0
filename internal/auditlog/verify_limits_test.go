package auditlog

import (
	"fmt"
	"strings"
	"testing"

	"lockd/gate"
)

func TestVerifyStopsReadingAFileOfStrayLines(t *testing.T) {
	for _, line := range []string{"\n", `{"seq":1}` + "\n"} {
		file := strings.NewReader(strings.Repeat(line, 3*maxStrayLines))
		report, err := Verify([]File{{"n1", file}})
		if err != nil || !strings.Contains(report.Faults[len(report.Faults)-1], "more than 100000 lines") {
			t.Errorf("%q: %v", line, err)
		}
		if file.Len() < len(line)*maxStrayLines {
			t.Errorf("%q: only %d bytes are unread", line, file.Len())
		}
	}
}

func TestVerifyReadsAnyNumberOfRecords(t *testing.T) {
	var file strings.Builder
	for i := range maxStrayLines + 10 {
		fmt.Fprintf(&file, `{"seq":%d}`+"\n", i+1)
	}
	report, err := Verify([]File{{"n1", strings.NewReader(file.String())}})
	if err != nil || report.Changes != maxStrayLines+10 || len(report.Faults) > 0 {
		t.Errorf("%+v, %v", report, err)
	}
}

func TestVerifyNamesTheLimitOfALine(t *testing.T) {
	_, err := Verify([]File{{"n1", strings.NewReader(strings.Repeat("x", 2*maxLineBytes))}})
	if err == nil || !strings.Contains(err.Error(), "n1:1: the line is longer than 256 KiB") {
		t.Error(err)
	}
}

func TestALineWithADeeperReferenceThanTheTableAllowsIsNotARecord(t *testing.T) {
	for segments, faults := range map[int]int{gate.MaxSegments: 0, gate.MaxSegments + 1: 1} {
		line := fmt.Sprintf(`{"seq":1,"kind":"acquired","session":"s","ref":"a%s"}`, strings.Repeat("/a", segments-1))
		report, err := Verify([]File{{"n1", strings.NewReader(line + "\n")}})
		if err != nil || len(report.Faults) != faults {
			t.Errorf("%d segments: %+v, %v", segments, report, err)
		}
	}
}
