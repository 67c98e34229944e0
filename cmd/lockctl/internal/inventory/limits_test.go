package inventory

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"lockd/gate"
)

// repeat joins count copies of format. $N becomes the number of the copy, from 1, and $P the previous number.
func repeat(count int, format string) string {
	var text strings.Builder
	for i := range count {
		text.WriteString(strings.NewReplacer("$N", fmt.Sprint(i+1), "$P", fmt.Sprint(i)).Replace(format))
	}
	return text.String()
}

func TestASmallFileThatExpandsIsRefusedBeforeItTakesMemory(t *testing.T) {
	const many, mostPerByte = 3000, 2000
	const expanded = "exceeds 32 MiB when its aliases are expanded"
	const repeated = "exceeds 32 MiB when each row repeats"
	for name, c := range map[string]struct{ text, want string }{
		"a wide template": {".t: &t {" + repeat(many, "k$N: v,") + "}\n" + repeat(many, "lab/$N: *t\n"), expanded},
		"a long list": {
			".t: &t [" + repeat(2*many, "w,") + "]\n" + repeat(many, "lab/$N: {tags: *t}\n"), expanded,
		},
		"a long value": {
			".t: &t " + repeat(many, "long-word") + "\n" + repeat(many, "lab/$N: {tags: [*t]}\n"), expanded,
		},
		"a chain of merges": {"lab/0: &a0 {k: v}\n" + repeat(many, "lab/$N: &a$N {<<: *a$P, k$N: v}\n"), expanded},
		"doubling lists":    {".a0: &a0 [v]\n" + repeat(100, ".a$N: &a$N [*a$P, *a$P]\n") + "lab/a: {}\n", expanded},
		"short rows": {
			"ref" + repeat(many, ",c$N") + "\n" + repeat(many, "lab/$N\n"), repeated,
		},
		"a long heading": {
			"ref," + repeat(many, "long word") + "\n" + repeat(many, "lab/$N,\n"), repeated,
		},
		"many rows":    {"ref\n" + repeat(maxRows+1, "lab/$N\n"), "more than 50000 rows"},
		"many items":   {"{" + strings.Repeat("a,", maxYAMLItems+1) + "a}", "more than 400000 commas or lines"},
		"many columns": {"ref" + repeat(maxColumns, ",c") + "\nlab/a\n", "more than 16384 columns"},
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, _, err := Parse([]byte(c.text), Options{})
		runtime.ReadMemStats(&after)
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %.200v, want %q", name, err, c.want)
		}
		// With the race detector, a sync.Pool drops items on purpose, so package regexp allocates again and again.
		if took := after.TotalAlloc - before.TotalAlloc; !raceDetector && took > mostPerByte*uint64(len(c.text)) {
			t.Errorf("%s: %d bytes have allocated %d", name, len(c.text), took)
		}
	}
}

func TestColumnsThatAreNotReadDoNotCount(t *testing.T) {
	text := "ref" + repeat(150, ",Custom field $N") + ",os\n" +
		repeat(gate.MaxResources, "lab/$N"+strings.Repeat(",", 151)+"ios\n")
	got, _, err := Parse([]byte(text), Options{Columns: Columns{{label: "os", heading: "os"}}})
	if err != nil || len(got) != gate.MaxResources || got["lab/7"]["os"] != "ios" {
		t.Errorf("%d resources, %v", len(got), err)
	}
}

func TestTheLargestLabFitsTheLimits(t *testing.T) {
	labels := repeat(gate.MaxLabels, "label-$N: "+strings.Repeat("v", 100)+",")
	for _, text := range []string{
		".t: &t {" + labels + "}\n" + repeat(gate.MaxResources, "lab/$N: {<<: *t}\n"),
		"ref" + repeat(100, ",Custom field $N") + "\n" + repeat(gate.MaxResources, "lab/$N,x"+repeat(99, ",")+"\n"),
	} {
		if got, _, err := Parse([]byte(text), Options{}); len(got) != gate.MaxResources {
			t.Errorf("%.20q gives %d resources: %v", text, len(got), err)
		}
	}
}

func TestEachWarningAboutATemplateAppearsOnce(t *testing.T) {
	text := "t: &t {os: linux, a: , b: }\nresources:\n" + repeat(100, "  lab/$N: *t\n")
	if _, warnings, err := Parse([]byte(text), Options{}); len(warnings) != 2 || err != nil {
		t.Errorf("%d warnings, %v", len(warnings), err)
	}
}
