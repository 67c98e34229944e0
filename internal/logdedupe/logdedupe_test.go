package logdedupe

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
)

// logged runs log in virtual time and returns the lines that were written, without their times.
func logged(t *testing.T, log func(hclog.Logger)) []string {
	t.Helper()
	var out bytes.Buffer
	synctest.Test(t, func(*testing.T) {
		log(New(&hclog.LoggerOptions{Name: "lockd", Level: hclog.Info, Output: &out, DisableTime: true}))
		time.Sleep(3 * interval)
		synctest.Wait()
	})
	return strings.Split(strings.TrimSpace(out.String()), "\n")
}

func check(t *testing.T, got []string, want ...string) {
	t.Helper()
	if fmt.Sprintf("%q", got) != fmt.Sprintf("%q", want) {
		t.Errorf("written:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestARepeatedErrorIsWrittenOnceAMinuteWithACount(t *testing.T) {
	got := logged(t, func(l hclog.Logger) {
		for n := range 100 {
			l.Error("no answer", "try", n)
			time.Sleep(999 * time.Millisecond)
		}
	})
	check(t, got,
		"[ERROR] lockd: no answer: try=0",
		"[ERROR] lockd: no answer: try=60 repeated=60",
		"[ERROR] lockd: no answer: try=99 repeated=39")
}

func TestInformationIsRepeatedOnlyIfItIsTheSameInEveryDetail(t *testing.T) {
	got := logged(t, func(l hclog.Logger) {
		for range 100 {
			l.Info("no majority", "term", 6)
		}
		l.Info("no majority", "term", 7)
	})
	check(t, got,
		"[INFO]  lockd: no majority: term=6", "[INFO]  lockd: no majority: term=7",
		"[INFO]  lockd: no majority: term=6 repeated=99")
}

func TestAnErrorThatComesBackLaterIsWrittenAtOnce(t *testing.T) {
	got := logged(t, func(l hclog.Logger) {
		l.Warn("slow disk")
		time.Sleep(interval + time.Second)
		l.Warn("slow disk")
	})
	check(t, got, "[WARN]  lockd: slow disk", "[WARN]  lockd: slow disk")
}

func TestDifferentLinesAreNoRepetition(t *testing.T) {
	got := logged(t, func(l hclog.Logger) {
		for n := range 2 {
			l.Info("serving", "try", n)
			l.Debug("too detailed")
		}
		l.Warn("failed")
		l.Error("failed")
		l.Named("raft").With("peer", "n2").Error("failed", "term", 1)
		l.Named("raft").Error("failed", "term", 2)
	})
	check(t, got,
		"[INFO]  lockd: serving: try=0", "[INFO]  lockd: serving: try=1",
		"[WARN]  lockd: failed", "[ERROR] lockd: failed", "[ERROR] lockd.raft: failed: peer=n2 term=1",
		"[ERROR] lockd.raft: failed: term=2 repeated=1")
}

func TestManyDifferentErrorsTakeNoMoreMemory(t *testing.T) {
	got := logged(t, func(l hclog.Logger) {
		for n := range maxMessages + 1 {
			l.Error(fmt.Sprint("error ", n))
		}
		l.Error(fmt.Sprint("error ", maxMessages))
	})
	if last := got[len(got)-1]; len(got) != maxMessages+2 || strings.Contains(last, "repeated") {
		t.Errorf("%d lines, want %d; the last is %s", len(got), maxMessages+2, last)
	}
}

func TestAFloodOfOneWarningIsMergedAmongManyOtherLines(t *testing.T) {
	got := logged(t, func(l hclog.Logger) {
		for n := range maxMessages {
			l.Info("hold broken", "token", n)
		}
		for port := range 10_000 {
			l.Warn("refused", "port", port)
		}
	})
	if len(got) != maxMessages+2 {
		t.Fatalf("%d lines, want %d", len(got), maxMessages+2)
	}
	check(t, got[maxMessages:], "[WARN]  lockd: refused: port=0", "[WARN]  lockd: refused: port=9999 repeated=9999")
}

func TestAForgottenMessageMakesRoomForAnother(t *testing.T) {
	got := logged(t, func(l hclog.Logger) {
		for n := range maxMessages {
			l.Warn(fmt.Sprint("warning ", n))
		}
		time.Sleep(interval + time.Second)
		l.Warn("refused")
		l.Warn("refused")
	})
	check(t, got[maxMessages:], "[WARN]  lockd: refused", "[WARN]  lockd: refused: repeated=1")
}
