package gate

// What one command causes can be large: a session may hold a million names, and a tree may
// have as many waiters below it. A log entry does MaxSteps of such work. The rest becomes
// a Task, with which the next entries go on, so that other clients' commands are applied in
// between. While there are tasks, the leader proposes an Expire if no client sends a command.
//
// Nothing is granted wrongly meanwhile: a name stays closed until its hold has ended, and a
// request that may be grantable keeps its place in the queue.

// addTask leaves work for later. A stretch is looked at once, however often commands ask for it
// meanwhile: otherwise they could add tasks faster than the table does them.
func (t *Table) addTask(x Task) {
	if _, pending := t.tasksByStretch.Get(x.Queue); pending {
		return
	}
	x.Number = t.nextNumber()
	t.putTask(&x)
}

// repeatTask has a review or a sweep begin once more when it is done.
func (t *Table) repeatTask(x *Task) {
	again := *x
	again.Again = true
	t.dropTask(x)
	t.putTask(&again)
}

// continueTask leaves the rest of a review or a sweep, or its repetition, for later.
func (t *Table) continueTask(rest Stretch, isDone, again bool) {
	switch {
	case !isDone:
		t.addTask(Task{Queue: rest, Again: again})
	case again:
		t.addTask(Task{Queue: rest.from(rest.Name.Text)})
	}
}

// doTasks goes on with the tasks, oldest first, for as many steps as are left.
func (t *Table) doTasks() {
	for t.budget.hasSteps() {
		x := t.firstTask()
		if x == nil {
			return
		}
		t.dropTask(x)
		switch {
		case x.Recheck != 0:
			t.recheck(x.Recheck)
		case !x.Session.IsZero():
			t.endExpired(x)
		case x.Queue.Pools:
			t.goOnReviewing(x)
		case x.Queue.Sweep:
			t.goOnSweeping(x)
		default:
			t.grantAll(t.lookAt(x.Queue, nil))
		}
		t.wake()
	}
	if t.tasks.Len() > 0 {
		t.timer(Unfinished, 0, taskPause)
	}
}

// endExpired ends the holds and requests of a session that has expired.
func (t *Table) endExpired(x *Task) {
	if t.budget.hasSteps() {
		t.endSome(x.Session.Number, EndExpired, x.LockDelay)
	}
	if !t.idle(x.Session.Number) {
		t.addTask(*x)
		return
	}
	t.event(Event{Kind: EventSessionEnded, User: x.User, Session: x.Session})
}
