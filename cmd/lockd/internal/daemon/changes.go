package daemon

import (
	"time"

	"github.com/hashicorp/go-hclog"

	"lockd/cluster"
	"lockd/fsm"
	"lockd/gate"
	"lockd/internal/auditlog"
)

// changeLogger is a cluster.Observer that also writes the operators' changes to the node's log, so that a cluster
// without --audit-log has a record of them. Package cluster logs the breaks.
type changeLogger struct {
	cluster.Observer
	logger hclog.Logger
}

// Applied makes no record of an ordinary lock, because it runs for each entry.
func (c changeLogger) Applied(a *fsm.Applied, replayed bool) {
	c.Observer.Applied(a, replayed)
	if replayed {
		return
	}
	if a.MemberChange != nil {
		c.log(a, memberRecord(a.MemberChange))
	}
	if a.AccessChange != nil {
		c.log(a, accessRecord(a.AccessChange))
	}
	for i := range a.Outcomes {
		for j := range a.Outcomes[i].Events {
			if e := &a.Outcomes[i].Events[j]; isIntervention(e) {
				c.log(a, eventRecord(e, 0, a.Level))
			}
		}
	}
}

// isIntervention reports whether a client has set or removed a freeze, or lifted the hold of another run.
func isIntervention(e *gate.Event) bool {
	switch e.Kind {
	case gate.EventFrozen, gate.EventUnfrozen:
		return e.ByClient // a freeze may also expire
	case gate.EventReleased:
		return e.Details != nil && e.Details.Lifted
	}
	return false
}

// log skips an operation that the audit log has no kind for.
func (c changeLogger) log(a *fsm.Applied, r auditlog.Record) {
	if r.Kind == "" {
		return
	}
	if r.Lifted {
		r.Kind = "lifted"
	}
	// A node that catches up logs a change long after it was made.
	at := time.UnixMilli(int64(a.Time)).UTC().Format(time.RFC3339)
	// A warning would be merged with the other changes of the same minute.
	c.logger.Info(r.Kind, append(changeFields(&r), "at", at, "index", a.Index)...)
}

// changeFields returns the keys and values of the fields that are set. The keys follow the line for a break.
func changeFields(r *auditlog.Record) (fields []any) {
	add := func(key string, value any, isSet bool) {
		if isSet {
			fields = append(fields, key, value)
		}
	}
	addText := func(key, value string) { add(key, value, value != "") }
	addText("by", r.User)
	addText("address", r.Address)
	addText("member", r.Member)
	addText("name", r.Name)
	add("allow", r.Allow, len(r.Allow) > 0)
	add("now", r.Now, r.Now)
	add("until", r.Until.Format(time.RFC3339), !r.Until.IsZero())
	add("forever", r.Forever, r.Forever)
	addText("key", r.Key)
	addText("ref", r.Ref)
	addText("owner", r.Owner)
	addText("run", r.RunID)
	add("token", r.Token, r.Token != 0)
	addText("freeze_id", r.FreezeID)
	addText("for", r.HoldFor)
	addText("reason", r.Reason)
	return fields
}
