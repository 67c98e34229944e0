package readmodel

import (
	"lockd/api"
	"lockd/gate"
)

// key describes a key with most holders and as many waiting requests after a place.
func (t *tableReader) key(name gate.Name, after gate.Cursor, most int) api.KeyState {
	l, page := t.holdersAndWaiters(name, after, most)
	return api.KeyState{
		Key: name.Text, Occupied: l.HolderCount > 0,
		HolderRunID: FirstRun(l.Holders), HoldersAndWaiters: page, Limit: l.Limit,
	}
}

func (t *tableReader) lock(name gate.Name, after gate.Cursor, most int) api.LockState {
	l, page := t.holdersAndWaiters(name, after, most)
	state := api.LockState{Ref: name.Text, HoldersAndWaiters: page, Limit: l.Limit,
		BuildNumber: t.view.BuildNumber(name)}
	for i := range l.CoveredBy {
		state.CoveredBy = append(state.CoveredBy, t.namedHold(&l.CoveredBy[i]))
	}
	state.Freezes = t.freezes(l.Freezes)
	for i, wait := range t.waiters(l.WaitingAbove) {
		ref := l.WaitingAbove[i].Name.Text
		t.size += len(ref)
		state.WaitingAbove = append(state.WaitingAbove, api.NamedWait{Ref: ref, Wait: wait})
	}
	return state
}

// holdersAndWaiters returns a page of the name's lists, and the name with the first part of
// them.
func (t *tableReader) holdersAndWaiters(
	name gate.Name, after gate.Cursor, most int,
) (first gate.Lock, page api.HoldersAndWaiters) {
	t.countBytes(name.Text)
	first = t.view.LockAfter(name, after, min(most, partSize))
	part := first
	for left := most; ; part = t.view.LockAfter(name, part.Next, min(left, partSize)) {
		page.Holders = append(page.Holders, t.holds(part.Holders)...)
		page.Waiters = append(page.Waiters, t.waiters(part.Waiters)...)
		left -= partSize
		if part.Next == (gate.Cursor{}) || left <= 0 || t.isFull() {
			break
		}
	}
	page.HolderCount, page.WaiterCount, page.Next = first.HolderCount, first.WaiterCount, cursorText(part.Next)
	return first, page
}

func (t *tableReader) keys(q *Query) api.KeyList {
	page := api.KeyList{Index: t.index}
	page.Next = t.eachName(q, func(n gate.Name, _ bool) {
		page.Keys = append(page.Keys, t.key(n, gate.Cursor{}, partSize))
	})
	return page
}

func (t *tableReader) locks(q *Query) api.LockList {
	page := api.LockList{Index: t.index}
	page.Next = t.eachName(q, func(n gate.Name, isReadable bool) {
		if isReadable {
			page.Locks = append(page.Locks, t.lock(n, gate.Cursor{}, partSize))
		} else {
			page.Locks = append(page.Locks, t.treeLock(n))
		}
	})
	return page
}

// eachName calls add for each name of one page. It returns the name after which the next
// page begins, if there is one.
func (t *tableReader) eachName(q *Query, add func(name gate.Name, isReadable bool)) (next string) {
	left := q.Limit
	for name, isReadable := range t.visibleNames(q) {
		if left == 0 || t.isFull() {
			return next
		}
		add(name, isReadable)
		next = name.Text
		left--
	}
	return ""
}

func (t *tableReader) history(name gate.Name) api.History {
	var history api.History
	history.Key, history.Ref = keyAndRef(name)
	for _, e := range t.view.History(name) {
		history.Endings = append(history.Endings, ending(e))
	}
	return history
}
