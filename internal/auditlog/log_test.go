package auditlog

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
)

func newConfig(t *testing.T) Config {
	dir := t.TempDir()
	return Config{Path: filepath.Join(dir, "audit"), Bookmark: filepath.Join(dir, "bookmark"), Cluster: "c", Logger: hclog.NewNullLogger()}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func changes(first, last uint64) (records []Record) {
	for seq := first; seq <= last; seq++ {
		records = append(records, Record{Seq: seq, Kind: "acquired"})
	}
	return records
}

// serve is one life of a node that applies these changes.
func serve(t *testing.T, config Config, first, last uint64) {
	t.Helper()
	l, err := Open(config)
	must(t, err)
	l.Append(changes(first, last))
	l.Close()
}

// wantLines checks the number of lines in a file, and the changes of the last ones.
func wantLines(t *testing.T, path string, count int, end string) {
	t.Helper()
	text, err := os.ReadFile(path)
	must(t, err)
	var got []string
	for line := range bytes.Lines(text) {
		r := parse(line)
		got = append(got, strings.TrimPrefix(fmt.Sprint(r.From, "-", r.Seq), "0-"))
	}
	if len(got) != count || !strings.HasSuffix(strings.Join(got, " "), end) {
		t.Errorf("%d lines that end in %v, want %d and %s", len(got), got[max(0, len(got)-8):], count, end)
	}
}

func TestARestartedNodeRepeatsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := newConfig(t)
		serve(t, config, 1, 3)
		info, err := os.Stat(config.Path)
		must(t, err)
		must(t, errors.Join(os.Remove(config.Bookmark), os.Truncate(config.Path, info.Size()-5))) // as after a crash
		serve(t, config, 1, 4)
		wantLines(t, config.Path, 4, "1 2 3 4")

		must(t, os.Remove(config.Path)) // rotated
		serve(t, config, 1, 5)
		serve(t, config, 9, 9) // after a snapshot of the leader
		config.Cluster = "founded anew"
		serve(t, config, 1, 1)
		wantLines(t, config.Path, 4, "5 6-8 9 1")
	})
}

func TestAFullDiskDelaysNoCallerAndLeavesAMarkedGap(t *testing.T) {
	if _, err := os.Stat("/dev/full"); err != nil {
		t.Skip("this system has no /dev/full: run the test on Linux")
	}
	synctest.Test(t, func(t *testing.T) {
		config := newConfig(t)
		must(t, os.Symlink("/dev/full", config.Path))
		l, err := Open(config)
		must(t, err)
		defer l.Close()
		l.Append(changes(1, 1))
		time.Sleep(time.Minute)
		synctest.Wait()
		l.Append(changes(2, 2*maxQueued))
		must(t, os.Remove(config.Path))
		time.Sleep(2 * syncInterval)
		wantLines(t, config.Path, maxQueued+2, fmt.Sprintf("%d %d-%d", maxQueued+1, maxQueued+2, 2*maxQueued))
	})
}

// A pipe that is not read blocks a write as a stalled disk does.
func TestAStalledFileDelaysNoCallerAndLosesNoQueuedLine(t *testing.T) {
	config := newConfig(t)
	must(t, syscall.Mkfifo(config.Path, 0o600))
	l, err := Open(config)
	must(t, err)
	defer l.Close()
	for seq := uint64(1); seq <= maxQueued; seq++ { // many times what the pipe holds
		l.Append(changes(seq, seq))
	}
	pipe, err := os.Open(config.Path)
	must(t, err)
	defer pipe.Close()
	lines := bufio.NewScanner(pipe)
	for seq := uint64(1); seq <= maxQueued; seq++ {
		if !lines.Scan() || parse(lines.Bytes()).Seq != seq {
			t.Fatalf("line %d is %q", seq, lines.Text())
		}
	}
}

func TestAFileOfAnotherKindIsLeftAlone(t *testing.T) {
	config := newConfig(t)
	must(t, os.WriteFile(config.Path, []byte("name: n1"), 0o600))
	if _, err := Open(config); err == nil {
		t.Error("no error")
	}
	wantLines(t, config.Path, 1, "")
}

func TestVerifyFindsEachKindOfEdit(t *testing.T) {
	line := strings.NewReplacer("x", `,"user":"x"`, "g", `,"kind":"gap","from":`, "e", `,"kind":"leader"`)
	for files, want := range map[string]string{
		"1 2 3 | 1 2 3":          "",
		"1 2 | 3 4 | 1 2 3 4 5e": "",
		"1 3g2 4 | 1 2 3 4":      "a:2: a gap is marked: changes 2 to 3",
		"1 2 3 | 1 2x 3 | 1 2 3": "b:2: a line was changed: this one differs from a:2",
		"1 3":                    "a:2: lines are missing before this one: changes 2 to 2",
		"1 2 2x 3 | 1 2 3":       "a:3: a line was added or moved: change 2 follows change 2",
		"1 ? 2 | 1 2":            "a:2: this line was added or changed: it is no record",
		"1 2 3 | 1 2":            "b: changes 3 to 3 are missing at its end, or were added to another file",
		"1 2 3 |":                "b: changes 1 to 3 are missing at its end, or were added to another file",
		"2 3 | 1 2 3":            "a: changes 1 to 1 are missing at its beginning",
	} {
		var list []File
		for i, words := range strings.Split(files, "|") {
			text := new(bytes.Buffer)
			for word := range strings.FieldsSeq(words) {
				fmt.Fprintf(text, "{\"seq\":%s}\n", line.Replace(word))
			}
			list = append(list, File{Name: "abc"[i : i+1], Reader: text})
		}
		report, err := Verify(list)
		must(t, err)
		if got := strings.Join(slices.Concat(report.Faults, report.Ends, report.Gaps), "; "); got != want {
			t.Errorf("%s: %q, want %q", files, got, want)
		}
	}
}
