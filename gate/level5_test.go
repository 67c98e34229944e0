package gate_test

import "testing"

// These are the results of 0.9.0 in the cases that level 6 decides differently. Each begins with the open sessions s
// and t.
var level5Scenarios = map[string]string{
	"another session takes the hold": `
		acquire task a session=s -> acquired a@1
		acquire task a session=t -> acquired a@2 reentrant; moved a to t
		acquire task a -> acquired a@2 reentrant
		acquire task a ttl=10s as=p -> acquired a@3 reentrant session=p; moved a to p`,
	"a waiting run closes a cycle by taking another name": `
		acquire r1 x -> acquired x@1
		acquire r2 h -> acquired h@2
		acquire r3 y -> acquired y@3
		acquire r4 h wait=20s session=s -> queued position=1 of 1
		acquire r3 x z wait=20s session=s -> queued position=1 of 1
		acquire r2 y wait=20s session=s -> queued position=1 of 1
		acquire r2 z -> acquired z@4
		release r3 y -> released y@3; r2 acquired y@5`,
	"another session joins the request": `
		acquire other a -> acquired a@1
		acquire task a wait=20s session=s -> queued position=1 of 1
		acquire task a wait=20s session=t -> queued position=1 of 1
		close s -> closed 0
		release other a -> released a@1; task acquired a@2`,
	"another session releases and withdraws": `
		acquire task a b session=s -> acquired a@1 b@2
		acquire next b wait=20s session=s -> queued position=1 of 1
		release task a session=t -> released a@1
		withdraw next b session=t -> released b (request); next occupied withdrawn
		release-run task -> released 1`,
	"another session must meet the hold's limit": `
		acquire task key=k limit=3 session=s -> acquired key=k@1 limit=3 slot=0
		acquire task key=k limit=2 session=t -> limit_mismatch limit=3`,
	"a selector takes what its run has in another session": `
		resource lab/a labels=os=x -> done 1
		resource lab/b labels=os=y -> done 1
		acquire other lab/b -> acquired lab/b@1 (os=y)
		acquire task lab/a session=s -> acquired lab/a@2 (os=x)
		acquire task lab any=1 where=os=y wait=20s session=t -> queued position=1 of 1
		resource lab/a labels=os=y -> done 1; task acquired lab/a@3 (os=y) reentrant; moved lab/a to t`,
	"a break frees the name at once": `
		acquire job a session=s -> acquired a@1
		acquire next a wait=20s session=t -> queued position=1 of 1
		break a@1 -> broken job a@1; next acquired a@2 (previous job broken)`,
	"a break cancels min_hold": `
		acquire job a min_hold=1h session=s -> acquired a@1
		break a@1 -> broken job a@1
		acquire next a -> acquired a@2 (previous job broken)`,
	"a reader hides a writer's crash": `
		acquire writer a session=s -> acquired a@1
		expire s -> expired 1
		acquire reader a:shared -> acquired a:shared@2 (previous writer expired)
		release reader a -> released a:shared@2
		acquire next a -> acquired a@3`,
	"a cycle through nested runs waits": `
		acquire d1 a session=s -> acquired a@1
		acquire d2 b session=t -> acquired b@2
		acquire n1 b outer=d1 wait=20s session=s -> queued position=1 of 1
		acquire n2 a outer=d2 wait=20s session=t -> queued position=1 of 1`,
}

func TestLevel5KeepsWhatLevel6Changes(t *testing.T) { runAtLevel(t, 5, level5Scenarios) }
