package history

import "slices"

// checkLatest checks rule 19. All clients of a history have one user.
func (r *replay) checkLatest() {
	var latest []Op
	for _, op := range r.ops {
		if op.Kind == Acquire && op.Latest {
			latest = append(latest, op)
		}
	}
	for _, op := range r.ops {
		mayHaveEnded := func(newer Op) bool {
			return newer.Run == op.SupersededBy && newer.Run != op.Run && sameNames(op, newer) &&
				newer.Start < op.End && !newer.isQueuedBefore(op.Start) && op.Start < newer.End
		}
		if op.Outcome == Superseded && (!op.Latest || !slices.ContainsFunc(latest, mayHaveEnded)) {
			r.violated(NotLatest, op.SupersededBy+" cannot have superseded "+op.Run, op)
		}
	}
	for _, older := range latest {
		for _, newer := range latest {
			if older.isQueuedBefore(newer.Start) && len(newer.Queued) > 0 && sameNames(older, newer) &&
				r.waitsAfter(older, newer.Queued[0]) {
				r.violated(NotLatest, older.Run+" waits beside "+newer.Run, older, newer)
			}
		}
	}
}

func sameNames(a, b Op) bool {
	return slices.EqualFunc(a.Wants, b.Wants, func(x, y Want) bool { return x.Name == y.Name })
}

// isQueuedBefore reports whether an answer before time t has said that the acquire was queued.
func (o *Op) isQueuedBefore(t int64) bool { return len(o.Queued) > 0 && o.Queued[0] < t }

// waitsAfter reports whether the request was certainly queued after time t: an attempt that was sent
// later was told so, or it was granted after a hold that cannot have ended by then.
func (r *replay) waitsAfter(op Op, t int64) bool {
	if n := len(op.Queued); n > 1 && op.Queued[n-2] > t {
		return true
	}
	return op.Outcome == OK && op.Limit <= 1 && slices.ContainsFunc(r.holds, func(g *hold) bool {
		return g.grant.Outcome == OK && g.want.Token < op.Wants[0].Token && g.free > t &&
			g.weakFrom == Never && conflict(g.want, op.Wants[0])
	})
}
