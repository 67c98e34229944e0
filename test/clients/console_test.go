package clients

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"lockd/api"
	"lockd/client"
)

// options have Python's names, and times are seconds. "NaN" and "Infinity" stand for those numbers.
type options map[string]any

// step is a command for a driver with job.Console. The driver responds with one line:
//
//	lock     locks Names, or with Key the first as a key, and calls the result Lock: "held TOKEN"
//	start    does that Count times at once, in the background: "started"
//	join     waits for those, and counts the first words of their results: "held=2 refused=1"
//	check    asks Lock for its token: "valid TOKEN"
//	upgrade  makes Lock exclusive, with the wait in Options: "held TOKEN"
//	         With Count, it does that in the background, like start: "started"
//	refs     asks Lock for its slot, references and their slots: "slot 1 of a=1 b=0"
//	enter    runs a block under Lock, which prints "inside" first, and claims a success only in Python: "released"
//	release  releases Lock without a claim of success: "released"
//	succeed  releases Lock as a success: "released"
//	fail     takes a new lock, and fails it with a long text of several lines: "thrown"
//	throw    runs a block under a new lock, which raises an error whose message contains SECRET: "thrown"
//	abandon  gives Lock back without a result: "released"
//	work     runs a block under a new lock, which ends as End says: "ended"
//	previous asks Lock for the failure of the last holder: "previous RUN FAILURE"
//	close    closes Client: "closed"
//	holders  queries the first of Names: "holders RUN,TOKEN,REASON,PROGRAM,HOST,PID;..."
//	stops    queries its kept failures and freezes: "stops REASON,FAILURE;REF,ID,REASON,HAS_END;..."
//	freezes  locks Names, and lists the freezes in the refusal: "freezes REF,ID,REASON,HAS_END;..."
//	churn    locks and releases with each of Count new clients, and closes none: "released"
//	exhaust  opens files until that fails: "exhausted"
//	block    holds the GIL or the event loop for Count seconds: "blocked"
//
// An error is "refused CODE", "removed", "invalid", "unavailable", "lost" or "failed", and then its message.
// SIGINT makes lock and upgrade respond "cancelled". The program exits normally at the end of its input.
type step struct {
	Do string
	// Client names a client. The first step that uses it creates it with Config. Its "ttl" is longTTL unless it is
	// set. With nil, the driver gets no "ttl", and must leave the client's default.
	Client string
	Config options
	// In Lock and Names, start and churn replace "#" with a number. The default of Names is name.
	Lock    string
	Names   []any
	Key     bool
	Options options
	Count   int
	// End is "return", "cancel" for a block that fails with its cancellation, "trap" for one that then stops without
	// an error, or "timeout".
	End string
}

// anyError matches the errors that a client raises on purpose.
const anyError = "(refused|invalid|unavailable|lost|failed) "

// console starts a driver that reads steps.
func (x *trial) console() *driver {
	x.Helper()
	d := x.start(job{Console: true})
	d.want("ready")
	return d
}

// limitFiles lets the next drivers open only that many files.
func (x *trial) limitFiles(files int) {
	x.command = slices.Concat([]string{"sh", "-c", fmt.Sprintf(`ulimit -n %d && exec "$@"`, files), "sh"}, x.command)
}

func (d *driver) do(s step) *driver {
	config := options{"ttl": longTTL}
	maps.Copy(config, s.Config)
	if config["ttl"] == nil {
		delete(config, "ttl")
	}
	if s.Config = config; s.Names == nil {
		s.Names = []any{name}
	}
	if s.Options == nil {
		s.Options = options{}
	}
	text, err := json.Marshal(s)
	d.x.must(err)
	return d.tell(string(text))
}

// wantBy is want for a line that a documented time limit promises.
func (d *driver) wantBy(since time.Time, limit time.Duration, pattern string) {
	d.x.Helper()
	d.want(pattern)
	if took := time.Since(since); took > limit {
		d.x.Errorf("%q came after %v, want %v at most", pattern, took, limit)
	}
}

// occupy locks a reference for another process than the driver's.
func (x *trial) occupy(ref string, with ...client.Option) *client.Guard {
	x.Helper()
	guard, err := x.admin.Lock(x.Context(), ref, append(with, client.TTL(longTTL*time.Second))...)
	x.must(err)
	return guard
}

// awaitLocks waits until exactly these references have holders, and no request waits.
func (x *trial) awaitLocks(refs ...string) {
	x.Helper()
	x.Await(patience, fmt.Sprintf("only %q are held, and nothing waits", refs), func() bool {
		list, err := x.admin.LockList(x.Context(), client.Page{})
		return err == nil && slices.EqualFunc(list.Locks, refs, func(state api.LockState, ref string) bool {
			return state.Ref == ref && len(state.Waiters) == 0
		})
	})
}

// awaitNoSessions waits until the cluster has no sessions.
func (x *trial) awaitNoSessions() {
	x.Helper()
	x.Await(patience, "no session is left", func() bool {
		list, err := x.admin.SessionList(x.Context(), client.Page{})
		return err == nil && len(list.Sessions) == 0
	})
}

// idle lets time pass, for scenarios in which nothing may happen.
func (x *trial) idle(d time.Duration) { <-time.After(d) }
