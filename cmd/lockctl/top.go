package main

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
	"github.com/urfave/cli/v2"
	"golang.org/x/term"

	"lockd/api"
	"lockd/cmd/lockctl/internal/advice"
	"lockd/cmd/lockctl/internal/health"
	"lockd/cmd/lockctl/internal/locks"
	"lockd/cmd/lockctl/internal/render"
	"lockd/cmd/lockctl/internal/why"
)

const (
	topEvery = time.Second
	topNames = 100
	// rateSpan is the least time over which a rate is measured.
	rateSpan = 5 * time.Second

	// These control sequences switch to the second screen, without cursor and line wrap, and back.
	enterScreen, leaveScreen          = "\x1b[?1049h\x1b[?25l\x1b[?7l", "\x1b[?7h\x1b[?25h\x1b[?1049l"
	cursorHome, eraseLine, eraseBelow = "\x1b[H", "\x1b[K", "\x1b[J"
)

func (a *app) topCommand() *cli.Command {
	return &cli.Command{
		Name: "top", Usage: "show the contended locks, the longest wait, rates and nodes, live", ArgsUsage: "[TEXT]",
		Description: `Choose a lock with the arrow keys, or j and k. Enter shows "why" for it, and q quits. With TEXT it
shows only locks that have it in their name, run, user, host or reason. Without a terminal it
prints once.

  lockctl top
  lockctl top prod | head`,
		Action: a.request(0, 1, func(_ context.Context, r *request) error {
			first := readTop(r.Context.Context, r, api.Name{})
			in, isFile := a.stdin.(*os.File)
			switch {
			case first.err != nil:
				return first.err
			case a.out.Format != render.FormatTable:
				return a.out.Print(first, topTable(first.Overview))
			case a.out.Screen.Width == 0 || !isFile || !term.IsTerminal(int(in.Fd())) || a.env.Get("TERM") == "dumb":
				if err := a.out.PrintLines(nil, append(first.header(), "")...); err != nil {
					return err
				}
				return a.out.Print(first, topTable(first.Overview))
			}
			return a.runTop(r, in, &topScreen{topReading: first})
		}),
	}
}

// topReading is all that "top" reads at one time.
type topReading struct {
	Status   *api.Status   `json:"status"`
	Activity *api.Activity `json:"activity"`
	Overview *api.Overview `json:"overview"`

	longest *api.Overview
	why     *why.Explanation
	err     error
}

// readTop also explains a name, unless that is zero.
func readTop(ctx context.Context, r *request, explained api.Name) *topReading {
	ctx, cancel := context.WithTimeout(ctx, r.Duration("timeout"))
	defer cancel()
	t, search := new(topReading), strings.Join(r.args, "")
	var errs [5]error
	t.Status, errs[0] = r.cluster.Status(ctx)
	t.Activity, errs[1] = r.cluster.Activity(ctx)
	t.Overview, errs[2] = r.cluster.Overview(ctx, search, api.ByContention, topNames)
	t.longest, errs[3] = r.cluster.Overview(ctx, search, api.ByWait, 1)
	if explained != (api.Name{}) {
		k, name := locks.Split(explained)
		t.why, errs[4] = why.Explain(ctx, r.cluster, k, name)
	}
	t.err = cmp.Or(errs[:]...)
	return t
}

func (t *topReading) header() []string {
	var nodes []string
	for _, m := range t.Status.Members {
		nodes = append(nodes, m.ID+" "+health.RoleText(m))
	}
	if t.Status.Leader == nil {
		nodes = append(nodes, "NO LEADER: the list may be out of date")
	}
	lines := []string{"Nodes: " + strings.Join(nodes, ", ")}
	if samples := t.Activity.Samples; len(samples) > 0 {
		now, before := samples[len(samples)-1], samples[0]
		for _, s := range samples {
			if now.At.Sub(s.At) >= rateSpan {
				before = s
			}
		}
		seconds := max(1, now.At.Sub(before.At).Seconds())
		lines = append(lines, fmt.Sprintf("Holds: %d   Waiting: %d   Sessions: %d   Grants: %.1f/s   Commands: %.1f/s",
			now.Holds, now.Waiting, now.Sessions, float64(now.Grants-before.Grants)/seconds, float64(now.Commands-before.Commands)/seconds))
	}
	longest := "none"
	if names := t.longest.Names; len(names) > 0 && names[0].Longest != nil {
		longest = fmt.Sprintf("%s, %s for %s", names[0].Longest.RunID, render.Span(names[0].Longest.WaitedMS), names[0].Key+names[0].Ref)
	}
	return append(lines, "Longest wait: "+longest)
}

func topTable(o *api.Overview) *render.Table {
	t := &render.Table{Columns: []string{"NAME", "KIND", "WAITING", "LONGEST", "RUN", "HELD", "CLIENT", "REASON"}}
	for _, n := range o.Names {
		k, name := locks.Split(n.Name)
		var longest, run, held string
		if n.Longest != nil {
			longest = render.Span(n.Longest.WaitedMS)
		}
		h := cmp.Or(n.Holder, new(api.Hold))
		if n.Holder != nil {
			run, held = render.Run(h.RunID), render.Span(h.HeldMS)
		}
		if n.HolderCount > 1 {
			run += fmt.Sprintf(" +%d", n.HolderCount-1)
		}
		t.Add(name, k, n.WaiterCount+n.WaitingBelow, longest, run, held, render.Client(h.Client), h.Reason)
		if n.Holder != nil {
			t.RewordIfBlocked(*h)
		}
	}
	return t
}

// topScreen is what "top" shows in a terminal.
type topScreen struct {
	*topReading
	// chosen stays on its name when the order changes. explained is zero while the list is shown.
	chosen, explained api.Name
	// scrolled counts the lines of the explanation that are above the screen.
	scrolled int
}

// runTop reads in the background, so that keys work while the cluster does not answer.
func (a *app) runTop(r *request, in *os.File, s *topScreen) error {
	before, err := term.MakeRaw(int(in.Fd()))
	if err != nil {
		return err
	}
	defer term.Restore(int(in.Fd()), before)
	fmt.Fprint(a.out.Stdout, enterScreen)
	defer fmt.Fprint(a.out.Stdout, leaveScreen)
	keys := make(chan byte)
	go readKeys(in, keys) // it ends with the process: nothing interrupts the read of a terminal
	var reading chan *topReading
	for due := time.After(topEvery); ; {
		_, height, _ := term.GetSize(int(in.Fd()))
		lines := a.drawTop(s, render.ScreenOf(a.out.Stdout, a.env.Get), cmp.Or(height, 24))
		fmt.Fprint(a.out.Stdout, cursorHome+eraseLine+strings.Join(lines, "\r\n"+eraseLine)+eraseBelow)
		select {
		case <-r.Done():
			return context.Cause(r.Context.Context)
		case <-due:
			reading = make(chan *topReading, 1)
			go func(to chan<- *topReading, explained api.Name) { to <- readTop(r.Context.Context, r, explained) }(reading, s.explained)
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
	plain := strings.NewReplacer("\x1b[A", "k", "\x1bOA", "k", "\x1b[B", "j", "\x1bOB", "j", "\x03", "q", "\x04", "q", "\n", "\r")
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
func (a *app) drawTop(s *topScreen, on render.Screen, height int) (lines []string) {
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
