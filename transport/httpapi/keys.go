package httpapi

import (
	"net/url"
	"strconv"
	"strings"
	"time"

	"lockd/api"
	"lockd/gate"
	"lockd/transport/httpapi/internal/operation"
	"lockd/transport/httpapi/internal/readmodel"
)

func acquireKey(r *request) operation.Operation {
	var b api.KeyAcquire
	r.read(&b)
	op := &gate.Acquire{Wants: []gate.Want{{Name: r.key("key", b.Key)}}, Limit: b.Limit}
	op.First, op.KeepOnFailure = b.First, time.Duration(b.KeepOnFailure)
	op.UntilSuccess = b.UntilSuccess
	checkRange(r, "limit", b.Limit, 1, gate.MaxLimit)
	return r.acquire(gate.Key, op, acquireFields{
		b.RunID, b.OuterRunID, b.Session, b.Reason, b.TTL, b.Wait, b.MinHold, b.Poll, b.Persistent, b.Latest, &b.Once, b.Open,
	})
}

func releaseKey(r *request) operation.Operation {
	var b api.KeyRelease
	r.readRelease(&b)
	name := r.key("key", b.Key)
	r.checkReleasingRun(b.RunID)
	checkRange(r, "token", b.Token, 1, gate.MaxToken-1)
	op := &gate.Release{Run: b.RunID, Gives: []gate.Give{{Name: name, Token: b.Token}}}
	return r.release(gate.Key, op, releaseFields{b.Failed, b.Success, b.Close, b.Session, &b.Once})
}

func breakKey(r *request) operation.Operation {
	var b api.KeyBreak
	r.read(&b)
	op := &gate.Break{Name: r.key("key", b.Key), Token: b.Token, Request: b.Request, Reason: b.Reason, Lift: b.Lift}
	return r.breakHold(op, b.Client, b.Session, &b.Once)
}

// breakHold checks and completes op, which breaks a hold or removes a waiting request. The reason is kept
// in the name's history, or told to the waiter.
func (r *request) breakHold(op *gate.Break, client *api.Client, session string, once *api.Once) operation.Operation {
	switch {
	case op.Token == 0 && op.Request == 0:
		r.refuseField("token", "is missing; send the token of the hold to be broken")
	case op.Token != 0 && op.Request != 0:
		r.refuseField("request", "cannot be combined with token; send the token of a hold, or the number of a request")
	case op.Lift && op.Request != 0:
		r.refuseField("lift", "cannot be combined with request; send the token of a persistent hold")
	}
	checkRange(r, "token", op.Token, 1, gate.MaxToken-1)
	checkRange(r, "request", op.Request, 1, gate.MaxToken-1)
	if op.Reason == "" && !op.Lift {
		r.refuseField("reason", "is missing; say why, for the history of the lock")
	}
	r.checkText("reason", op.Reason, gate.MaxReasonBytes)
	if client != nil {
		op.Client = r.client(client)
	}
	return r.command(op.Name.Kind, op, session, once)
}

func promoteRequest(r *request) operation.Operation {
	var b api.Promote
	r.read(&b)
	op := &gate.Promote{Name: r.keyOrRef(b.Key, b.Ref), Request: b.Request, Reason: b.Reason}
	if op.Request == 0 {
		r.refuseField("request", "is missing; send the number of the waiting request")
	}
	checkRange(r, "request", op.Request, 1, gate.MaxToken-1)
	if op.Reason == "" {
		r.refuseField("reason", "is missing; say why, for the waiting jobs")
	}
	r.checkText("reason", op.Reason, gate.MaxReasonBytes)
	if b.Client != nil {
		op.Client = r.client(b.Client)
	}
	return r.command(op.Name.Kind, op, "", new(api.Once))
}

func getKey(r *request) operation.Operation {
	text, ok := unescapeKey(r.arg)
	if !ok {
		r.refuseField("key", "has an empty, . or .. segment, which a proxy may change in a URL path; "+
			"use GET /v1/keys?key= with the key percent-encoded")
	}
	return r.askName(r.key("key", text))
}

// askName asks for a page of the holders and waiting requests of one name.
func (r *request) askName(name gate.Name) operation.Operation {
	q := readmodel.Query{Op: readmodel.OpName, Kind: name.Kind, Text: name.Text, Limit: r.pageSize()}
	if after := r.params.Get("after"); after != "" {
		var ok bool
		if q.Cursor, ok = readmodel.ParseCursor(after); !ok {
			r.refuseField("after", "is not a valid cursor for one name; use next from the previous page")
		}
	}
	return r.ask(q)
}

// unescapeKey returns the key in a path. It returns false for a key that is not safe in
// a path, because intermediaries may clean the path on its way.
func unescapeKey(arg string) (key string, ok bool) {
	for segment := range strings.SplitSeq(arg, "/") {
		plain, err := url.PathUnescape(segment)
		if err != nil || plain == "" || plain == "." || plain == ".." {
			return "", false
		}
	}
	key, err := url.PathUnescape(arg)
	return key, err == nil
}

func listKeys(r *request) operation.Operation {
	if !r.params.Has("key") {
		return r.listNames(gate.Key)
	}
	r.refusePrefix("key")
	return r.askName(r.key("key", r.params.Get("key")))
}

// getHistory asks how the last grants of one name ended.
func getHistory(r *request) operation.Operation {
	if r.params.Has("key") && r.params.Has("ref") {
		r.refuseField("ref", "cannot be combined with key; send one of the two")
	}
	name := r.keyOrRef(r.params.Get("key"), r.params.Get("ref"))
	return r.ask(readmodel.Query{Op: readmodel.OpHistory, Kind: name.Kind, Text: name.Text})
}

func listBreaks(r *request) operation.Operation {
	return r.listEndings(readmodel.Query{Op: readmodel.OpBreaks})
}

func listLosses(r *request) operation.Operation {
	return r.listEndings(readmodel.Query{Op: readmodel.OpLosses, Search: r.nameParam("search")})
}

func (r *request) listEndings(q readmodel.Query) operation.Operation {
	q.Text, q.Limit = r.nameParam("prefix"), r.pageSize()
	q.Number = r.afterNumber()
	return r.ask(q)
}

// afterNumber returns the place in a list whose entries are numbered, or zero for its beginning.
func (r *request) afterNumber() uint64 {
	after := r.params.Get("after")
	number, err := strconv.ParseUint(after, 10, 64)
	if after != "" && err != nil {
		r.refuseField("after", "is not a valid cursor; use next from the previous page")
	}
	return number
}

func checkToken(r *request) operation.Operation {
	var b api.Check
	r.read(&b)
	name := r.keyOrRef(b.Key, b.Ref)
	if b.Token == 0 {
		r.refuseField("token", "is missing; send the token to be checked")
	}
	checkRange(r, "token", b.Token, 1, gate.MaxToken-1)
	return r.ask(readmodel.Query{Op: readmodel.OpCheck, Kind: name.Kind, Text: name.Text, Number: b.Token})
}

func getRun(r *request) operation.Operation {
	q := readmodel.Query{Op: readmodel.OpRun, User: r.nameParam("user"), Text: r.runArg(), Limit: r.pageSize()}
	if after := r.params.Get("after"); after != "" {
		name, ok := readmodel.ParseNameCursor(after)
		if !ok {
			r.refuseField("after", "is not a valid cursor for a run; use next from the previous page")
		}
		q.Kind, q.After = name.Kind, asInJSON(name.Text)
	}
	return r.ask(q)
}

func releaseRun(r *request) operation.Operation {
	return r.command(0, &gate.ReleaseRun{Run: r.runArg()}, r.params.Get("session"), new(api.Once))
}

// runArg returns the run id in the parameter or in the path. In the path, a slash in it must be
// percent-encoded, which some proxies undo.
func (r *request) runArg() string {
	run := r.params.Get("run_id")
	if r.arg != "" {
		var err error
		if run, err = url.PathUnescape(r.arg); err != nil {
			r.refuseField("run_id", "is not percent-encoded correctly; write a slash as %2F and a percent sign as %25")
		}
	}
	r.checkRun(run)
	return run
}
