package gate

import (
	"iter"
	"slices"
	"strings"
)

// A request with a selector is for the pool of all resources that match at the moment (rule 26). A thousand such
// requests cannot each stand at a thousand names. So the table keeps one as it came, with the reference above the
// pool as its only name, where it conflicts with nothing. The rules meet it in two ways:
//
//   - claimOf resolves it into a request for an ordinary pool, for as long as a decision takes.
//   - state.selections has equal selectors side by side in the order of the queue. A search for the requests
//     that wait for a name looks at the first of each selector that matches.

// selects reports whether the request has a selector and is not resolved.
func (r *Request) selects() bool { return r.Select != "" && r.looked == 0 }

// guarded returns the names for which the user of an acquire or a request needs rules.
func (a *Attributes) guarded(wants []Want) []Want {
	if a.Select == "" {
		return wants
	}
	return []Want{{Name: Name{Reference, wants[0].Name.Text + "/*"}}}
}

// sizeBelow counts the resources among which the request selects.
func (s *state) sizeBelow(r *Request) int {
	if !r.selects() {
		return 0
	}
	return s.resources.Count(r.Wants[0].Name.Text+"/", r.Wants[0].Name.Text+string('/'+1))
}

// resolved returns the request for the first most names of its pool. What the selector has granted to the run stays
// in the pool, so that a repeat gets the same answer after a change of labels.
func (s *state) resolved(r *Request, most int) *Request {
	if !r.selects() {
		return r
	}
	pool, base := *r, r.Wants[0]
	pool.Wants, pool.looked = nil, 1
	for x := range s.resourcesBelow(base.Name.Text) {
		if pool.looked++; r.Select.Matches(x.Labels) {
			if pool.Wants = append(pool.Wants, Want{Name: x.Name, Mode: base.Mode}); len(pool.Wants) == most {
				break
			}
		}
	}
	for h := range s.holdsByRun.From(runKey{r.Owner(), Name{Reference, base.Name.Text + "/"}}) {
		if pool.looked++; h.Owner() != r.Owner() || !isInside(h.Name, base.Name) || pool.looked > 2*MaxResources {
			break
		}
		i, found := slices.BinarySearchFunc(pool.Wants, h.Name, func(w Want, n Name) int { return compareNames(w.Name, n) })
		if !found && h.Select == r.Select && h.Mode <= base.Mode {
			pool.Wants = slices.Insert(pool.Wants, i, Want{Name: h.Name, Mode: base.Mode})
		}
	}
	return &pool
}

// awaits reports whether a name is among those that a waiting request wants.
func (s *state) awaits(r *Request, n Name) bool {
	if !r.selects() {
		return r.names(n)
	}
	x := s.resource(n)
	return x != nil && isInside(n, r.Wants[0].Name) && r.Select.Matches(x.Labels)
}

func isInside(n, above Name) bool {
	rest, found := strings.CutPrefix(n.Text, above.Text)
	return found && n.Kind == Reference && strings.HasPrefix(rest, "/")
}

// noMatch refuses an acquire whose pool is too small. It lists values of the labels in its conditions, or of all
// labels if none has those.
func (s *state) noMatch(op *Acquire, c claim) Result {
	base := op.Wants[0].Name
	result := Result{Code: NoMatch, Run: op.Run, Missing: []Name{base}, Count: uint32(len(c.Wants))}
	var named, others []string
	for x := range s.resourcesBelow(base.Text) {
		for pair := range splitLines(string(x.Labels)) {
			list := &others
			if strings.Contains(string(op.Select), "\n"+pair[:strings.IndexByte(pair, '=')+1]) {
				list = &named
			}
			if len(*list) < MaxValues && !slices.Contains(*list, pair) {
				*list = append(*list, pair)
			}
		}
	}
	if named == nil {
		named = others
	}
	slices.Sort(named)
	result.Values = Labels(joinLines(named))
	return result
}

// In state.selections, a request with a limit has a mode of its own, and a parked one has the scope parkedScope.
const (
	limitedMode Mode  = 2
	parkedScope Scope = 1
)

// changeSelection is changeList for a request with a selector.
func (s *state) changeSelection(r *Request, change func(*requestIndex, Want, queueEntry)) {
	w := r.Wants[0]
	entry := queueEntry{r, w.Name.Text}
	if change(&s.requests[Reference], Want{Mode: parked}, entry); r.Any > 1 {
		change(&s.pools, Want{Mode: parked}, entry)
	}
	if r.Limit > 1 {
		w.Mode = limitedMode
	}
	if r.Parked {
		w.Scope = parkedScope
	}
	change(&s.selections, w, queueEntry{r, w.Name.Text + "\x00" + string(r.Select)})
}

// A line is the requests with one selector, mode and reference, in the order of the queue.
type line struct {
	tree *index[indexKey, queueEntry, queueEntry]
	text string
}

func (l line) scan(yield func(queueEntry) bool) bool { return scanText(l.tree, l.text, yield) }

// linesAgainst yields the lines that conflict with a want, or compete with it for room. last is parkedScope to get
// parked requests, too, and else zero.
func (s *state) linesAgainst(w Want, hasLimit bool, last Scope) iter.Seq[line] {
	return func(yield func(line) bool) {
		for m := range limitedMode + 1 {
			w := w
			if m != Exclusive && w.Mode == Shared {
				w.Scope = Node
			}
			for scope := range last + 1 {
				tree := &s.selections.trees[m][scope]
				if (m != Shared || w.Mode == Exclusive || hasLimit) && !s.linesAt(tree, w, yield) {
					return
				}
			}
		}
	}
}

// linesAt calls yield for the lines in whose pool is a name that w covers. It returns false if yield has.
func (s *state) linesAt(tree *index[indexKey, queueEntry, queueEntry], w Want, yield func(line) bool) bool {
	own, looks := s.resource(w.Name), 0
	if tree.Len() == 0 || w.Name.Kind != Reference || own == nil && w.Scope == Node {
		return true
	}
	scan := func(prefix string) bool {
		for from := prefix; ; {
			heads := first(1, tree.From(indexKey{text: from}))
			if len(heads) == 0 || !strings.HasPrefix(heads[0].text, prefix) {
				return true
			}
			head := heads[0]
			if from = head.text + "\x00"; w.Scope == Node {
				from = prefix + head.Select.nextFor(own.Labels)
			}
			isHit := s.awaits(head.Request, w.Name) || w.Scope == Tree && s.selectsBelow(head.Request, w.Name, &looks)
			if isHit && !yield(line{tree, head.text}) {
				return false
			}
		}
	}
	for above, ok := parent(w.Name.Text); ok; above, ok = parent(above) {
		if !scan(above + "\x00") {
			return false
		}
	}
	return w.Scope == Node || scan(w.Name.Text+"\x00") && scan(w.Name.Text+"/")
}

// selectsBelow reports whether a name of the request's pool is below n. After many looks it says so in any case.
func (s *state) selectsBelow(r *Request, n Name, looks *int) bool {
	if base := r.Wants[0].Name; isInside(base, n) {
		n = base
	}
	for x := range s.resourcesBelow(n.Text) {
		if *looks++; *looks > 2*MaxResources || r.Select.Matches(x.Labels) {
			return true
		}
	}
	return false
}

// blockedBySelector is blockedByRequest for the requests with a selector.
func (s *state) blockedBySelector(c claim, w Want) bool {
	first := earliest{except: c.Owner()}
	for l := range s.linesAgainst(w, c.Limit > 1, 0) {
		if l.scan(first.consider); first.request != nil && first.request.Place.before(c.Place) {
			return true
		}
	}
	return false
}

// selectorsInLine is firstInLine for the requests with a selector. It leaves out those that could not get the name.
func (t *Table) selectorsInLine(n Name, after Place) (list []*Request) {
	t.spendLooks(1)
	if h, held := t.holds[Reference].first(n.Text); held && h.strength() == (Want{Name: n}) &&
		t.requestOf(h.Owner()) == nil {
		return nil // as nearly always while requests wait
	}
	var first earliest
	for l := range t.linesAgainst(Want{Name: n}, true, 0) {
		t.spendLooks(1)
		count := 0
		l.scan(func(x queueEntry) bool {
			if x.Wants[0].Mode == Exclusive || x.Limit > 1 {
				return first.consider(x)
			}
			if after.before(x.Place) {
				list, count = append(list, x.Request), count+1
			}
			return count <= t.steps
		})
	}
	if first.request != nil && after.before(first.request.Place) {
		list = append(list, first.request)
	}
	return list
}

// couldTake reports whether nothing keeps a request with a selector from one name of its pool.
func (t *Table) couldTake(r *Request, n Name) bool {
	t.spendLooks(looksPerStep / 2)
	c := t.claimOf(r.narrowed([]Want{{Name: n, Mode: r.Wants[0].Mode}}))
	return c.has(0) || !t.blockedByHold(c, 0) && !t.blockedByRequest(c, c.joinedWants[0])
}

// nextAwaited returns the first reference at or after from at which a request may wait.
func (s *state) nextAwaited(from string) (text string, found bool) {
	text, found = s.requests[Reference].nextUnparked(from)
	if !s.selections.isEmpty() {
		for _, x := range first(1, s.resources.From(from)) {
			if !found || x.Name.Text < text {
				return x.Name.Text, true
			}
		}
	}
	return text, found
}
