package virtual

import (
	"slices"
	"time"

	"lockd/gate"
)

// window is that of a key that was granted with min_hold (rule 20).
type window struct {
	hold *hold
	// The client asked for it in term. It lasts from then until end at least.
	asked, end time.Time
	term       uint64
}

// term returns the highest term that a running node has applied.
func (w *world) term() (term uint64) {
	for _, m := range w.members {
		if p := w.process(m); p != nil {
			view, _, _, _ := p.node.Stale()
			term = max(term, view.Counters().Term)
		}
	}
	return term
}

func (b *checker) windowOpened(x window) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.windows = append(b.windows, x)
}

// checkWindows checks that the windows of earlier grants have left room for a hold. The wall clocks of
// the nodes differ by hours, so a window counts only while its leader stays.
func (b *checker) checkWindows(h *hold) {
	now, calm, term := time.Now(), b.world.healthySince(), b.world.term()
	b.mu.Lock()
	b.windows = slices.DeleteFunc(b.windows, func(x window) bool {
		return !now.Before(x.end) || x.term != term || calm.IsZero() || calm.After(x.asked)
	})
	closed := 0
	for _, x := range b.windows {
		if x.hold.name == h.name && x.hold.token < h.token {
			closed++
		}
	}
	b.mu.Unlock()
	if closed > 0 && closed >= h.name.limit {
		b.world.violated("%s is granted to %s within the windows of %d others", h.name, h.run, closed)
	}
}

// checkLatest checks that at most one request with latest waits for a key (rule 19).
func (w *world) checkLatest(view *gate.View) {
	waiting := make(map[gate.Name]string)
	for r := range view.AllRequests() {
		if !r.Latest {
			continue
		}
		if other := waiting[r.Wants[0].Name]; other != "" {
			w.violated("%s and %s wait for %v, both with latest", other, r.Run, r.Wants[0].Name)
		}
		waiting[r.Wants[0].Name] = r.Run
	}
}
