package daemon

import (
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"lockd/fsm"
	"lockd/fsm/access"
	"lockd/fsm/membership"
)

func TestOnlyAnOperationWithAnAuditKindIsLogged(t *testing.T) {
	var out strings.Builder
	changes := changeLogger{logger: hclog.New(&hclog.LoggerOptions{Output: &out, DisableTime: true})}
	changes.log(&fsm.Applied{}, accessRecord(&access.Command{}))
	changes.log(&fsm.Applied{Index: 7}, memberRecord(&membership.Remove{Names: []string{"n4"}}))
	const want = "[INFO]  member_removed: by=root member=n4 at=1970-01-01T00:00:00Z index=7\n"
	if out.String() != want {
		t.Errorf("the log is %q, want %q", out.String(), want)
	}
}
