package daemon

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"

	"lockd/api"
	"lockd/cluster/datadir"
	"lockd/cmd/lockd/internal/config"
	"lockd/fsm"
	"lockd/fsm/access"
	"lockd/fsm/membership"
	"lockd/gate"
	"lockd/internal/attributes"
	"lockd/internal/auditlog"
)

// openAudit opens the file of --audit-log. It returns nil if there is none. The caller must close
// it after the node has stopped.
func openAudit(c *config.Config, clusterID string, logger hclog.Logger) (*auditlog.Log, error) {
	if c.AuditLog == "" {
		return nil, nil
	}
	log, err := auditlog.Open(auditlog.Config{
		Path: c.AuditLog, Bookmark: filepath.Join(c.DataDir, datadir.AuditFile), Cluster: clusterID,
		Logger: logger.Named("audit"),
	})
	if err != nil {
		return nil, fmt.Errorf("--audit-log: %w", err)
	}
	return log, nil
}

// auditRecords returns a record for each change that a log entry has made. All nodes must
// return the same.
func auditRecords(a *fsm.Applied) (records []auditlog.Record) {
	if a.MemberChange != nil {
		records = append(records, memberRecord(a.MemberChange))
	}
	if a.AccessChange != nil {
		records = append(records, accessRecord(a.AccessChange))
	}
	position := uint32(0)
	for i := range a.Outcomes {
		for j := range a.Outcomes[i].Notes {
			records = append(records, noteRecord(&a.Outcomes[i].Notes[j]))
		}
		for j := range a.Outcomes[i].Events {
			position++
			records = append(records, eventRecord(&a.Outcomes[i].Events[j], position, a.Level))
		}
	}
	for i := range records {
		r := &records[i]
		r.Seq, r.Index, r.At = a.LastChange-uint64(len(records)-1-i), a.Index, time.UnixMilli(int64(a.Time)).UTC()
	}
	return records
}

// recordBy returns a record of a change that caller has asked for. A zero caller is the cluster itself,
// unless isClient is set: it is then a client without an API token at the Unix socket.
func recordBy(caller gate.Caller, isClient bool) auditlog.Record {
	if caller == (gate.Caller{}) && !isClient {
		return auditlog.Record{}
	}
	return auditlog.Record{User: cmp.Or(caller.User.Name(), api.UserNobody), Address: caller.Address}
}

func noteRecord(n *gate.Note) auditlog.Record {
	r := recordBy(n.By, n.ByClient)
	r.Kind, r.Level, r.Member, r.Reason = n.Kind, n.Level, n.Member, n.Reason
	if request := n.Request; request != nil {
		r.Owner, r.RunID, r.Session = request.Caller.User.Name(), request.Run, request.Session.String()
	}
	if b := n.Build; b != nil {
		r.Ref, r.BuildNumber = b.Name.Text, b.Number
	}
	if x := n.Resource; x != nil {
		r.Ref, r.Labels = x.Name.Text, slices.Collect(x.Labels.Pairs())
		r.Expect = api.Duration(n.Expect)
	}
	return r
}

func eventRecord(e *gate.Event, position, level uint32) auditlog.Record {
	r := recordBy(e.By, e.ByClient && level >= 2) // a replay must repeat the lines that level 1 wrote
	r.Position, r.Kind, r.Reason, r.Member = position, e.Kind.String(), e.Reason, e.Leader
	r.Owner, r.RunID, r.Session, r.Token = e.User.Name(), e.Run, e.Session.String(), e.Token
	if d := e.Details; d != nil {
		r.Attributes = attributes.Describe(d.Attributes)
		r.Extended, r.Kept, r.Failure = d.Extended, d.Kept, d.Failure
		r.FreezeID, r.Lifted = d.FreezeID, d.Lifted
		if d.HoldFor > 0 {
			r.HoldFor = d.HoldFor.String()
		}
	}
	switch e.Name.Kind {
	case gate.Key:
		r.Key = e.Name.Text
	case gate.Reference:
		r.Ref, r.Mode, r.Scope = e.Name.Text, e.Mode.String(), e.Scope.String()
	}
	return r
}

func accessRecord(cmd *access.Command) auditlog.Record {
	r := recordBy(cmd.Caller, false)
	switch op := cmd.Op.(type) {
	case *access.AddUser:
		r.Kind, r.Name, r.Allow = "user_added", op.Name, op.Rules.Strings()
		r.Until = optionalTime(op.Until)
	case *access.SetRules:
		r.Kind, r.Name, r.Allow = "rules_set", op.Name, op.Rules.Strings()
	case *access.RotateToken:
		r.Kind, r.Name, r.Now = "token_rotated", op.Name, op.Now
		r.Until, r.Forever = optionalTime(op.Until), op.Forever
	case *access.ExpireTokens:
		var names []string
		for _, token := range op.Tokens {
			names = append(names, token.User.Name())
		}
		r = auditlog.Record{Kind: "token_expired", Name: strings.Join(names, ",")}
	case *access.RemoveUser:
		r.Kind, r.Name = "user_removed", op.Name
	case *access.CloseAccess:
		r.Kind = "access_closed"
	}
	return r
}

func optionalTime(at gate.Wall) time.Time {
	if at == 0 {
		return time.Time{}
	}
	return time.UnixMilli(int64(at)).UTC()
}

// memberRecord names root as the user: no other user can change the members.
func memberRecord(op membership.Op) auditlog.Record {
	r := auditlog.Record{User: api.UserRoot}
	switch op := op.(type) {
	case *membership.Bootstrap:
		r.Kind, r.Member = "cluster_founded", strings.Join(op.IDs, ",")
	case *membership.Join:
		r.Kind, r.Member = "member_joined", op.ID
	case *membership.Remove:
		r.Kind, r.Member = "member_removed", strings.Join(op.Names, ",")
	case *membership.Replace:
		r.Kind, r.Member = "member_replaceable", op.Name
	}
	return r
}
