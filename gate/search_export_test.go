package gate

// The search (search_test.go) needs these for speed, and to tell states apart.

// Fork returns an independent table. Unlike Copy, it shares the records until either table changes them.
func (t *Table) Fork() *Table {
	return &Table{state: *t.state.snapshot(), budget: budget{stepsPerEntry: MaxSteps}}
}

// Peek returns a view that is valid until the next command. Unlike Snapshot, it causes no copying.
func (t *Table) Peek() *View { return &View{state: &t.state} }

// ReportsPrevious reports whether the next grant of n would describe how the last hold ended.
func (t *Table) ReportsPrevious(n Name) bool { return t.previous(n) != nil }

// QueueOrder compares two requests by their places in the queue.
func QueueOrder(a, b *Request) int { return a.Place.compare(b.Place) }
