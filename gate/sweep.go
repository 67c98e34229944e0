package gate

// When a selector leaves the queue, all names below its base are worth a look. In a large pool, a look at them all for
// each grant would cost the square of its size. So a task sweeps that tree, and one sweep serves all that come due
// before it begins. It grants as it goes, and stays at a name while requests get something from that.

// needsSweep reports whether a sweep takes the place of a look at what was freed.
func (s *state) needsSweep(freed Want) bool {
	return freed.Scope == Tree && s.hasSelectors() && s.isLarge(freed.Name)
}

// sweepLater has a tree swept from its beginning, after the sweep that is under way there.
func (t *Table) sweepLater(top Name) {
	whole := Stretch{Name: top, Tree: true, From: top.Text, Sweep: true}
	older, hasOlder := t.tasksByStretch.Get(whole)
	switch {
	case !hasOlder:
		t.addTask(Task{Queue: whole})
	case older.Queue != whole:
		t.repeatTask(older)
	}
}

// goOnSweeping does a part of a sweep.
func (t *Table) goOnSweeping(x *Task) {
	rest, isDone := t.sweepSome(x.Queue)
	again := x.Again
	if newer, found := t.tasksByStretch.Get(rest); found { // its own grants have asked for that one
		t.dropTask(newer)
		again = true
	}
	t.continueTask(rest, isDone, again)
}

// sweepSome sweeps as far as the budget allows, and returns the rest.
func (t *Table) sweepSome(x Stretch) (rest Stretch, isDone bool) {
	for t.budget.hasSteps() {
		waiting := t.requestsByNumber.Len()
		candidates, isNameDone := t.lookAtName(&x, nil)
		t.grantAll(candidates)
		switch {
		case t.requestsByNumber.Len() < waiting:
			x = x.from(x.From)
		case isNameDone:
			text, found := x.nextName(t.nextAwaited)
			if !found {
				return x, true
			}
			x = x.from(text)
		}
	}
	return x, false
}
