package scenario

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"lockd/client"
	"lockd/test/testenv"
)

// stepTime passes after each step. It covers the client's first pauses between attempts.
const stepTime = 200 * time.Millisecond

func TestScenarios(t *testing.T) {
	files, err := filepath.Glob("../../testdata/scenarios/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("no scenarios: %v", err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		check(t, err)
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			line := 1
			for story := range strings.SplitSeq(string(text), "\n\n") {
				name, _, _ := strings.Cut(strings.TrimPrefix(story, "# "), ":")
				t.Run(name, func(t *testing.T) {
					testenv.Bubble(t, func(t *testing.T) { runStory(t, story, filepath.Base(file), line) })
				})
				line += strings.Count(story, "\n") + 2
			}
		})
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// world is the state of one story.
type world struct {
	t *testing.T
	// node serves the clients A and B, and the other process.
	node    http.Handler
	clients map[string]*client.Client
	links   map[string]*link
	cancels map[string]context.CancelFunc // by the label of a Lock call

	mu sync.Mutex
	// guards are by label. live contains those that were neither lost nor released so far.
	guards, live map[string]*client.Guard
	// events are what has happened during the current step.
	events []string
	// log is what all clients have logged.
	log string
}

func (w *world) Write(line []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.log += string(line)
	return len(line), nil
}

func (w *world) hasLogged(text string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return strings.Contains(w.log, text)
}

func newWorld(t *testing.T) *world {
	return &world{
		t: t, node: startNode(t, host), clients: map[string]*client.Client{}, links: map[string]*link{},
		cancels: map[string]context.CancelFunc{}, guards: map[string]*client.Guard{}, live: map[string]*client.Guard{},
	}
}

func runStory(t *testing.T, story, file string, firstLine int) {
	w := newWorld(t)
	defer w.close()
	for i, line := range strings.Split(story, "\n") {
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		step, want, _ := strings.Cut(line, "->")
		w.do(strings.Fields(step))
		if got, want := w.takeEvents(), strings.TrimSpace(want); got != want {
			t.Fatalf("%s:%d: %s\n got %s\nwant %s", file, firstLine+i, step, got, want)
		}
	}
}

// settle lets the clients and the node do what they can.
func settle() {
	time.Sleep(stepTime)
	synctest.Wait()
}

func (w *world) note(format string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.events = append(w.events, fmt.Sprintf(format, args...))
}

// takeEvents returns the events of a step, with the guards that it has lost, in alphabetical order.
func (w *world) takeEvents() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	events := w.events
	w.events = nil
	for label, guard := range w.live {
		if cause := context.Cause(guard.Context()); cause != nil {
			events = append(events, label+" lost: "+errorWord(cause))
			delete(w.live, label)
		}
	}
	slices.Sort(events)
	return strings.Join(events, "; ")
}

// client returns the client with that name, and makes it at its first use.
func (w *world) client(name string) (*client.Client, *link) {
	if w.clients[name] != nil {
		return w.clients[name], w.links[name]
	}
	if name != "A" && name != "B" {
		w.t.Fatalf("there is no client %q", name)
	}
	l := newLink(w.t, w.node)
	c, err := client.New(client.Config{
		Addrs: []string{"http://" + host}, DialContext: l.dial, PlainHTTP: true, TTL: time.Hour,
		Logger: slog.New(slog.NewTextHandler(w, nil)),
	})
	check(w.t, err)
	useVirtualClock(c)
	w.clients[name], w.links[name] = c, l
	return c, l
}

// useVirtualClock replaces the clock of a new client. It measures leases with CLOCK_BOOTTIME, which
// synctest does not replace, and has no exported way to change that.
func useVirtualClock(c *client.Client) {
	now := (*func() time.Duration)(reflect.ValueOf(c).Elem().FieldByName("now").Addr().UnsafePointer())
	base, start := (*now)(), time.Now()
	*now = func() time.Duration { return base + time.Since(start) }
}

// close fails the story if one of its faults has hit nothing, because it then tells another race.
func (w *world) close() {
	for name, l := range w.links {
		for _, kind := range l.faultyKinds() {
			if !l.deliver(kind) && !w.t.Failed() {
				w.t.Errorf("%s has sent no %s for the fault to hit", name, kind)
			}
		}
	}
	for _, c := range w.clients {
		if err := c.Close(context.Background()); err != nil {
			w.t.Error(err)
		}
	}
	settle()
}
