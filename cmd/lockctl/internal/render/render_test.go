package render

import (
	"strings"
	"testing"

	"github.com/mattn/go-runewidth"

	"lockd/api"
	"lockd/cmd/lockctl/internal/locks"
)

// exampleEntry has a hold, a waiting request and a tree lock above it.
func exampleEntry() *locks.Entry {
	hold := api.Hold{RunID: "deploy-42", Token: 17, Reason: "moving the tables to the new disks"}
	return locks.OfLock(&api.LockState{
		Ref: "prod/db", CoveredBy: []api.NamedHold{{Ref: "prod", Hold: hold}},
		HoldersAndWaiters: api.HoldersAndWaiters{Holders: []api.Hold{hold}, Waiters: []api.Wait{{RunID: "b"}}},
	})
}

func TestPlainHasNoHeaderAndOneFieldForEachColumn(t *testing.T) {
	var out strings.Builder
	a := &Printer{Format: FormatPlain, Stdout: &out, Screen: Screen{Width: 20, colour: true}}
	if err := a.Print(nil, NameTable(exampleEntry())); err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(strings.TrimSuffix(out.String(), "\n"), "\n")
	if len(lines) != 3 {
		t.Fatalf("%q", lines)
	}
	for _, line := range lines {
		if fields := strings.Split(line, "\t"); len(fields) != len(NameTable(exampleEntry()).Columns) || fields[0] != "prod/db" || strings.ContainsAny(line, "…\x1b") {
			t.Errorf("%q", line)
		}
	}
}

func exampleTable() *Table {
	t := &Table{Columns: []string{"NAME", "STATE", "RUN", "MODE", "TOKEN", "FOR", "CLIENT", "REASON"}}
	t.Add("prod/db", "holds", "deploy-42", "exclusive/node", 17, "4m12s", "ci@build7 (pid 4242)", "moving the tables of 部署")
	t.Add("prod/db", "waits", "b", "shared", "", "3s", "", "behind deploy-42")
	return t
}

func linesOn(t *testing.T, s Screen) []string {
	t.Helper()
	var out strings.Builder
	if err := (&Printer{Format: FormatTable}).printTable(&out, s, exampleTable()); err != nil {
		t.Fatal(err)
	}
	return strings.Split(strings.TrimSuffix(out.String(), "\n"), "\n")
}

func TestATableIsNeverWiderThanTheTerminal(t *testing.T) {
	for columns := 1; columns < 140; columns++ {
		for _, line := range linesOn(t, Screen{Width: columns}) {
			if runewidth.StringWidth(line) > columns {
				t.Errorf("%d columns: %q", columns, line)
			}
		}
	}
}

func TestANarrowTerminalLosesTheLeastImportantColumnsFirst(t *testing.T) {
	for columns, want := range map[int]string{
		0:  "prod/db  holds  deploy-42  exclusive/node  17     4m12s  ci@build7 (pid 4242)  moving the tables of 部署",
		90: "prod/db  holds  deploy-42  exclusive/node  17     4m12s  ci@build7 (pid 4242)  moving the…",
		80: "prod/db  holds  deploy-42  exclusive/node  17     4m12s  ci@build7 (pid…  movin…",
		55: "prod/db  holds  deploy-42  exclu…  17     4m12s  ci@bu…",
		45: "prod/db  holds  deploy-42  17     4m12s",
	} {
		if got := linesOn(t, Screen{Width: columns})[1]; got != want {
			t.Errorf("%d columns: %q, want %q", columns, got, want)
		}
	}
}

func TestOnlyStatesHaveColours(t *testing.T) {
	lines := linesOn(t, Screen{colour: true})
	if !strings.HasPrefix(lines[0], Bold+"NAME"+reset) || !strings.HasPrefix(lines[2], "prod/db  "+Yellow+"waits"+reset+"  b ") {
		t.Errorf("%q", lines)
	}
}

func TestAVerdictHasItsColourAndTheRestCannotSteerTheTerminal(t *testing.T) {
	var out strings.Builder
	p := Printer{Stderr: &out, ErrScreen: Screen{colour: true}}
	p.Say("warning: %s is late", "n\x1b[2J")
	if want := "lockctl: " + Yellow + "warning" + reset + `: n\x1b[2J is late` + "\n"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}

func TestNamesCannotSteerTheTerminal(t *testing.T) {
	for format, want := range map[string]string{FormatPlain: "a?[2Jb?c?d\t-\n", FormatTable: `"a\x1b[2Jb?c\nd"  -` + "\n"} {
		var out strings.Builder
		tab := Table{Columns: []string{"NAME", "RUN"}}
		tab.Add("a\x1b[2Jb\tc\nd", "")
		a := Printer{Format: format}
		if err := a.printTable(&out, Screen{}, &tab); err != nil || !strings.HasSuffix(out.String(), want) {
			t.Errorf("%s: %q, %v", format, out.String(), err)
		}
	}
}

func TestShellQuote(t *testing.T) {
	for text, want := range map[string]string{
		"prod/db": "prod/db", "": "''", "two words": "'two words'", "it's": `'it'\''s'`, "a;b": "'a;b'", "größe": "'größe'",
	} {
		if got := ShellQuote(text); got != want {
			t.Errorf("%q: %s, want %s", text, got, want)
		}
	}
}

func TestNamesThatDeceiveAreQuoted(t *testing.T) {
	for name, want := range map[string]struct{ readable, pasted string }{
		"prod/db": {"prod/db", "prod/db"}, "two words": {"two words", "'two words'"}, "größe": {"größe", "'größe'"},
		"x ": {`"x "`, "'x '"}, "x\u00a0y": {`"x\u00a0y"`, `"$(printf %b 'x\0302\0240y')"`},
		"a\u202e'b\\": {`"a\u202e'b\\"`, `"$(printf %b 'a\0342\0200\0256\0047b\0134')"`},
	} {
		if got := Name(name); got != want.readable {
			t.Errorf("%q is shown as %s, want %s", name, got, want.readable)
		}
		if got := Pasteable(name); got != want.pasted {
			t.Errorf("%q is to be pasted as %s, want %s", name, got, want.pasted)
		}
	}
}
