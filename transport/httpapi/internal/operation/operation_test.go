package operation

import (
	"testing"
	"time"

	"lockd/api"
	"lockd/cluster"
	"lockd/gate"
	"lockd/internal/tabletest"
	"lockd/transport/httpapi/internal/readmodel"
)

func TestAQueryThatTheLeaderDoesNotKnowHasNoAnswer(t *testing.T) {
	read := NewReader(time.Now)
	view := tabletest.New().Snapshot()
	for _, asked := range []string{"", "{", `{"op":"of a newer version"}`} {
		if got := read(view, 1, nil, []byte(asked)); len(got) != 0 {
			t.Errorf("%s: %q", asked, got)
		}
	}
}

// A node that resumes a request at a new leader may learn only that the request has ended.
// It may have been granted and lost in between, so the answer must not look like a refusal.
func TestARequestThatEndedUnseenIsAnsweredAsWithdrawn(t *testing.T) {
	e := &Executor{clock: time.Now}
	acquire := &gate.Acquire{Run: "r", Wants: []gate.Want{{Name: gate.Name{Kind: gate.Key, Text: "k"}}}}
	for _, withdrawn := range []bool{true, false} {
		op := &Operation{Kind: gate.Key, Command: &gate.Command{Op: acquire}}
		a := e.Result(op, &cluster.Reply{Result: &gate.Result{Code: gate.Occupied, Run: "r", Withdrawn: withdrawn}})
		p, ok := a.Body.(*api.Problem)
		if !ok || p.Code != api.CodeOccupied || p.Withdrawn != withdrawn || p.WaitedMS != nil {
			t.Errorf("withdrawn %v: %+v", withdrawn, a.Body)
		}
	}
}

// Nodes of the last release send and expect these bytes.
func TestTheBytesOfAQueryAndOfItsAnswerStay(t *testing.T) {
	q := query{&readmodel.Query{
		Op: readmodel.OpCheck, Caller: gate.Caller{Address: "a"}, User: "u", Verb: 1, Kind: gate.Key, Text: "k",
		Limit: 2, After: "j", Cursor: gate.Cursor{Holder: 3}, Number: 4, Nonce: 5,
	}, time.Now}
	const encoded = `{"op":"check","caller":{"User":"","Serial":0,"Address":"a"},"user":"u","verb":1,"kind":1,` +
		`"text":"k","limit":2,"after":"j","cursor":{"Holder":3,"Waiter":{"Turn":0,"Ahead":0}},"number":4,"nonce":5}`
	if got := q.Encode(); string(got) != encoded {
		t.Errorf("the query is %s", got)
	}
	const answer = "\x00\xc8{\"valid\":false,\"current\":[],\"highest\":0}"
	if got := NewReader(time.Now)(tabletest.New().Snapshot(), 1, nil, []byte(encoded)); string(got) != answer {
		t.Errorf("the answer is %q", got)
	}
}
