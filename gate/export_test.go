package gate

// WithoutTasks lets each command finish all that it causes, as the model does. Even the small
// universe of the random histories can need more than MaxSteps. tasks_test.go tests the tasks.
func (t *Table) WithoutTasks() *Table {
	t.budget.stepsPerEntry = 1 << 20
	return t
}

// WithSteps lowers MaxSteps, so that small histories leave tasks.
func (t *Table) WithSteps(steps int) *Table {
	t.budget.stepsPerEntry = steps
	return t
}

// WithLooseHolds lowers looseHolds, so that small tables pack their holds.
func (t *Table) WithLooseHolds(holds int) *Table {
	t.holdStore.MostLoose = holds
	return t
}

// IsWronglyParked reports whether no task is left, and yet a request is parked that should not be, or the reverse.
func (t *Table) IsWronglyParked(r *Request) bool {
	must, _ := t.mustPark(t.claimOf(r))
	return t.tasks.Len() == 0 && r.Parked != must
}

// WithLargePools makes every pool count as large, so that small histories use shortlists and sweeps.
func (t *Table) WithLargePools() *Table {
	t.smallPool = 0
	return t
}

// Copy returns a table with the same records, and the usual limits.
func (t *Table) Copy() *Table { return rebuild(t.Snapshot()) }

// ApplyCounted is Apply that also returns the looks which the entry has taken at the table's indexes, and what it was
// charged, in holds.
func (t *Table) ApplyCounted(cmd *Command) (_ Outcome, looks, charged int) {
	t.epoch.Looks = &looks
	defer func() { t.epoch.Looks = nil }()
	out, search := t.Apply(cmd, 1), &t.budget.search
	return out, looks, (MaxSteps-t.budget.steps)*holdsPerStep + MaxSearch - search.left/search.prices.hold
}
