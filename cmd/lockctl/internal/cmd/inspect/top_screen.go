package inspect

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/mattn/go-runewidth"
	"golang.org/x/term"

	"lockd/api"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/cmdutil"
	"lockd/cmd/lockctl/internal/render"
)

// topScreen is what "top" shows in a terminal.
type topScreen struct {
	*topReading
	// chosen stays on its name when the order changes. explained is zero while the list is shown.
	chosen, explained api.Name
	// scrolled counts the lines of the explanation that are above the screen.
	scrolled int
}

// runTop reads in the background, so that keys work while the cluster does not answer.
func runTop(c *cmdutil.Call, in *os.File, s *topScreen) error {
	before, err := term.MakeRaw(int(in.Fd()))
	if err != nil {
		return err
	}
	defer term.Restore(int(in.Fd()), before)
	fmt.Fprint(c.Out.Stdout, enterScreen)
	defer fmt.Fprint(c.Out.Stdout, leaveScreen)
	keys := make(chan byte)
	go readKeys(in, keys) // it ends with the process: nothing interrupts the read of a terminal
	var reading chan *topReading
	for due := time.After(topEvery); ; {
		_, height, _ := term.GetSize(int(in.Fd()))
		lines := drawTop(s, render.ScreenOf(c.Out.Stdout, c.Env.Get), cmp.Or(height, 24))
		fmt.Fprint(c.Out.Stdout, cursorHome+eraseLine+strings.Join(lines, "\r\n"+eraseLine)+eraseBelow)
		select {
		case <-c.Untimed.Done():
			return context.Cause(c.Untimed)
		case <-due:
			reading = make(chan *topReading, 1)
			go func(to chan<- *topReading, explained api.Name) {
				to <- readTop(c.Untimed, c, explained)
			}(reading, s.explained)
		case next := <-reading:
			if due, s.err = time.After(topEvery), next.err; next.err == nil {
				s.topReading = next
			}
		case pressed, open := <-keys:
			if !open || pressed == 'q' {
				return nil
			}
			if s.press(pressed) {
				due, reading = time.After(0), nil
			}
		}
	}
}

// readKeys sends the keys that are pressed. Arrows become j and k, and Ctrl-C and Ctrl-D become q.
func readKeys(in io.Reader, keys chan<- byte) {
	defer close(keys)
	plain := strings.NewReplacer("\x1b[A", "k", "\x1bOA", "k", "\x1b[B", "j", "\x1bOB", "j", "\x03", "q", "\x04", "q",
		"\n", "\r")
	for buffer := make([]byte, 256); ; {
		n, err := in.Read(buffer)
		if err != nil {
			return
		}
		for _, pressed := range []byte(plain.Replace(string(buffer[:n]))) {
			keys <- pressed
		}
	}
}

func (s *topScreen) position() int {
	return max(0, slices.IndexFunc(s.Overview.Names, func(n api.Summary) bool { return n.Name == s.chosen }))
}

// press handles a key, and reports whether something else must be read now.
func (s *topScreen) press(pressed byte) bool {
	names, step := s.Overview.Names, map[byte]int{'j': 1, 'k': -1}[pressed]
	switch isList := s.explained == (api.Name{}); {
	case !isList && step != 0:
		s.scrolled = max(0, s.scrolled+step)
	case !isList:
		s.explained = api.Name{}
		return true
	case len(names) == 0:
	case pressed == '\r':
		s.explained, s.why, s.scrolled = names[s.position()].Name, nil, 0
		return true
	default:
		s.chosen = names[min(max(0, s.position()+step), len(names)-1)].Name
	}
	return false
}

// drawTop returns the lines of a screen.
func drawTop(s *topScreen, on render.Screen, height int) (lines []string) {
	state := ""
	if s.err != nil {
		state = "NOT LIVE: " + strings.Join(strings.Fields(advice.Explain(s.err)), " ")
	}
	for _, line := range append(s.header(), state) {
		lines = append(lines, runewidth.Truncate(render.Printable(line), on.Width, "…"))
	}
	room := max(2, height-len(lines)-2)
	if s.explained != (api.Name{}) {
		if s.why != nil {
			text := strings.Split(strings.TrimSpace(s.why.Text(on)), "\n")
			s.scrolled = min(s.scrolled, max(0, len(text)-room))
			lines = append(lines, text[s.scrolled:min(len(text), s.scrolled+room)]...)
		}
		return append(lines, "", "Up, Down: scroll   Enter: back   q: quit")
	}
	const mark, noMark = "> ", "  "
	on.Width = max(1, on.Width-len(mark))
	list, at := on.Lines(topTable(s.Overview)), s.position()
	header, rows := list[0], list[1:]
	lines = append(lines, noMark+strings.TrimSpace(header))
	for i := max(0, at+2-room); i < min(len(rows), max(at+1, room-1)); i++ {
		before := noMark
		if i == at {
			before = mark
		}
		lines = append(lines, before+strings.TrimSpace(rows[i]))
	}
	return append(lines, "", fmt.Sprintf("Names: %d   Up, Down: choose   Enter: why   q: quit", s.Overview.Total))
}
