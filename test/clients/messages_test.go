package clients

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"lockd/api"
	"lockd/client"
)

// wrongValue is a value that a client must refuse before it sends anything.
type wrongValue struct {
	option string
	values []any
	// isRefusal says that the error is the refusal invalid_request, as if the cluster had sent it.
	isRefusal bool
	// isUntyped says that Go's types rule the values out. So do Java's, except for -1.
	isUntyped bool
}

var wrongValues = []wrongValue{
	{option: "limit", values: []any{0}},
	{option: "limit", values: []any{10_001}, isRefusal: true},
	{option: "limit", values: []any{-1, 1.5, "2", true}, isRefusal: true, isUntyped: true},
	{option: "limit", values: []any{"NaN", "Infinity"}, isUntyped: true},
	{option: "any", values: []any{0, 2}},
	{option: "any", values: []any{-1, 0.5, "1", true, "NaN"}, isUntyped: true},
	{option: "wait", values: []any{-1, -0.001}},
	{option: "wait", values: []any{"NaN", "-Infinity", "5", true, []int{1}}, isUntyped: true},
	{option: "min_hold", values: []any{-1}},
	{option: "min_hold", values: []any{86_401}, isRefusal: true},
	{option: "min_hold", values: []any{"NaN", "Infinity", "5", true}, isUntyped: true},
	{option: "ttl", values: []any{-1, 0.5, 86_401}},
	{option: "ttl", values: []any{"NaN", "Infinity", "15", true}, isUntyped: true},
	{option: "lock_delay", values: []any{-1, 61}},
	{option: "lock_delay", values: []any{"NaN", "Infinity", "5"}, isUntyped: true},
	{option: "timeout", values: []any{-1, "NaN", "5"}, isUntyped: true},
	{option: "shared", values: []any{"false"}, isUntyped: true},
	{option: "tree", values: []any{"no"}, isUntyped: true},
	{option: "reason", values: []any{5}, isRefusal: true, isUntyped: true},
	{option: "run_id", values: []any{5}, isRefusal: true, isUntyped: true},
}

func checksValues(x *trial) {
	var requests atomic.Int32
	x.useProxy(func(node http.Handler, w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		withoutStream(node, w, r)
	})
	d, clients := x.console(), 0
	refuses := func(s step, pattern string) {
		clients++
		s.Do, s.Client = "lock", fmt.Sprint(clients)
		s.Names = append([]any{}, s.Names...)
		before := requests.Load()
		if line := d.do(s).next(); !regexp.MustCompile("(?i)^" + pattern).MatchString(line) {
			x.Errorf("%v %v %v: the driver says %q, want %q", s.Names, s.Config, s.Options, line, pattern)
		} else if requests.Load() != before {
			x.Errorf("%v %v %v: the client has sent a request", s.Names, s.Config, s.Options)
		}
	}
	refused, invalid := "refused invalid_request .*", "(invalid|failed|refused invalid_request) .*"
	isJava := x.language == "Java"
	if isJava { // which always throws IllegalArgumentException
		refused, invalid = "invalid .*", "invalid .*"
	}
	refusesLimit0 := isJava || x.language == "Python" // the other two take 0 for no limit on a reference
	for _, wrong := range wrongValues {
		for _, value := range wrong.values {
			if wrong.isUntyped && (x.language == "Go" || isJava && value != -1) {
				continue
			}
			s := step{Names: []any{fmt.Sprint("name", clients)}, Key: wrong.option == "limit"}
			s.Options = options{wrong.option: value}
			if slices.Contains([]string{"ttl", "lock_delay", "timeout"}, wrong.option) {
				s.Config, s.Options = s.Options, nil
			}
			kind := invalid
			if wrong.isRefusal {
				kind = refused
			}
			refuses(s, kind+strings.Replace(wrong.option, "_", ".?", 1))
			if s.Key && (value != 0 || refusesLimit0) {
				s.Key = false
				refuses(s, kind+wrong.option)
			}
		}
	}
	refuses(step{}, refused+"(ref|name)")
	if x.language == "TypeScript" {
		refuses(step{Names: []any{"d"}, Options: options{"=wait": 0}}, invalid+"waitMs")
	}
	if x.language != "Go" && !isJava {
		refuses(step{Names: []any{5}}, invalid+"(ref|name)")
		refuses(step{Names: []any{[]string{"a", "b"}}, Key: true}, invalid+"(key|name)")
		refuses(step{Names: []any{"a"}, Options: options{"shard": true}}, invalid+"shard")
		refuses(step{Names: []any{"b"}, Config: options{"tll": 5}}, invalid+"tll")
		d.do(step{Do: "lock", Names: []any{"c"}, Options: options{"wait": "Infinity"}}).want("held .*")
	}
	if !refusesLimit0 {
		d.do(step{Do: "lock", Names: []any{"unlimited"}, Options: options{"limit": 0}}).want("held .*")
	}
	// The ends of each range are legal.
	d.do(step{Do: "lock", Key: true, Client: "ends", Config: options{"ttl": 86_400, "lock_delay": 60},
		Options: options{"limit": 10_000, "min_hold": 86_400, "wait": 0.0001}}).want("held .*")
	d.do(step{Do: "lock", Options: options{"wait": 86_400, "min_hold": 0}}).want("held .*")
}

// otherProgram returns a client whose holds a message must be able to name.
func (x *trial) otherProgram(lockDelay time.Duration) *client.Client {
	c, err := client.New(client.Config{
		Addrs: client.SplitAddrs(x.URLs()), Name: "migrator", TTL: longTTL * time.Second, LockDelay: lockDelay,
	})
	x.must(err)
	x.Cleanup(func() { _ = c.Close(x.Context()) })
	return c
}

func explainsRefusals(x *trial) {
	host, err := os.Hostname()
	x.must(err)
	other, d := x.otherProgram(time.Minute), x.console()
	held := func(guard *client.Guard, err error) *client.Guard {
		x.must(err)
		return guard
	}
	explains := func(s step, parts ...string) {
		s.Do = "lock"
		for _, wait := range []float64{0, 0.1} {
			s.Options = options{"wait": wait, "shared": true}
			if s.Key {
				delete(s.Options, "shared")
			}
			line := d.do(s).next()
			for _, part := range append(parts, "^refused occupied ") {
				if !regexp.MustCompile(part).MatchString(line) {
					x.Errorf("%q lacks %q", line, part)
				}
			}
			if regexp.MustCompile(`send wait|session or ttl|/v1/|<nil>|None|undefined`).MatchString(line) {
				x.Errorf("%q is not for the user of a library", line)
			}
		}
	}
	ctx, why := x.Context(), client.Reason("Größe ändern")
	holder := []string{"migrator", regexp.QuoteMeta(host), "Größe ändern", `since|for \d|ago`, "run-7"}
	run := client.WithRun("run-7")

	held(other.Lock(ctx, "plain/db", why, run))
	explains(step{Names: []any{"plain/db"}}, append(holder, "plain/db")...)
	explains(step{Names: []any{"free", "plain/db"}}, append(holder, "plain/db")...)
	held(other.AcquireKey(ctx, "printer", why, run))
	explains(step{Names: []any{"printer"}, Key: true}, append(holder, "printer")...)
	held(other.Lock(ctx, "stage", why, run, client.Tree()))
	explains(step{Names: []any{"stage/shop"}}, append(holder, "tree", `stage([^/]|$)`)...)
	d.do(step{Do: "lock", Names: []any{"plain"}, Options: options{"wait": 0, "tree": true}}).
		want("refused occupied .*the tree plain contains plain/db, which is held by run run-7 .*")

	token := held(other.Lock(ctx, "delayed")).Token()
	_, err = x.admin.LockBreak(ctx, api.LockBreak{Ref: "delayed", Token: token, Reason: "test"})
	x.must(err)
	explains(step{Names: []any{"delayed"}}, "delayed", "lock.delay")
	x.must(held(other.Lock(ctx, "daily", client.MinHold(time.Hour))).Release(ctx))
	explains(step{Names: []any{"daily"}}, "daily", "(?i)min.*hold")

	// Only the waiting writer keeps this reader out.
	held(other.RLock(ctx, name))
	x.start(job{})
	x.await(1, 1)
	explains(step{}, name, "queue|wait.* (ahead|before|first|earlier)|earlier request")
}

// passesOnLevelRefusal has a proxy refuse one field after the other, as a cluster does until its upgrade is finished.
// A client must not ask again without the field, because the lock would be weaker than its caller thinks.
func passesOnLevelRefusal(x *trial) {
	var refusal atomic.Pointer[api.Problem]
	x.useProxy(func(node http.Handler, w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // the node refuses a part
		r.Body = io.NopCloser(bytes.NewReader(body))
		problem := refusal.Load()
		if problem == nil || !bytes.Contains(body, []byte(`"`+problem.Field+`"`)) {
			withoutStream(node, w, r)
			return
		}
		text, _ := api.Marshal(problem) // the driver reports a broken response
		w.Header().Set(api.HeaderNode, "proxy")
		w.WriteHeader(http.StatusBadRequest)
		_, _ = w.Write(text)
	})
	d := x.console()
	for field, with := range map[string]options{
		"outer_run_id": {"outer_run_id": "deploy"}, "limit": {"limit": 2}, "until_success": untilSuccess,
	} {
		detail := field + " needs level 7, and the cluster is at level 6; finish the upgrade"
		problem := api.NewProblem(api.CodeInvalidRequest, detail)
		problem.Level, problem.Field = 7, field
		refusal.Store(problem)
		d.do(step{Do: "lock", Options: with}).want("refused invalid_request .*" + detail + ".*")
		x.await(0, 0)
	}
}

func tellsHolders(x *trial) {
	host, err := os.Hostname()
	x.must(err)
	other, d, ctx := x.otherProgram(0), x.console(), x.Context()
	hold := func(guard *client.Guard, err error) string {
		x.must(err)
		return regexp.QuoteMeta(fmt.Sprintf("%s,%d,why,migrator,%s,%d", guard.Run(), guard.Token(), host, os.Getpid()))
	}
	tells := func(name string, isKey bool, holders ...string) {
		x.Helper()
		d.do(step{Do: "holders", Names: []any{name}, Key: isKey}).want("holders " + strings.Join(holders, ";"))
	}
	why := client.Reason("why")
	tells(name, false)
	tells(name, true)
	above := hold(other.RLock(ctx, "prod", why, client.WithRun("a"), client.Tree()))
	reader := hold(other.RLock(ctx, name, why, client.WithRun("b")))
	x.start(job{})
	x.await(1, 1)
	tells(name, false, above, reader)
	tells("/prod//db/", false, above, reader)
	tells("prod/other/deep", false, above)
	tells("prod", false, above)
	tells("production", false)
	tells(name, true)
	for _, odd := range []string{"a b?c=d&e%2F+ü", "/x/../y//"} {
		tells(odd, true,
			hold(other.AcquireKey(ctx, odd, why, client.WithRun("c"), client.Limit(2))),
			hold(other.AcquireKey(ctx, odd, why, client.WithRun("d"), client.Limit(2))))
	}
	tells("a b?c=d&e%2F+ü", false, hold(other.Lock(ctx, "a b?c=d&e%2F+ü", why, client.WithRun("e"))))

	// A name that only its min_hold blocks has no holder.
	guard, err := other.Lock(ctx, "daily", client.MinHold(time.Hour))
	x.must(err)
	x.must(guard.Release(ctx))
	tells("daily", false)
	d.do(step{Do: "holders", Names: []any{"../up"}}).want("refused invalid_.*")
}
