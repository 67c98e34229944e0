package httpapi

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"lockd/api"
	"lockd/gate"
	"lockd/transport/httpapi/internal/admission"
	"lockd/transport/httpapi/internal/operation"
	"lockd/transport/httpapi/internal/problem"
	"lockd/transport/httpapi/internal/readmodel"
)

// request is what an operation is decoded from. It came as an HTTP request of its
// own, or with others in a message of a stream.
type request struct {
	// arg is the part of the path that matches the route's wildcard, still escaped.
	arg    string
	params url.Values
	body   []byte
	// fields are the paths of the fields in body, once has needs them. absent are names that it did
	// not find.
	fields map[string]bool
	absent []string
	// who is the caller, agent its User-Agent, and need what the route needs of it.
	who   *admission.Client
	agent string
	need  right
	// executor will carry out the operation.
	executor *operation.Executor
	// formerClaims is that of the server.
	formerClaims *formerClaims
	// problem is the first thing that is wrong with the request. The methods below
	// set it, so that a decode function can read the whole request first. The
	// operation that it returns then counts only if problem is nil.
	problem *api.Problem
}

func (s *Server) newRequest(route *route, arg string, who *admission.Client, agent string) *request {
	return &request{
		arg: arg, who: who, agent: agent, need: route.need, executor: s.executor, formerClaims: &s.formerClaims,
	}
}

func (r *request) refuse(p *api.Problem) { r.problem = cmp.Or(r.problem, p) }

// refuseField refuses the request because of one field. The detail continues a
// sentence that begins with the field's name, and says what to send instead.
func (r *request) refuseField(field, detail string) { r.refuse(problem.BadField(field, detail)) }

// read reads the body, which must be a JSON object with no other fields than body has.
func (r *request) read(body any) {
	if err := api.UnmarshalRequest(r.body, body); err != nil {
		r.refuse(api.NewProblem(api.CodeInvalidRequest, err.Error()))
	}
}

// readOptional is read for a body that may be left out.
func (r *request) readOptional(body any) {
	if len(r.body) > 0 {
		r.read(body)
	}
}

// has reports whether the body has the field with this path. It searches a long list once, not for
// each field of each entry.
func (r *request) has(path string) bool {
	if r.fields != nil {
		return r.fields[path]
	}
	name := path[strings.LastIndexByte(path, '.')+1:]
	switch {
	case slices.Contains(r.absent, name):
		return false
	case bytes.Contains(r.body, []byte(name)):
		r.fields = api.FieldPaths(r.body)
	case name != path: // other entries of the list follow
		r.absent = append(r.absent, name)
	}
	return r.fields[path]
}

// checkRange refuses a value that was sent and is not from least to most. A zero value
// that was not sent is fine.
func checkRange[T cmp.Ordered](r *request, field string, value, least, most T) {
	var zero T
	if value >= least && value <= most || value == zero && !r.has(field) {
		return
	}
	r.refuseField(field, fmt.Sprintf("is %v; send a value from %v to %v", value, least, most))
}

// checkWord refuses a value that was sent and is not one of words.
func checkWord[T ~string](r *request, field string, value T, words ...T) {
	if slices.Contains(words, value) || value == "" && !r.has(field) {
		return
	}
	r.refuseField(field, fmt.Sprintf("is %.40q; send one of %q", value, words))
}

// checkText refuses text for display that is too long or has control characters.
func (r *request) checkText(field, text string, most int) {
	switch {
	case len(text) > most:
		r.refuseField(field, fmt.Sprintf("is longer than %d bytes; shorten it", most))
	case strings.ContainsFunc(text, unicode.IsControl):
		r.refuseField(field, "has a control character; leave it out")
	}
}

// key returns the key that the field names.
func (r *request) key(field, text string) gate.Name {
	name, err := gate.ParseKey(text)
	r.checkName(field, text, err)
	return name
}

// ref returns the canonical reference that the field names.
func (r *request) ref(field, text string) gate.Name {
	name, err := gate.ParseReference(text)
	r.checkName(field, text, err)
	return name
}

func (r *request) checkRun(text string) { r.checkName("run_id", text, gate.CheckRun(text)) }

func (r *request) checkName(field, text string, err error) {
	switch {
	case err == nil:
	case text == "":
		r.refuseField(field, "is missing; it may not be empty")
	default:
		r.refuseField(field, "is a bad name; "+strings.TrimPrefix(err.Error(), gate.ErrBadName.Error()+": "))
	}
}

// keyOrRef returns the one name that a request gives as key or as ref.
func (r *request) keyOrRef(key, ref string) gate.Name {
	switch {
	case key != "" && ref != "":
		r.refuseField("ref", "cannot be combined with key; send one of the two")
	case key == "" && ref == "":
		r.refuseField("key", "is missing; send key or ref")
	case key != "":
		return r.key("key", key)
	default:
		return r.ref("ref", ref)
	}
	return gate.Name{}
}

// client returns what the request says about its client.
func (r *request) client(c *api.Client) gate.Client {
	r.checkText("client.name", c.Name, gate.MaxClientBytes)
	r.checkText("client.host", c.Host, gate.MaxClientBytes)
	return gate.Client{Name: c.Name, Host: c.Host, PID: c.PID, Address: r.share()}
}

// caller describes a client that does not describe itself: by the program in its
// User-Agent and the host that it calls from.
func (r *request) caller() gate.Client {
	program, _, _ := strings.Cut(r.agent, " ")
	program = strings.ToValidUTF8(program, "")
	if len(program) > gate.MaxClientBytes || strings.ContainsFunc(program, unicode.IsControl) {
		program = ""
	}
	return gate.Client{Name: program, Host: r.who.Address, Address: r.share()}
}

// share returns the address under which the lock table counts what a client without a token uses.
func (r *request) share() string {
	if r.who.User != gate.Nobody {
		return ""
	}
	return r.who.Account()
}

// command returns an operation that carries out op in the session, if there is one.
func (r *request) command(kind gate.Kind, op gate.Op, session string, once *api.Once) operation.Operation {
	checkRange(r, "seq", once.Seq, 1, math.MaxUint64-1)
	checkRange(r, "acked", once.Acked, 0, math.MaxUint64-1)
	if len(once.Done) > gate.MaxDone {
		r.refuseField("done", fmt.Sprintf("has more than %d entries; raise acked instead", gate.MaxDone))
	}
	if i := slices.Index(once.Done, 0); i >= 0 {
		r.refuseField(fmt.Sprintf("done[%d]", i), "is 0; seqs begin with 1")
	}
	cmd := &gate.Command{Caller: r.who.Caller, Op: op, Seq: once.Seq, Acked: once.Acked, Done: once.Done}
	if session == "" && r.has("session") {
		r.refuseField("session", "is empty; send the id of a session or leave it out")
	}
	if session == "" {
		r.checkNoOnce(once)
	} else {
		cmd.Session = r.session(session)
	}
	if needsClientID(cmd) {
		cmd.ClientID = r.who.ID
	}
	return operation.Operation{Client: r.who, Command: cmd, Kind: kind}
}

// checkNoOnce refuses the fields of exactly-once, which need a session.
func (r *request) checkNoOnce(once *api.Once) {
	const detail = "needs a session; open one with POST /v1/sessions and send its id as session"
	switch {
	case once.Seq != 0:
		r.refuseField("seq", detail)
	case once.Acked != 0:
		r.refuseField("acked", detail)
	case len(once.Done) > 0:
		r.refuseField("done", detail)
	}
}

// session reads the id of a session. An id that no server can have given is that of
// no session.
func (r *request) session(text string) gate.SessionID {
	id, ok := gate.ParseSessionID(text)
	if !ok {
		r.refuse(problem.NoSession())
	}
	return id
}

// newNonce keeps a session id from naming a session of another cluster.
func newNonce() uint64 {
	var b [8]byte
	// crypto/rand.Read never fails.
	_, _ = rand.Read(b[:])
	return binary.BigEndian.Uint64(b[:])
}

// readParams reads a query string. Each of the allowed parameters may appear once,
// kind and where more often.
func (r *request) readParams(text string, allowed []string) {
	if text == "" {
		return
	}
	params, err := url.ParseQuery(text)
	if err != nil {
		r.refuseField("query", "is not a query string; write name=value, percent-encoded, joined by &")
		return
	}
	for name, values := range params {
		switch {
		case !slices.Contains(allowed, name) && len(allowed) == 0:
			r.refuseField(name, "is unknown: this path takes no query parameters; leave it out")
		case !slices.Contains(allowed, name):
			r.refuseField(name, "is unknown; this path takes the query parameters "+strings.Join(allowed, ", "))
		case len(values) > 1 && name != "kind" && name != "where":
			r.refuseField(name, "appears twice; send it once")
		}
	}
	r.params = params
}

// ask returns the operation of a query.
func (r *request) ask(q readmodel.Query) operation.Operation {
	q.Caller, q.NeedsAdmin = r.who.Caller, r.need == admin
	op := operation.Operation{Client: r.who, Query: &q}
	switch r.params.Get("consistency") {
	case "stale":
		op.Stale = true
	case "linearizable":
	default:
		if r.params.Has("consistency") {
			r.refuseField("consistency", `must be "linearizable" (the default) or "stale"`)
		}
	}
	return op
}

// asInJSON replaces each byte that is not UTF-8, as the encoding of a query does. The response then
// does not depend on whether this node is the leader.
func asInJSON(text string) string { return string([]rune(text)) }

// listNames asks for a page of the names of a kind that are in use.
func (r *request) listNames(kind gate.Kind) operation.Operation {
	return r.ask(readmodel.Query{
		Op: readmodel.OpNames, Kind: kind, Text: r.nameParam("prefix"),
		After: r.nameParam("after"), Limit: r.pageSize(),
	})
}

// nameParam returns a parameter that is part of a name.
func (r *request) nameParam(param string) string {
	text := r.params.Get(param)
	if len(text) > gate.MaxNameBytes || !utf8.ValidString(text) || strings.ContainsFunc(text, unicode.IsControl) {
		r.refuseField(param, "is longer than 512 bytes, is not UTF-8, or has a control character; no name can match it")
	}
	return text
}

// pageSize returns the limit parameter of a list.
func (r *request) pageSize() int {
	if !r.params.Has("limit") {
		return api.DefaultListed
	}
	n, err := strconv.ParseUint(r.params.Get("limit"), 10, 32)
	if err != nil || n < 1 || n > api.MaxListed {
		r.refuseField("limit", fmt.Sprintf("must be an integer from 1 to %d", api.MaxListed))
	}
	return int(n)
}

// refusePrefix refuses the parameter prefix in a request for one name.
func (r *request) refusePrefix(name string) {
	if r.params.Has("prefix") {
		r.refuseField("prefix", fmt.Sprintf("cannot be combined with %s; send one of the two", name))
	}
}

// adviseOnUnknown adds advice to the refusal of an unknown field: of that with the quoted name, or of any.
func (r *request) adviseOnUnknown(quotedName, advice string) {
	if r.problem != nil && strings.Contains(r.problem.Detail, quotedName+" is unknown; ") {
		r.problem.Detail += ". " + advice
	}
}
