package auditlog

import (
	"archive/tar"
	"bufio"
	"bytes"
	"compress/gzip"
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
		"1 ? 2 | 1 2":            "a:2: this line was added or changed: it is not a record",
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

func TestTheLargestEntriesLeaveNoGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := newConfig(t)
		l, err := Open(config)
		must(t, err)
		const thaw = maxBehind + 1000
		first, second := changes(1, thaw), changes(thaw+1, thaw+2*maxQueued)
		l.Append(first)
		l.Append(second)
		l.Close()
		wantLines(t, config.Path, thaw+2*maxQueued, fmt.Sprint(" ", thaw+2*maxQueued))
	})
}

func TestARotationNeedsNoSignal(t *testing.T) {
	for name, rotate := range map[string]func(path string) error{
		"renamed": func(path string) error { return os.Rename(path, path+".1") },
		"deleted": os.Remove,
		"emptied": func(path string) error { return os.Truncate(path, 0) },
		"replaced": func(path string) error {
			return errors.Join(os.Rename(path, path+".1"), os.WriteFile(path, nil, 0o600))
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				config := newConfig(t)
				l, err := Open(config)
				must(t, err)
				l.Append(changes(1, 2))
				synctest.Wait()
				must(t, rotate(config.Path))
				l.Append(changes(3, 4))
				l.Close()
				wantLines(t, config.Path, 2, "3 4")
			})
		})
	}
}

func TestLinesStayInARenamedFileWhileNoNewOneCanBeOpened(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := newConfig(t)
		l, err := Open(config)
		must(t, err)
		defer l.Close()
		must(t, errors.Join(os.Rename(config.Path, config.Path+".1"), os.Mkdir(config.Path, 0o700)))
		l.Append(changes(1, 2))
		synctest.Wait()
		wantLines(t, config.Path+".1", 2, "1 2")

		must(t, os.Remove(config.Path+".1"))
		l.Append(changes(3, 4))
		synctest.Wait()
		must(t, os.Remove(config.Path))
		time.Sleep(2 * syncInterval)
		synctest.Wait()
		wantLines(t, config.Path, 2, "3 4")
	})
}

func TestVerifyCallsNoIntactFileChanged(t *testing.T) {
	const text = "{\"seq\":1}\n{\"seq\":2}\n"
	gzipped := func(content string) string {
		var zipped strings.Builder
		w := gzip.NewWriter(&zipped)
		_, err := w.Write([]byte(content))
		must(t, errors.Join(err, w.Close()))
		return zipped.String()
	}
	zipped, notText := gzipped(text), errNotText.Error()
	var archive strings.Builder
	w := tar.NewWriter(&archive)
	must(t, w.WriteHeader(&tar.Header{Name: "audit.jsonl", Size: int64(len(text))}))
	_, err := w.Write([]byte(text))
	must(t, errors.Join(err, w.Close()))
	for _, c := range []struct{ name, content, want string }{
		{"gzip.gz", zipped, "2 compared"},
		{"joined with cat.gz", gzipped(text[:10]) + gzipped(text[10:]), "2 compared"},
		{"gzip under another name", zipped, notText},
		{"compressed twice.gz", gzipped(zipped), notText},
		{"not compressed.gz", text, "the file is not gzip: gzip: invalid header"},
		{"saved on Windows", "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"), "2 compared"},
		{"UTF-16", "\xff\xfe{\x00", notText},
		{"UTF-16LE without a byte order mark", "{\x00\"\x00", notText},
		{"UTF-16BE without a byte order mark", "\x00{\x00\"", notText},
		{"archive.tar.gz", gzipped(archive.String()), notText},
		{"xz", "\xfd7zXZ\x00", notText},
		{"bzip2", "\x42\x5a\x68\x39\x31\x41\x59\x26\x53\x59\xce\xe7\xd5\xac\x00\x00\x08\x59\x80\x00\x10\x10\x00\x30" +
			"\x10\x02\x00\x28\x0a\x20\x00\x21\x2a\x06\x6a\x7e\xa1\x00\x30\x48\x24\x28\x44\xe1\x05\xc1\x77\x24" +
			"\x53\x85\x09\x0c\xee\x7d\x5a\xc0", notText},
		{"copied early", text + `{"se`, "2 compared copied early:3: the file stops in the middle of this line"},
		{"half.gz", zipped[:len(zipped)-6], "unexpected EOF"},
		{"zstd", "\x28\xb5\x2f\xfd\x04", notText},
	} {
		report, err := Verify([]File{{"a", strings.NewReader(text)}, {c.name, strings.NewReader(c.content)}})
		got := fmt.Sprint(err)
		if err == nil {
			got = strings.Join(slices.Concat([]string{fmt.Sprint(report.Compared, " compared")}, report.Ends), " ")
		}
		if !strings.HasSuffix(got, c.want) || err == nil && len(report.Faults) > 0 {
			t.Errorf("%s: %q, want %q; %+v", c.name, got, c.want, report)
		}
	}
}

func TestVerifyReadsALogWithZerosToItsEnd(t *testing.T) {
	const first, second = "{\"seq\":1}\n", "{\"seq\":2}\n"
	for _, content := range []string{"\x00\x00\x00}\n" + first + second, first + "\x00\x00\x00}\n" + second} {
		report, err := Verify([]File{{"a", strings.NewReader(content)}})
		if err != nil || report.Changes != 2 || len(report.Faults) != 1 {
			t.Errorf("%q: %+v, %v", content, report, err)
		}
	}
}
