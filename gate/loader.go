package gate

import "fmt"

// Loader builds a table from the records of a View. They must come in the order of
// the View's All methods: sessions and tasks first, then acks, replies, holds, requests,
// endings and breaks. The Loader may keep what it is given.
type Loader struct {
	// Together lets Table use a second core. It may be nil.
	Together Together

	table *Table
	// holds and requests are put into the indexes once all are known.
	holds    holdFiller
	requests []*Request
	err      error
}

// Together runs two functions, perhaps at the same time, and returns when both have returned. Nil runs one
// after the other. The table is the same either way.
type Together func(a, b func())

func (t Together) run(a, b func()) {
	if t != nil {
		t(a, b)
		return
	}
	a()
	b()
}

// NewLoader starts an empty table with the given counters.
func NewLoader(c Counters) *Loader {
	l := &Loader{table: New()}
	l.table.counters = c
	return l
}

// Session adds a live session.
func (l *Loader) Session(x *Session) { l.table.putSession(x) }

// Task adds work that is still to be done.
func (l *Loader) Task(x *Task) { l.table.putTask(x) }

// Acks adds which replies a session's client has seen.
func (l *Loader) Acks(x *Acks) {
	if l.alive(x.Session, "acks") {
		l.table.replyCache(x.Session).Acks = *x
		l.table.hash += hashAcks(x)
	}
}

// Reply adds a reply that was not seen.
func (l *Loader) Reply(x *Reply) {
	if l.alive(x.Session, "a reply") {
		l.table.putReply(l.table.replyCache(x.Session), x)
	}
}

// ShareClient saves memory: if the hold's client equals that of its session, it points the hold to the session's
// record. It changes x, so x must not be in a table yet. A hold that will be packed needs no such record.
func (l *Loader) ShareClient(x *Hold) {
	if x.isPlain() {
		return
	}
	if session := l.table.session(x.Session); session != nil && session.Client != nil && x.Client != nil && *x.Client == *session.Client {
		x.Client = session.Client
	}
}

// Hold adds a hold.
func (l *Loader) Hold(x *Hold) {
	if x.Session.IsZero() || l.table.isLeftOver(x.Session) || l.alive(x.Session.Number, "a hold") {
		l.holds.add(&l.table.state, x)
	}
}

// Request adds a request that waits or was removed.
func (l *Loader) Request(x *Request) {
	if x.RemovedBy != nil {
		l.table.putRemoval(x)
	} else if l.table.tasks.Len() > 0 || l.alive(x.Session.Number, "a request") {
		l.requests = append(l.requests, x)
	}
}

// Ending adds a remembered ending.
func (l *Loader) Ending(x *Ending) {
	x.Hold.setSum()
	l.table.putEnding(x)
}

// Break adds a remembered break or expiry.
func (l *Loader) Break(x *Ending) {
	x.Hold.setSum()
	l.table.putBreak(x)
}

// Policy sets the policy that the table had.
func (l *Loader) Policy(p Policy) { l.table.policy = p }

// alive reports whether there is a session with that number. If there is none, Table
// returns an error.
func (l *Loader) alive(session uint64, what string) bool {
	_, found := l.table.sessions.Get(session)
	if !found && l.err == nil {
		l.err = fmt.Errorf("gate: %s of session %d, which is not there", what, session)
	}
	return found
}

// Table returns the table once all records are in, or an error that says which
// invariant they break. The Loader must not be used afterwards.
func (l *Loader) Table() (*Table, error) {
	if l.err != nil {
		return nil, l.err
	}
	l.finish()
	if err := l.table.checkRecords(l.Together); err != nil {
		return nil, err
	}
	return l.table, nil
}

func (l *Loader) finish() {
	l.holds.fill(&l.table.state, l.Together)
	for x := range l.table.resources.All {
		l.table.updateUntaken(x.Name)
	}
	for _, r := range l.requests {
		l.table.putRequest(r)
	}
}

// rebuild returns a table of the view's records, each put in anew.
func rebuild(v *View) *Table {
	l := NewLoader(v.Counters())
	for x := range v.AllSessions() {
		l.Session(x)
	}
	for x := range v.Resources("") {
		l.Resource(x)
	}
	for x := range v.AllTrackRecords() {
		l.TrackRecord(x)
	}
	for x := range v.AllSpanChunks() {
		l.SpanChunk(x)
	}
	for x := range v.AllFreezes() {
		l.Freeze(x)
	}
	for x := range v.AllBuildRecords() {
		l.BuildRecord(x)
	}
	for x := range v.AllTasks() {
		l.Task(x)
	}
	for x := range v.AllAcks() {
		l.Acks(x)
	}
	for x := range v.AllReplies() {
		l.Reply(x)
	}
	for x := range v.AllHolds() {
		l.Hold(x)
	}
	for x := range v.AllRequests() {
		l.Request(x)
	}
	for x := range v.AllRemovals() {
		l.Request(x)
	}
	for x := range v.AllEndings() {
		l.Ending(x)
	}
	for x := range v.AllBreaks() {
		l.Break(x)
	}
	for x := range v.AllExpiries() {
		l.Break(x)
	}
	l.Policy(v.Policy())
	l.finish()
	return l.table
}
