package history

import "github.com/anishathalye/porcupine"

// A search runs Porcupine on one partition, within a budget.
type search struct {
	sessions map[string]*lease
	// used counts the steps of the model, up to budget.
	used, budget int
	// isCutShort is set once a step was refused because the budget was spent.
	isCutShort bool
}

// A visit is one point of Porcupine's depth-first search. Each step that succeeds leads to a new visit.
type visit struct {
	table *table
	// hasObserved is set once an operation that changes nothing has succeeded here.
	hasObserved bool
}

// check returns whether ops have an order, or porcupine.Unknown if the budget does not suffice. With shown,
// it tries only the orders that agree with that.
func (s *search) check(ops []Op, shown *evidence) porcupine.CheckResult {
	model := porcupine.Model{
		Init:  func() any { return &visit{table: &table{}} },
		Step:  func(state, input, _ any) (bool, any) { return s.step(state.(*visit), input, shown) },
		Equal: func(a, b any) bool { return a.(*visit).table.equal(b.(*visit).table) },
		Hash:  func(state any) uint64 { return state.(*visit).table.hash() },
	}
	switch {
	case porcupine.CheckOperations(model, steps(ops, s.sessions)):
		return porcupine.Ok
	case s.isCutShort:
		return porcupine.Unknown
	}
	return porcupine.Illegal
}

// step applies input to the table. It also refuses steps to shorten the search, which can never make a
// wrong history pass.
func (s *search) step(from *visit, input any, shown *evidence) (bool, *visit) {
	// If any order continues from here, so does one that begins with the operation that changes
	// nothing. Without this, Porcupine tries each subset of the reads that overlap during a stall.
	if from.hasObserved {
		return false, nil
	}
	if s.used == s.budget {
		s.isCutShort = true
		return false, nil
	}
	s.used++
	op, isOp := input.(*Op)
	isGuessed := shown != nil && isOp && op.Kind == Acquire && op.Outcome == Unknown && !from.table.finished
	if isGuessed && shown.isOutOfPlace(op, from.table.highestToken) {
		return false, nil
	}
	ok, next := from.table.apply(input)
	if !ok {
		return false, nil
	}
	if isOp {
		from.hasObserved = op.Kind == Read || op.Outcome == Occupied || op.Outcome == NotHeld
	}
	return true, &visit{table: next}
}
