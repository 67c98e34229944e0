package logwriter

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

type lateWriter struct{ text strings.Builder }

func (w *lateWriter) Write(line []byte) (int, error) {
	time.Sleep(time.Millisecond)
	return w.text.Write(line)
}

func TestFlushWritesTheWaitingLines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := new(lateWriter)
		w := New(out)
		defer w.Close()
		for range 3 {
			_, _ = w.Write([]byte("line\n"))
		}
		if w.Flush(); out.text.String() != "line\nline\nline\n" {
			t.Errorf("wrote %q", out.text.String())
		}
	})
}
