package logwriter

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"
)

func TestALogThatNobodyReadsDoesNotBlockTheNode(t *testing.T) {
	reader, pipe := io.Pipe()
	w := New(pipe)
	const lines = 4 * maxLogLines
	for n := range lines {
		fmt.Fprintf(w, "line %d\n", n)
	}
	read := make(chan string)
	go func() {
		text, _ := io.ReadAll(reader)
		read <- string(text)
	}()
	close(w.closing)
	<-w.closed
	_ = pipe.Close()
	text := <-read
	if !strings.HasPrefix(text, "line 0\n") || !strings.Contains(text, "log lines were dropped") {
		t.Errorf("%.100s … %s", text, text[max(0, len(text)-100):])
	}
	// One more line is being written while the queue is full.
	if written := strings.Count(text, "line "); written < maxLogLines || written > maxLogLines+1 {
		t.Errorf("%d lines were written, the limit is %d", written, maxLogLines)
	}
}

func TestTheEndOfTheProcessDoesNotWaitForAReaderOfTheLog(t *testing.T) {
	reader, pipe := io.Pipe()
	w := New(pipe)
	fmt.Fprintln(w, "unread")
	w.Close() // would block for ever
	_ = reader.Close()
	<-w.closed
}

func TestTheLogIsWrittenInOrderUntilTheEnd(t *testing.T) {
	var out bytes.Buffer
	w := New(&out)
	fmt.Fprintln(w, "one")
	fmt.Fprintln(w, "two")
	w.Close()
	if out.String() != "one\ntwo\n" {
		t.Errorf("%q", &out)
	}
	fmt.Fprintln(w, "after the end")
	if out.String() != "one\ntwo\n" {
		t.Errorf("%q", &out)
	}
}
