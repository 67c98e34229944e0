package auditlog

import "strings"

// An exclusionChecker follows the holds on references that belong to sessions, and reports those that conflict
// (rule 1). It needs no exception for hotfixes, because they pass only persistent holds. The lines of keys do not
// say how many holders a key allows.
type exclusionChecker struct {
	// seq is that of the last change.
	seq   uint64
	holds map[holdID]*sessionHold
	index map[indexKey]map[*sessionHold]bool
}

type holdID struct{ owner, run, ref string }

type sessionHold struct {
	holdID
	token            uint64
	isShared, isTree bool
}

// An indexKey names the holds of one mode that have one relation to a reference.
type indexKey struct {
	relation relation
	ref      string
	isShared bool
}

type relation uint8

const (
	heldAt relation = iota
	treeAt
	heldBelow
)

// keys returns where a hold is listed, or where its rivals are. The two differ in their relation to the ancestors
// of h, and to its tree.
func (h *sessionHold) keys(toAncestors, toTree relation, isShared bool) []indexKey {
	keys := []indexKey{{heldAt, h.ref, isShared}}
	if h.isTree {
		keys = append(keys, indexKey{toTree, h.ref, isShared})
	}
	for end := strings.LastIndexByte(h.ref, '/'); end > 0; end = strings.LastIndexByte(h.ref[:end], '/') {
		keys = append(keys, indexKey{toAncestors, h.ref[:end], isShared})
	}
	return keys
}

func (h *sessionHold) ownKeys() []indexKey { return h.keys(heldBelow, treeAt, h.isShared) }

func (h *sessionHold) rivalKeys() []indexKey {
	keys := h.keys(treeAt, heldBelow, false)
	if !h.isShared {
		keys = append(keys, h.keys(treeAt, heldBelow, true)...)
	}
	return keys
}

// check takes the next change. After missing changes it forgets all holds, because they may have ended.
func (x *exclusionChecker) check(c *cursor, report *Report) {
	if len(report.Conflicts) == maxFindings { // each further conflict would make the search longer
		return
	}
	r := &c.record
	if x.holds == nil || r.Seq != x.seq+1 {
		x.holds = make(map[holdID]*sessionHold)
		x.index = make(map[indexKey]map[*sessionHold]bool)
	}
	x.seq = r.Seq
	if r.Ref == "" || r.Session == "" || r.Extended {
		return
	}
	id := holdID{r.Owner, r.RunID, r.Ref}
	switch r.Kind {
	case "released", "expired", "broken":
		x.remove(id)
	case "acquired", "moved":
		x.remove(id)
		h := &sessionHold{holdID: id, token: r.Token, isShared: r.Mode == "shared", isTree: r.Scope == "tree"}
		if rival := x.oldestRival(h); rival != nil {
			note(&report.Conflicts, "%s:%d: run %q got %q while run %q worked on %q",
				c.name, c.line, h.run, h.ref, rival.run, rival.ref)
		}
		x.add(h)
	}
}

func (x *exclusionChecker) oldestRival(h *sessionHold) (oldest *sessionHold) {
	for _, key := range h.rivalKeys() {
		for other := range x.index[key] {
			if other.owner == h.owner && other.run == h.run {
				continue
			}
			if oldest == nil || other.token < oldest.token {
				oldest = other
			}
		}
	}
	return oldest
}

func (x *exclusionChecker) add(h *sessionHold) {
	x.holds[h.holdID] = h
	for _, key := range h.ownKeys() {
		if x.index[key] == nil {
			x.index[key] = make(map[*sessionHold]bool)
		}
		x.index[key][h] = true
	}
}

func (x *exclusionChecker) remove(id holdID) {
	h := x.holds[id]
	if h == nil {
		return
	}
	delete(x.holds, id)
	for _, key := range h.ownKeys() {
		delete(x.index[key], h)
		if len(x.index[key]) == 0 {
			delete(x.index, key)
		}
	}
}
