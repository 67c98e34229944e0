package api

import (
	"maps"
	"slices"
	"strconv"
)

// Code is a problem's code. Programs compare codes, not texts.
type Code string

// The codes of all problems. docs/reference/errors.md is made from these comments.
const (
	// CodeInvalidRequest: A field is missing, unknown or out of range. The detail names it.
	CodeInvalidRequest Code = "invalid_request"
	// CodeUnauthenticated: The API token is missing or has expired, or no user has it any more. Get new credentials.
	CodeUnauthenticated Code = "unauthenticated"
	// CodeForbidden: No rule of the user allows this, or the node refuses the request's origin or Host
	// header, or the path needs the Unix socket. The detail says which.
	CodeForbidden Code = "forbidden"
	// CodeSessionNotFound: The session has expired or was closed, and its locks are gone. Stop the work,
	// then open a new session.
	CodeSessionNotFound Code = "session_not_found"
	// CodeNotFound: The API has no such path, a stream does not carry it, or the leader is too old for it.
	CodeNotFound Code = "not_found"
	// CodeMethodNotAllowed: The path does not support this method. The Allow header lists those that it does.
	CodeMethodNotAllowed Code = "method_not_allowed"
	// CodeOccupied: Another run holds the lock or is ahead in the queue, or the name is blocked by a freeze,
	// a lock delay or min_hold. Try later, or send wait to join the queue.
	CodeOccupied Code = "occupied"
	// CodeNotHeld: The run does not hold the name, or holds it with another fencing token. If it did
	// before, it has lost the lock.
	CodeNotHeld Code = "not_held"
	// CodeDeadlock: Waiting would close a cycle of runs that wait for each other. Release what the run
	// holds and try again.
	CodeDeadlock Code = "deadlock"
	// CodeAlreadyWaiting: The run is already waiting for something else. A run has one waiting request
	// at a time.
	CodeAlreadyWaiting Code = "already_waiting"
	// CodeLimitMismatch: The run already holds the name with a higher limit, or shares it without one.
	// Release it before you ask for a lower one.
	CodeLimitMismatch Code = "limit_mismatch"
	// CodeSuperseded: A newer request or a higher build number has taken the place of this one. Skip the work.
	CodeSuperseded Code = "superseded"
	// CodeNoMatch: Too few resources meet the conditions. The response lists the existing label values.
	CodeNoMatch Code = "no_match"
	// CodeTooManyResources: The cluster has reached its limit of resources. Remove some.
	CodeTooManyResources Code = "too_many_resources"
	// CodeSeveralFreezes: Several freezes are in effect on the reference, and the response lists them. Send
	// the id of one, or all.
	CodeSeveralFreezes Code = "several_freezes"
	// CodeTooManyFreezes: The reference, the user or the cluster has reached its limit of freezes. Remove some.
	CodeTooManyFreezes Code = "too_many_freezes"
	// CodeTooManyBuildNumbers: The user or the cluster has too many references with a build number. Reset some.
	CodeTooManyBuildNumbers Code = "too_many_build_numbers"
	// CodeStaleRequest: The client has acknowledged the response to this seq, so the cluster has forgotten
	// it. Use a new number.
	CodeStaleRequest Code = "stale_request"
	// CodeSeqReused: Another command of the session had this seq. Use a new number for each command.
	CodeSeqReused Code = "seq_reused"
	// CodeMembersRefused: The change of members is not possible, or would endanger the quorum. The detail
	// says why.
	CodeMembersRefused Code = "members_refused"
	// CodeUsersRefused: The change of users is not possible, for example because the name is taken. The
	// detail says why.
	CodeUsersRefused Code = "users_refused"
	// CodeUpgradeRefused: The upgrade cannot be finished yet, or the node cannot restart itself. The
	// detail says why.
	CodeUpgradeRefused Code = "upgrade_refused"
	// CodeThawRefused: Members of another cluster have contacted this one since the restore, so both might grant
	// the same locks. Stop them permanently, then send force.
	CodeThawRefused Code = "thaw_refused"
	// CodeUserNotFound: No user has this name.
	CodeUserNotFound Code = "user_not_found"
	// CodeTooOld: The node no longer has the events after Last-Event-ID. Read the current state and watch
	// from there.
	CodeTooOld Code = "too_old"
	// CodeTooLarge: The body is too large. Send fewer or shorter names.
	CodeTooLarge Code = "too_large"
	// CodeUnsupportedMediaType: The body is not declared as JSON. Send Content-Type: application/json.
	CodeUnsupportedMediaType Code = "unsupported_media_type"
	// CodeHeaderTooLarge: The headers, with cookies and tokens, are larger than 32 KiB.
	CodeHeaderTooLarge Code = "header_too_large"
	// CodeUpgradeRequired: The path requires a WebSocket over HTTP/1.1.
	CodeUpgradeRequired Code = "upgrade_required"
	// CodeOverloaded: A limit of the cluster or of this client is reached, a node is short of memory, or
	// the nodes' lock tables differ. Try again after Retry-After.
	CodeOverloaded Code = "overloaded"
	// CodeInternal: The node failed to handle the request, or it hangs. See the detail and the node's log.
	CodeInternal Code = "internal"
	// CodeNoLeader: No leader answered, the leader cannot commit because disks have stalled, the node has not
	// caught up since it started, or it was restored while its old cluster may be running. Try another node.
	CodeNoLeader Code = "no_leader"
	// CodeOutcomeUnknown: The command may have been applied, or may still be. With session and seq, send
	// it again. Otherwise read the state of the lock.
	CodeOutcomeUnknown Code = "outcome_unknown"
	// CodeShuttingDown: The node is stopping. Try another node.
	CodeShuttingDown Code = "shutting_down"
	// CodeFrozen: The cluster is restored and not yet thawed, or is thawing, so it grants nothing.
	// A freeze gives occupied instead.
	CodeFrozen Code = "frozen"
)

// Applied says whether a failed request may have changed the lock table.
type Applied string

const (
	// AppliedNo: nothing was changed.
	AppliedNo Applied = "no"
	// AppliedUnknown: the change may have been made, or may still be made.
	AppliedUnknown Applied = "unknown"
)

// codeFacts are the fields of a problem that follow from its code.
type codeFacts struct {
	status    int
	title     string
	retryable bool
	applied   Applied
}

var codes = map[Code]codeFacts{
	CodeInvalidRequest:       {400, "The request is malformed", false, AppliedNo},
	CodeUnauthenticated:      {401, "The caller is not authenticated", false, AppliedNo},
	CodeForbidden:            {403, "The caller may not do this", false, AppliedNo},
	CodeSessionNotFound:      {404, "No such session", false, AppliedNo},
	CodeUserNotFound:         {404, "No such user", false, AppliedNo},
	CodeNotFound:             {404, "No such path", false, AppliedNo},
	CodeMethodNotAllowed:     {405, "The path does not support this method", false, AppliedNo},
	CodeOccupied:             {409, "Held by another run", true, AppliedNo},
	CodeNotHeld:              {409, "Not held by this run", false, AppliedNo},
	CodeDeadlock:             {409, "Waiting would close a cycle", false, AppliedNo},
	CodeAlreadyWaiting:       {409, "The run waits for another request", false, AppliedNo},
	CodeLimitMismatch:        {409, "The run holds the key with a higher limit", false, AppliedNo},
	CodeSuperseded:           {409, "A newer request waits instead", false, AppliedNo},
	CodeNoMatch:              {409, "Too few resources match", false, AppliedNo},
	CodeTooManyResources:     {409, "There are too many resources", false, AppliedNo},
	CodeSeveralFreezes:       {409, "The reference has several freezes", false, AppliedNo},
	CodeTooManyFreezes:       {409, "There are too many freezes", false, AppliedNo},
	CodeTooManyBuildNumbers:  {409, "Too many references have a build number", false, AppliedNo},
	CodeStaleRequest:         {409, "The answer to this seq was acknowledged", false, AppliedNo},
	CodeSeqReused:            {409, "The seq was used with another body", false, AppliedNo},
	CodeMembersRefused:       {409, "This change of members is not allowed", false, AppliedNo},
	CodeUsersRefused:         {409, "This change of users is not allowed", false, AppliedNo},
	CodeUpgradeRefused:       {409, "The upgrade cannot continue", false, AppliedNo},
	CodeThawRefused:          {409, "The old cluster may still be running", false, AppliedNo},
	CodeTooOld:               {410, "The requested events are no longer available", false, AppliedNo},
	CodeTooLarge:             {413, "The body is too large", false, AppliedNo},
	CodeUnsupportedMediaType: {415, "The body is not JSON", false, AppliedNo},
	CodeUpgradeRequired:      {426, "The path requires a WebSocket", false, AppliedNo},
	CodeOverloaded:           {429, "A queue or quota is full", true, AppliedNo},
	CodeHeaderTooLarge:       {431, "The header is too large", false, AppliedNo},
	CodeInternal:             {500, "The node failed to answer", false, AppliedUnknown},
	CodeNoLeader:             {503, "No leader is known", true, AppliedNo},
	CodeOutcomeUnknown:       {503, "The outcome is unknown", false, AppliedUnknown},
	CodeFrozen:               {503, "The restored cluster grants no locks yet", true, AppliedNo},
	CodeShuttingDown:         {503, "The node is shutting down", true, AppliedNo},
}

// Codes returns all codes, in no particular order.
func Codes() []Code { return slices.Collect(maps.Keys(codes)) }

// Status returns the HTTP status of answers with this code. It is 500 for an unknown code.
func (c Code) Status() int {
	if facts, ok := codes[c]; ok {
		return facts.status
	}
	return 500
}

// Type returns the problem type URI of the code (RFC 9457).
func (c Code) Type() string { return "urn:lockd:problem:" + string(c) }

// Problem is the body of every error answer: application/problem+json (RFC 9457) with lockd's
// code, and the fields of that code. It is an error, too.
type Problem struct {
	Type   string `json:"type"`
	Title  string `json:"title"`
	Status int    `json:"status"`
	// Detail says what is wrong and what to do about it.
	Detail string `json:"detail"`
	Code   Code   `json:"code"`
	// Retryable says that the same request may succeed later.
	Retryable bool    `json:"retryable"`
	Applied   Applied `json:"applied"`

	// User is the caller, if the request is forbidden to that user. Every node would then say the same.
	User string `json:"user,omitzero"`
	// Result is Occupied, NotHeld or Deadlock, if the code is.
	Result Result `json:"result,omitzero"`
	// Key is the key of an occupied or not_held key.
	Key string `json:"key,omitzero"`
	// HolderRunID is the first run that holds an occupied key. It is absent if all holds
	// have ended and only keep the key blocked.
	HolderRunID string `json:"holder_run_id,omitzero"`
	// Holders and Waiting describe an occupied key.
	Holders []Hold  `json:"holders,omitzero"`
	Waiting *uint32 `json:"waiting,omitzero"`
	// Conflicts are the references that an acquire did not get. The list ends with the tenth hold
	// in the way.
	Conflicts []Conflict `json:"conflicts,omitzero"`
	// WaitedMS is set if an occupied request was queued and has left the queue. Withdrawn
	// means that its names were released, or that it was granted and lost again before the
	// node could tell.
	WaitedMS  *int64 `json:"waited_ms,omitzero"`
	Withdrawn bool   `json:"withdrawn,omitzero"`
	// Removed says that an operator has withdrawn the request. Detail has the reason.
	Removed bool `json:"removed,omitzero"`
	// Repeated says that an earlier copy of the command was refused (rule 12). The answer names what is in
	// the way now, which may be nothing.
	Repeated bool `json:"repeated,omitzero"`
	// SameRun says that another client of the same run holds or waits for the name (rule 32). It is the cause of
	// an occupied or a not_held.
	SameRun bool `json:"same_run,omitzero"`
	// AttemptingRunID is the run of a not_held request, and Refs what it does not hold.
	AttemptingRunID string   `json:"attempting_run_id,omitzero"`
	Refs            []string `json:"refs,omitzero"`
	// Lost is as in SessionKept, if a keepalive is refused as not_held.
	Lost uint64 `json:"lost,omitzero"`
	// Current and Highest are as in Checked, if a Check is refused as not_held.
	Current []uint64 `json:"current,omitzero"`
	Highest uint64   `json:"highest,omitzero"`
	// Cycle has the runs of a deadlock. Each waits for the next; the last is the first.
	Cycle []string `json:"cycle,omitzero"`
	// Hidden says that Cycle is left out, because it leads through names that the caller may not read.
	Hidden bool `json:"hidden,omitzero"`
	// Limit is that of the run's hold, for limit_mismatch.
	Limit uint32 `json:"limit,omitzero"`
	// SupersededBy is the run of the newer request. It is absent if Ref was granted with a higher build number.
	SupersededBy string `json:"superseded_by,omitzero"`
	Ref          string `json:"ref,omitzero"`
	// BuildNumber is that of the superseded request, and SupersededByBuild that of the newer request or of the grant.
	BuildNumber       uint64 `json:"build_number,omitzero"`
	SupersededByBuild uint64 `json:"superseded_by_build,omitzero"`
	// Values are, for no_match, the first values that the resources have for each label in the conditions, or
	// for all labels if none has those.
	Values map[string][]string `json:"values,omitzero"`
	// Level is the level that an invalid request needs, if the cluster has not reached it (rule 18). Field is
	// the field that needs it, unless the whole operation does.
	Level uint32 `json:"level,omitzero"`
	Field string `json:"field,omitzero"`
	// Freezes are those of several_freezes.
	Freezes []Freeze `json:"freezes,omitzero"`
}

// NewProblem returns a problem with this code and detail.
func NewProblem(code Code, detail string) *Problem {
	facts, ok := codes[code]
	if !ok {
		panic("api: unknown problem code " + strconv.Quote(string(code)))
	}
	return &Problem{
		Type: code.Type(), Title: facts.title, Status: facts.status, Detail: detail,
		Code: code, Retryable: facts.retryable, Applied: facts.applied,
	}
}

// Error returns the code and the detail.
func (p *Problem) Error() string { return string(p.Code) + ": " + p.Detail }
