package history

import (
	"slices"
	"time"
)

// evidence is what the answers of one partition show of its unanswered acquires. It only guides the search.
type evidence struct {
	// granted are the tokens of the answered grants, sorted.
	granted []uint64
	// ofRun has the tokens with which answers show a run's holds. A run that only a release shows has none.
	ofRun map[string][]uint64
	// blocks are the blocked names whose token no grant has. Such a holder has no run, so it may be all that shows of
	// an unanswered acquire.
	blocks []sighting
}

type sighting struct {
	token uint64
	at    int64
	// name is empty in a refusal, which may show a hold on another name than it has asked for.
	name Name
}

func evidenceIn(ops []Op) *evidence {
	e := &evidence{ofRun: make(map[string][]uint64)}
	for _, op := range ops {
		for _, w := range op.Wants {
			if op.Kind == Acquire && w.Token != 0 {
				e.granted = append(e.granted, w.Token)
			}
		}
	}
	slices.Sort(e.granted)
	for _, op := range ops {
		if _, isKnown := e.ofRun[op.Run]; !isKnown && op.Kind == Release && op.Outcome == OK {
			e.ofRun[op.Run] = nil
		}
		for _, h := range op.Holders {
			if _, isGranted := slices.BinarySearch(e.granted, h.Token); h.Run == "" && !isGranted {
				e.noteBlock(&op, h.Token)
			} else if h.Run != "" && !slices.Contains(e.ofRun[h.Run], h.Token) {
				e.ofRun[h.Run] = append(e.ofRun[h.Run], h.Token)
			}
		}
	}
	return e
}

func (e *evidence) noteBlock(op *Op, token uint64) {
	i := slices.IndexFunc(e.blocks, func(b sighting) bool { return b.token == token })
	if i < 0 {
		i, e.blocks = len(e.blocks), append(e.blocks, sighting{token: token, at: op.End})
	}
	if op.Kind == Read {
		e.blocks[i].name = op.Wants[0].Name
	}
}

// mayShow reports whether an answer may show that the acquire was applied.
func (e *evidence) mayShow(op *Op) bool {
	_, isSeen := e.ofRun[op.Run]
	return isSeen || len(e.tokensOf(op)) > 0
}

// tokensOf returns the tokens that answers suggest for an unanswered acquire.
func (e *evidence) tokensOf(op *Op) []uint64 {
	tokens, isSeen := e.ofRun[op.Run]
	if isSeen || op.Delay+op.MinHold == 0 {
		return tokens
	}
	for _, b := range e.blocks {
		asksForIt := b.name == "" || slices.ContainsFunc(op.Wants, func(w Want) bool { return w.Name == b.name })
		if asksForIt && b.at > op.Start && b.at-op.Start < int64(time.Minute) {
			tokens = append(tokens, b.token)
		}
	}
	return tokens
}

// isOutOfPlace reports whether an unanswered acquire could get none of its tokens, if it came right after the
// answered grant with the token highest.
func (e *evidence) isOutOfPlace(op *Op, highest uint64) bool {
	tokens := e.tokensOf(op)
	return len(tokens) > 0 && !slices.ContainsFunc(tokens, func(token uint64) bool {
		i, _ := slices.BinarySearch(e.granted, token)
		return i == 0 && highest == 0 || i > 0 && e.granted[i-1] == highest
	})
}
