package refusal

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"lockd/api"
)

// A Style writes sentences. Its zero value is that of a node.
type Style struct {
	// Local asks for times in the local zone instead of RFC 3339.
	Local bool
}

// maxListed is gate.MaxBlockers, the number of holds, and of freezes, after which a refusal stops listing them.
const maxListed = 10

// Occupied returns one clause for each name or freeze that is in the way. It is empty if p lists none.
func (s Style) Occupied(p *api.Problem) string {
	holds, freezes := len(p.Holders), 0
	for _, c := range p.Conflicts {
		freezes += len(c.Freezes)
		holds += len(c.Holders)
	}
	text := s.clauses(p)
	switch {
	case p.SameRun && holds == 0:
		return "the same run is at work elsewhere, and is already waiting for this"
	case p.SameRun:
		text = "the same run is at work elsewhere: " + text
	}
	if holds >= maxListed || freezes >= maxListed {
		text += "; there may be more"
	}
	return text
}

func (s Style) clauses(p *api.Problem) string {
	if p.Key != "" && !p.Repeated || len(p.Holders) > 0 {
		return s.Conflict("key "+Name(p.Key), p.Holders)
	}
	clauses := make([]string, 0, len(p.Conflicts))
	for i := range p.Conflicts {
		c := &p.Conflicts[i]
		switch {
		case len(c.Freezes) > 0:
		case len(c.Holders) == 0 && c.Waiting == 0:
			clauses = append(clauses, Name(c.Ref)+" has a queue above or below it, and other runs are ahead in that")
		default:
			clauses = append(clauses, s.Conflict(subject(c), c.Holders))
		}
		for _, f := range c.Freezes {
			if clause := s.Freeze(f); !slices.Contains(clauses, clause) {
				clauses = append(clauses, clause)
			}
		}
	}
	return strings.Join(clauses, "; ")
}

// subject names the reference of c, and that of its first holder if that is another.
func subject(c *api.Conflict) string {
	name := Name(c.Ref)
	if len(c.Holders) == 0 {
		return name
	}
	switch h := &c.Holders[0]; {
	case h.Ref == c.Ref:
		return name
	case len(h.Ref) < len(c.Ref):
		return TreeAbove(c.Ref, h.Ref)
	default:
		return "the tree " + name + " contains " + Name(h.Ref) + ", which"
	}
}

// TreeAbove returns the subject of a sentence about the tree that covers ref.
func TreeAbove(ref, tree string) string {
	return Name(ref) + " is below the tree " + Name(tree) + ", which"
}

// Conflict says who holds a name. Without holders, it is earlier requests that are in the way.
func (s Style) Conflict(subject string, holders []api.Hold) string {
	if len(holders) == 0 {
		return subject + " has a queue, and other runs are ahead in it"
	}
	verb, more := " is held by ", ""
	if holders[0].RunID == "" {
		verb = " is "
	}
	if len(holders) > 1 {
		more = " (and " + strconv.Itoa(len(holders)-1) + " more)"
	}
	return subject + verb + s.Hold(&holders[0]) + more
}

// Hold says who holds, since when, where and why. For a hold that has ended, it says what still blocks the name.
func (s Style) Hold(h *api.Hold) string {
	text := make([]byte, 0, 256)
	add := func(words ...string) {
		for _, word := range words {
			text = append(text, word...)
		}
	}
	if h.RunID == "" {
		add("blocked ", s.Blocked(h))
	} else {
		since := s.time(h.AcquiredAt)
		if s.Local { // the age tells the day
			_, since, _ = strings.Cut(since, " ")
		}
		add("run ", h.RunID, " since ", since, " (", Span(h.HeldMS), ")")
	}
	if !h.EndsAt.IsZero() {
		add(" until ", s.time(h.EndsAt))
	}
	if from := By(h.User, Client(h.Client)); from != "" {
		add(", ", from)
	}
	if h.Reason != "" {
		add(": ", Reason(h))
	}
	return string(text)
}

// Blocked says for how long a hold that has ended keeps others from its name.
func (s Style) Blocked(h *api.Hold) string {
	switch {
	case !h.MinHoldUntil.IsZero():
		return "until " + s.time(h.MinHoldUntil) + " by the min-hold of its last holder"
	case h.StoppingRunID != "":
		return "for up to 10s after a break, until run " + h.StoppingRunID + " has stopped"
	}
	return "for the lock delay of its last holder"
}

// Freeze says what is frozen, why, since when and by whom.
func (s Style) Freeze(f api.Freeze) string {
	text := Name(f.Ref) + " is frozen: " + f.Reason + " (since " + s.time(f.FrozenAt)
	if !f.EndsAt.IsZero() {
		text += ", until " + s.time(f.EndsAt)
	}
	if from := By(f.User, f.Client.Host); from != "" {
		text += ", set by " + from
	}
	return text + ")"
}

func (s Style) time(t time.Time) string {
	if s.Local {
		return t.Local().Format(time.DateTime)
	}
	return t.UTC().Format(time.RFC3339)
}
