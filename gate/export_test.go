package gate

// WithoutTasks lets each command finish all that it causes, as the model does. Even the small
// universe of the random histories can need more than MaxSteps. tasks_test.go tests the tasks.
func (t *Table) WithoutTasks() *Table {
	t.maxSteps = 1 << 20
	return t
}
