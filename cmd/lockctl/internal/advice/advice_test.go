package advice

import (
	"errors"
	"strings"
	"syscall"
	"testing"

	"lockd/api"
	"lockd/client"
	"lockd/cmd/lockctl/internal/exit"
	"lockd/cmd/lockctl/internal/render"
)

func TestMemberRemoveNamesTheAddressesThatStay(t *testing.T) {
	s := new(api.Status)
	for _, id := range strings.Fields("n1 n2 n3 n4 n5") {
		s.Members = append(s.Members, api.Member{ID: id, ClientURL: "https://" + id})
	}
	s.Members[4].ClientURL = ""
	const want = "LOCKD_ADDR=https://n3,https://n4 and the address of n5\n"
	if got := UpdateClients(s, []string{"n1", "n2"}); !strings.Contains(got, want) {
		t.Error(got)
	}
}

func TestAnErrorComesWithTheNextStep(t *testing.T) {
	for want, err := range map[string]error{
		"":                                exit.Silent(exit.Lost),
		"run: wrong\nTry: lockctl --help": exit.Usagef("lockctl run: wrong"),
		"\nIs the cluster running?":       syscall.ECONNREFUSED,
		"\nThe cluster has no leader.":    errors.Join(client.ErrNoLeader, syscall.ECONNREFUSED),
		"it: lockctl release -- 'a b'":    MayBeHeld(client.ErrOutcomeUnknown, []string{"release"}, "a b"),
	} {
		if got := Explain(err); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%v: %q lacks %q", err, got, want)
		}
	}
}

func TestARefusalNamesTheCommandThatEndsIt(t *testing.T) {
	for code, want := range map[api.Code]string{
		api.CodeDeadlock:         "lockctl lock release REF --run-id RUN",
		api.CodeAlreadyWaiting:   "lockctl runs show RUN",
		api.CodeLimitMismatch:    "lockctl key release KEY --run-id RUN",
		api.CodeSessionNotFound:  "lockctl session open",
		api.CodeTooManyFreezes:   "lockctl unfreeze REF --id ID",
		api.CodeTooManyResources: "lockctl resource remove REF",
		api.CodeUpgradeRefused:   "are lost: `lockctl member replace NAME`",
	} {
		if got := RefusalText(&client.Error{Problem: api.Problem{Code: code}}); !strings.Contains(got, want) {
			t.Errorf("%q lacks %q", got, want)
		}
	}
}

func TestARefusalByAnOlderClusterNamesTheUpgradeStep(t *testing.T) {
	const needsLevel = "invalid command: colour needs level 6, and the cluster is at level 5; " +
		"upgrade all nodes, then run `lockctl upgrade finish`"
	aboveLevel := api.NewProblem(api.CodeInvalidRequest, needsLevel)
	aboveLevel.Level, aboveLevel.Field = 6, "colour"
	unknown := api.NewProblem(api.CodeInvalidRequest,
		api.UnmarshalRequest([]byte(`{"colour":1}`), new(api.LockAcquire)).Error())
	for p, want := range map[*api.Problem]string{
		aboveLevel: "invalid_request: " + needsLevel,
		unknown:    `invalid_request: the node is too old for the field "colour"; upgrade the cluster`,
	} {
		err := Refusal(new(render.Printer), &client.Error{Problem: *p, Node: "n1"})
		if code := exit.Code(t.Context(), err); code != exit.Usage || err.Error() != want {
			t.Errorf("exit code %d: %v\nwant %d: %s", code, err, exit.Usage, want)
		}
	}
}
