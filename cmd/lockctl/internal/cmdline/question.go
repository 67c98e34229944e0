package cmdline

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"
	"golang.org/x/term"

	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/render"
	"lockd/internal/chans"
)

// inputInterval is how often a question looks for its answer. A blocking read cannot be interrupted.
const inputInterval = 20 * time.Millisecond

// CanAsk reports whether Stdin is a terminal, which Confirm needs.
func (l *Line) CanAsk() bool {
	stdin, ok := l.Stdin.(*os.File)
	return ok && term.IsTerminal(int(stdin.Fd()))
}

// Confirm asks the user to type word in order to do action. Any other answer is an error that ends
// with otherwise.
func (l *Line) Confirm(ctx context.Context, word, action, otherwise string) error {
	typed, err := l.ask(ctx, fmt.Sprintf("Type %s to %s: ", render.Name(word), action))
	if errors.Is(err, io.EOF) || err == nil && typed != word {
		return exit.With(exit.Refused, fmt.Errorf("you did not type %s: %s", word, otherwise))
	}
	return err
}

// ask returns the line that the user types, and reads nothing beyond it. It fails with the cause of
// ctx, or with io.EOF if the input ends before anything was typed. Stdin must be a file.
func (l *Line) ask(ctx context.Context, question string) (string, error) {
	fmt.Fprint(l.Out.Stderr, question)
	var line []byte
	for next := make([]byte, 1); next[0] != '\n'; line = append(line, next[0]) {
		err := l.awaitInput(ctx)
		if err == nil {
			if n, _ := l.Stdin.Read(next); n > 0 {
				continue
			}
			if len(line) > 0 { // what was typed counts
				break
			}
			err = io.EOF // a terminal that has hung up fails in other ways
		}
		fmt.Fprintln(l.Out.Stderr)
		return "", err
	}
	return strings.TrimSpace(string(line)), nil
}

// awaitInput waits until hasInput is true, or returns the cause of ctx.
func (l *Line) awaitInput(ctx context.Context) error {
	for ctx.Err() == nil && !l.hasInput() {
		chans.Sleep(ctx, inputInterval)
	}
	return context.Cause(ctx)
}

// hasInput reports whether a read from stdin, a file, would return at once. It calls select, because
// poll does not work for terminals on macOS.
func (l *Line) hasInput() bool {
	fd := int(l.Stdin.(*os.File).Fd())
	var readable unix.FdSet
	readable.Set(fd)
	n, err := unix.Select(fd+1, &readable, nil, nil, new(unix.Timeval))
	return err == nil && n > 0
}
