package logwriter

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"lockd/internal/lasterror"
)

const (
	// maxLogLines limits the lines that wait to be written.
	maxLogLines = 4096
	// lastLogLines is the time that Close and Flush give the waiting lines.
	lastLogLines = 500 * time.Millisecond
)

// A Writer writes lines to another writer from a goroutine of its own. Any goroutine may call Write,
// which drops the line if maxLogLines are waiting.
type Writer struct {
	out     io.Writer
	lines   chan []byte
	dropped atomic.Int64
	writing lasterror.Value
	flushes chan chan struct{}
	closing chan struct{}
	closed  chan struct{}
}

// New returns a Writer to out. The caller must close it.
func New(out io.Writer) *Writer {
	w := &Writer{
		out: out, lines: make(chan []byte, maxLogLines), flushes: make(chan chan struct{}),
		closing: make(chan struct{}), closed: make(chan struct{}),
	}
	go w.run()
	return w
}

// Write implements io.Writer. It never blocks and never fails.
func (w *Writer) Write(line []byte) (int, error) {
	select {
	case w.lines <- bytes.Clone(line):
	default:
		w.dropped.Add(1)
	}
	return len(line), nil
}

// Err says why lines get lost at present, or returns nil.
func (w *Writer) Err() error {
	if w.dropped.Load() > 0 {
		return errors.New("no program reads it")
	}
	return w.writing.Err()
}

func (w *Writer) run() {
	defer close(w.closed)
	for {
		select {
		case line := <-w.lines:
			w.write(line)
		case flushed := <-w.flushes:
			w.drain()
			close(flushed)
		case <-w.closing:
			w.drain()
			return
		}
	}
}

func (w *Writer) drain() {
	for len(w.lines) > 0 {
		w.write(<-w.lines)
	}
}

// Flush writes the waiting lines, for at most lastLogLines.
func (w *Writer) Flush() {
	flushed, late := make(chan struct{}), time.After(lastLogLines)
	select {
	case w.flushes <- flushed:
	case <-late:
		return
	}
	select {
	case <-flushed:
	case <-late:
	}
}

func (w *Writer) write(line []byte) {
	_, err := w.out.Write(line)
	w.writing.Set(err)
	if n := w.dropped.Swap(0); n > 0 {
		fmt.Fprintf(w.out, "lockd: %d log lines were dropped because nobody read them\n", n)
	}
}

// Close writes the waiting lines, for at most lastLogLines. Call it once.
func (w *Writer) Close() {
	close(w.closing)
	select {
	case <-w.closed:
	case <-time.After(lastLogLines):
	}
}
