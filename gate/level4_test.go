package gate_test

import (
	"strings"
	"testing"

	"lockd/gate"
)

// The scenario files and the model describe only the highest level. These are the results of 0.4.0 in the cases
// that level 5 decides differently. Each begins with the open sessions s and t.
var level4Scenarios = map[string]string{
	"a persistent repeat only joins": `
		acquire ops prod:tree -> acquired prod:tree@1
		acquire fix prod/shop through=prod session=s -> acquired prod/shop@2
		acquire ops prod:tree test wait=20s session=s -> queued position=1 of 1
		acquire ops prod:tree test persistent=yes wait=20s session=s -> queued position=1 of 1`,
	"another limit does not pass its own request": `
		acquire r1 key=k limit=5 -> acquired key=k@1 limit=5 slot=0
		acquire r2 key=k wait=20s session=s -> queued position=1 of 1
		acquire r2 key=k limit=5 -> occupied key=k by r1 waiting=1
		acquire r2 key=k limit=5 wait=20s session=s -> already_waiting`,
	"a hotfix does not replace its own request": `
		acquire r0 a -> acquired a@1
		acquire v42 a wait=20s session=s -> queued position=1 of 1
		acquire v42 a through=a wait=20s session=t -> already_waiting`,
	"a grant does not supersede": `
		freeze p -> frozen
		acquire v41 p/a latest=yes wait=20s session=s seq=1 -> queued position=1 of 1
		acquire v42 p/a through=p latest=yes wait=20s session=s seq=2 -> acquired p/a@2`,
	"any request supersedes a hotfix": `
		acquire r0 a -> acquired a@1
		acquire fix a through=a latest=yes wait=20s session=s seq=1 -> queued position=1 of 1
		acquire push a latest=yes wait=20s session=s seq=2 -> queued position=1 of 1; fix superseded by push`,
	"a retry without a session keeps the token": `
		acquire v42 a keep_on_failure=1h session=s -> acquired a@1
		release v42 a failure=x session=s -> released a@1 kept
		acquire v42 a -> acquired a@2 (for 1h0m0s) (previous v42 failed: x) reentrant`,
	"an inspection hides the failure": `
		acquire v42 a keep_on_failure=1h session=s -> acquired a@1
		release v42 a failure=x session=s -> released a@1 kept
		acquire look a through=a session=s -> acquired a@3 (previous v42 failed: x)
		release look a session=s -> released a@3
		acquire v42 a session=s -> acquired a@4 reentrant; moved a to s`,
	"a slot beside a kept failure gets no verdict": `
		resource a -> done 1
		acquire r1 a limit=2 keep_on_failure=1h session=s -> acquired a:shared@1 (slot 0 of 2)
		release r1 a failure=x session=s -> released a:shared@1 (slot 0 of 2) kept
		acquire r2 a limit=2 through=a session=s -> acquired a:shared@3 (slot 1 of 2) (previous r1 failed: x)
		release r2 a session=s -> released a:shared@3 (slot 1 of 2)
		record a -> succeeded=false failures=1`,
}

func TestLevel4KeepsWhatLevel5Changes(t *testing.T) { runAtLevel(t, 4, level4Scenarios) }

func runAtLevel(t *testing.T, level uint32, scenarios map[string]string) {
	for name, steps := range scenarios {
		t.Run(name, func(t *testing.T) {
			s := newScenario()
			s.table, s.client = gate.New(), 0
			s.table.Apply(&gate.Command{Op: &gate.RaiseLevel{Level: level}}, 0)
			for line := range strings.Lines("open s -> opened\nopen t -> opened" + steps) {
				command, want, _ := strings.Cut(strings.TrimSpace(line), " -> ")
				if got, err := s.stepWithoutModel(command); err != nil || got != want {
					t.Errorf("%s: %v\n got %s\nwant %s", command, err, got, want)
				}
			}
		})
	}
}

func (s *scenario) stepWithoutModel(text string) (string, error) {
	words := strings.Fields(text)
	if words[0] == "record" {
		return s.look(words[0], words[1])
	}
	p, err := s.parse(words)
	if err != nil {
		return "", err
	}
	out := s.table.Apply(p.cmd, 1000)
	if p.as != "" {
		s.sessions[p.as] = out.Result.Session
	}
	return s.outcomeText(p.cmd, out), nil
}
