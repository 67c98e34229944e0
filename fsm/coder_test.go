package fsm

import (
	"errors"
	"flag"
	"os"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	"lockd/fsm/access"
	"lockd/gate"

	"google.golang.org/protobuf/encoding/protowire"
	"pgregory.net/rapid"
)

// anything generates values of T with random values in all exported fields. Enumerations
// stay in range. Lists of names have at least one element.
func anything[T any]() *rapid.Generator[T] {
	upTo := func(last uint8) *rapid.Generator[uint8] { return rapid.Uint8Range(0, last) }
	return rapid.MakeCustom[T](rapid.MakeConfig{
		Types: map[reflect.Type]*rapid.Generator[any]{
			reflect.TypeFor[gate.Mode]():   rapid.Map(upTo(1), func(x uint8) any { return gate.Mode(x) }),
			reflect.TypeFor[gate.Scope]():  rapid.Map(upTo(1), func(x uint8) any { return gate.Scope(x) }),
			reflect.TypeFor[gate.Kind]():   rapid.Map(upTo(1), func(x uint8) any { return gate.Key + gate.Kind(x) }),
			reflect.TypeFor[gate.End]():    rapid.Map(upTo(5), func(x uint8) any { return gate.End(x) }),
			reflect.TypeFor[access.Verb](): rapid.Map(upTo(4), func(x uint8) any { return access.Verb(x) }),
			reflect.TypeFor[gate.Op]():     rapid.Map(anyOperation(), func(x gate.Op) any { return x }),
			reflect.TypeFor[*gate.Hold](): rapid.Deferred(func() *rapid.Generator[any] {
				return rapid.Map(anything[gate.Hold](), func(x gate.Hold) any { return &x })
			}),
			reflect.TypeFor[gate.Verdict]():      rapid.Map(upTo(3), func(x uint8) any { return gate.Verdict(x) }),
			reflect.TypeFor[gate.SuccessClaim](): rapid.Map(upTo(2), func(x uint8) any { return gate.SuccessClaim(x) }),
			reflect.TypeFor[[]gate.Want]():       nonEmpty[gate.Want](),
			reflect.TypeFor[[]gate.Give]():       nonEmpty[gate.Give](),
		},
	})
}

func nonEmpty[T any]() *rapid.Generator[any] {
	return rapid.Deferred(func() *rapid.Generator[any] {
		return rapid.Map(rapid.SliceOfN(anything[T](), 1, 5), func(x []T) any { return x })
	})
}

func anyOperation() *rapid.Generator[gate.Op] {
	return rapid.OneOf(
		generated[gate.Acquire](), generated[gate.Release](), generated[gate.Downgrade](), generated[gate.Break](),
		generated[gate.OpenSession](), generated[gate.CloseSession](), generated[gate.ReleaseRun](),
		generated[gate.StartTerm](), generated[gate.Expire](), generated[gate.Thaw](), generated[gate.NoteBackup](), generated[gate.RaiseLevel](),
		generated[gate.NoteTransfer](), generated[gate.Promote](), generated[gate.SetResource](),
		generated[gate.TrimHistory](), generated[gate.ResetBuildNumber](), generated[gate.StepClock](),
		generated[gate.SetFreeze](), generated[gate.Unfreeze](),
	)
}

func generated[T any, P interface {
	*T
	gate.Op
}]() *rapid.Generator[gate.Op] {
	return rapid.Custom(func(t *rapid.T) gate.Op {
		x := anything[T]().Draw(t, "operation")
		return P(&x)
	})
}

// emptyToNil replaces all empty slices in x by nil, because their encodings are equal.
func emptyToNil(x reflect.Value) {
	switch x.Kind() {
	case reflect.Pointer, reflect.Interface:
		if !x.IsNil() {
			emptyToNil(x.Elem())
		}
	case reflect.Struct:
		for i := range x.NumField() {
			emptyToNil(x.Field(i))
		}
	case reflect.Slice:
		if x.Len() == 0 && x.CanSet() {
			x.SetZero()
		}
		for i := range x.Len() {
			emptyToNil(x.Index(i))
		}
	}
}

func wantEqual[T any](t interface{ Fatalf(string, ...any) }, got, want *T) {
	emptyToNil(reflect.ValueOf(got))
	emptyToNil(reflect.ValueOf(want))
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("decoded  %#v\nencoded  %#v", got, want)
	}
}

// A field that is missing in a field list, or listed out of order, fails here.
func TestEveryFieldOfEveryMessageSurvivesEncoding(t *testing.T) {
	checkRoundTrip(t, "command", commandFields)
	checkRoundTrip(t, "batch", batchFields)
	checkRoundTrip(t, "result", resultFields)
	checkRoundTrip(t, "header", headerFields)
	checkRoundTrip(t, "session", sessionFields)
	checkRoundTrip(t, "acks", acksFields)
	checkRoundTrip(t, "reply", replyFields)
	checkRoundTrip(t, "hold", holdFields)
	checkRoundTrip(t, "request", requestFields)
	checkRoundTrip(t, "ending", endingFields)
	checkRoundTrip(t, "task", taskFields)
	checkRoundTrip(t, "freeze", freezeFields)
}

func checkRoundTrip[T any](t *testing.T, what string, fields func(*coder, *T)) {
	t.Run(what, func(t *testing.T) {
		rapid.Check(t, func(t *rapid.T) {
			x := anything[T]().Draw(t, what)
			got, err := decode(encode(nil, &x, fields), fields)
			if err != nil {
				t.Fatal(err)
			}
			wantEqual(t, got, &x)
		})
	})
}

var update = flag.Bool("update", false, "write missing golden files, and those of a level that is not released")

// Logs and snapshots on disk must stay readable, so no golden file ever changes. A new field gets
// a sample of its own.
func TestEncodingsEqualTheGoldenFiles(t *testing.T) {
	for name, x := range sampleCommands() {
		checkGolden(t, "command_"+name, AppendCommand(nil, x))
	}
	for name, x := range sampleResults() {
		checkGolden(t, "result_"+name, AppendResult(nil, x))
	}
	commands := sampleCommands()
	checkGolden(t, "batch", AppendBatch(nil, &Batch{Time: 1_767_225_600_000, Commands: [][]byte{
		AppendCommand(nil, commands["acquire"]), AppendCommand(nil, commands["close_session"]),
	}, Members: AppendMemberOp(nil, sampleMemberOps()["join"])}))
	checkGolden(t, "snapshot", busyLog(t).snapshot(t))
}

func TestEncodingsOfLevel2EqualTheGoldenFiles(t *testing.T) {
	attributes := gate.Attributes{Any: 1, HoldFor: 2 * time.Hour}
	pool := []gate.Want{{Name: ref("lab/a"), Mode: gate.Shared}, {Name: ref("lab/b"), Mode: gate.Shared}}
	for name, op := range map[string]gate.Op{
		"acquire":       &gate.Acquire{Run: "run-1", Wants: pool, Limit: 2, Attributes: attributes},
		"release":       &gate.Release{Run: "run-1", Gives: []gate.Give{{Name: ref("lab/a")}}, Withdraw: true},
		"break":         &gate.Break{Name: ref("lab/a"), Request: 41, Reason: "obsolete"},
		"note_transfer": &gate.NoteTransfer{To: "n2"},
	} {
		checkGolden(t, "level2_command_"+name, AppendCommand(nil, &gate.Command{Op: op}))
	}
	grant := gate.Grant{Name: ref("lab/a"), Token: 78, Limit: 2, Attributes: attributes, EndsAt: 1_767_232_800_000}
	result := &gate.Result{Code: gate.Acquired, Grants: []gate.Grant{grant}, Removed: true, Reason: "obsolete"}
	checkGolden(t, "level2_result", AppendResult(nil, result))
	checkGolden(t, "level2_batch", AppendBatch(nil, &Batch{Term: 9, Spans: []Span{{Origin: 7, First: 300, Count: 2}}}))
}

func TestEncodingsOfLevel3EqualTheGoldenFiles(t *testing.T) {
	attributes := gate.Attributes{First: true, KeepOnFailure: 4 * time.Hour, Through: "prod"}
	wants, by := []gate.Want{{Name: ref("prod/shop")}}, &gate.Breaker{Reason: "INC-7"}
	for name, op := range map[string]gate.Op{
		"acquire":  &gate.Acquire{Run: "run-1", Wants: wants, Attributes: attributes, Extend: true},
		"release":  &gate.Release{Run: "run-1", Gives: []gate.Give{{Name: ref("lab/a")}}, Failure: "exit 3", NoKeep: true},
		"promote":  &gate.Promote{Name: ref("lab/a"), Request: 41, Reason: "urgent", Client: gate.Client{Name: "page"}},
		"select":   &gate.Acquire{Run: "run-1", Wants: wants, Attributes: gate.Attributes{Any: 1, Select: "\nos=a\n!\n"}},
		"resource": &gate.SetResource{Resource: gate.Resource{Name: ref("lab/a"), Labels: "\nos=a\n"}, Remove: true},
	} {
		checkGolden(t, "level3_command_"+name, AppendCommand(nil, &gate.Command{Op: op}))
	}
	kept := &gate.Hold{Name: ref("lab/a"), Keep: &gate.Keep{For: time.Hour, Reason: "repair", Failure: "exit 3"}}
	grant := gate.Grant{Name: ref("lab/a"), Failed: &gate.Ending{Hold: kept, Failure: "exit 3"}}
	result := &gate.Result{Code: gate.Promoted, Grants: []gate.Grant{grant}, Kept: true, NeedsBreak: true}
	checkGolden(t, "level3_result", AppendResult(nil, result))
	result = &gate.Result{Code: gate.NoMatch, Grants: []gate.Grant{{Name: ref("lab/a"), Labels: "\nos=a\n"}}, Values: "\nos=b\n"}
	checkGolden(t, "level3_labels", AppendResult(nil, result))
	request := &gate.Request{Wants: wants, Extend: true, NextToken: 78, PromotedBy: by, RemovedBy: by}
	checkGolden(t, "level3_request", encode(nil, request, requestFields))
	task := &gate.Task{Queue: gate.Stretch{Name: ref("lab/a"), Pools: true}, Again: true}
	checkGolden(t, "level3_task", encode(nil, task, taskFields))
}

func TestEncodingsOfLevel5EqualTheGoldenFiles(t *testing.T) {
	wants := []gate.Want{{Name: ref("prod/db")}}
	for name, op := range map[string]gate.Op{
		"acquire": &gate.Acquire{Run: "run-1", Wants: wants, Attributes: gate.Attributes{BuildNumber: 42}},
		"step":    &gate.StepClock{By: -7_920_000, Inherited: 78},
		"reset":   &gate.ResetBuildNumber{Name: ref("prod/db")},
	} {
		checkGolden(t, "level5_command_"+name, AppendCommand(nil, &gate.Command{Op: op}))
	}
	checkGolden(t, "level5_counters", encode(nil, &gate.Counters{ClockSteps: -7_920_000}, countersFields))
	checkGolden(t, "level5_result", AppendResult(nil, &gate.Result{Code: gate.Superseded, BuildNumber: 42}))
	checkGolden(t, "level5_request", encode(nil, &gate.Request{Wants: wants, Replaced: true}, requestFields))
	build := &gate.BuildRecord{Name: ref("prod/db"), Number: 42, Account: "ci#2"}
	checkGolden(t, "level5_build_record", encode(nil, build, buildRecordFields))
}

func TestEncodingsOfAWaitTTLEqualTheGoldenFiles(t *testing.T) {
	acquire := &gate.Acquire{Run: "run-1", Wants: []gate.Want{{Name: ref("prod/db")}}, WaitTTL: 3 * time.Second}
	checkGolden(t, "level7_command_acquire", AppendCommand(nil, &gate.Command{Op: acquire}))
	session := &gate.Session{ID: gate.SessionID{Number: 7, Nonce: 9}, WaitTTL: acquire.WaitTTL}
	checkGolden(t, "level7_session", encode(nil, session, sessionFields))
}

func TestEncodingsOfLevel6EqualTheGoldenFiles(t *testing.T) {
	name, session := ref("prod/db"), gate.SessionID{Number: 7, Nonce: 9}
	open := &gate.Command{ClientID: 0xfedc_ba98_7654_3210, Op: &gate.OpenSession{TTL: time.Minute, Nonce: 9}}
	checkGolden(t, "level6_command_open_session", AppendCommand(nil, open))
	checkGolden(t, "level6_session", encode(nil, &gate.Session{ID: session, ClientID: open.ClientID}, sessionFields))
	release := &gate.Release{Run: "run-1", Gives: []gate.Give{{Name: name}}, Claim: gate.NoClaim}
	checkGolden(t, "level6_command_release", AppendCommand(nil, &gate.Command{Op: release}))
	checkGolden(t, "level6_result", AppendResult(nil, &gate.Result{Code: gate.Occupied, SameRun: true}))
	request := &gate.Request{Wants: []gate.Want{{Name: name}}, Deferred: true}
	checkGolden(t, "level6_request", encode(nil, request, requestFields))
	job := &gate.Stopping{Run: "run-1", Session: session, Token: 77, LockDelay: time.Second}
	hold := &gate.Hold{Name: name, Stopping: job, HasRepaired: true}
	checkGolden(t, "level6_hold", encode(nil, hold, holdFields))
	ending := &gate.Ending{Hold: &gate.Hold{Name: name}, End: gate.EndReleased, Overlooked: true}
	checkGolden(t, "level6_ending", encode(nil, ending, endingFields))
	ending = &gate.Ending{Hold: ending.Hold, End: gate.EndReleased, Unfinished: true}
	checkGolden(t, "level6_ending_unfinished", encode(nil, ending, endingFields))
	track := &gate.TrackRecord{Name: name, CancelledAt: 7, Cancellation: "exit 143"}
	checkGolden(t, "level6_track_record", encode(nil, track, trackRecordFields))
}

func TestEncodingsOfLevel7EqualTheGoldenFiles(t *testing.T) {
	checkGolden(t, "level7_result", AppendResult(nil, &gate.Result{Code: gate.Released, Verdict: gate.Neither}))
}

func TestEncodingsOfLevel4EqualTheGoldenFiles(t *testing.T) {
	attributes := gate.Attributes{Through: "prod", AlsoThrough: "prod/db\n", Outer: "deploy"}
	wants, client := []gate.Want{{Name: ref("prod/db")}}, gate.Client{Name: "page"}
	for name, op := range map[string]gate.Op{
		"acquire":       &gate.Acquire{Run: "run-1", Wants: wants, Attributes: attributes},
		"until_success": &gate.Acquire{Run: "run-1", Wants: wants, Attributes: gate.Attributes{UntilSuccess: true}},
		"unfinished":    &gate.Release{Run: "run-1", Gives: []gate.Give{{Name: ref("lab/a")}}, Unfinished: true},
		"resource": &gate.SetResource{
			Resource: gate.Resource{Name: ref("lab/a")}, Merge: true, Unset: "os\n",
			SetsExpect: true, Expect: time.Hour,
		},
		"trim_history": &gate.TrimHistory{Bytes: 4096, Names: 8},
		"lift":         &gate.Break{Name: ref("lab/a"), Token: 7, Lift: true},
		"freeze": &gate.SetFreeze{
			Name: ref("prod"), ID: "weekend", Reason: "rest", For: time.Hour, Client: client,
		},
		"unfreeze": &gate.Unfreeze{Name: ref("prod"), ID: "weekend", All: true},
	} {
		checkGolden(t, "level4_command_"+name, AppendCommand(nil, &gate.Command{Op: op}))
	}
	freezes := []gate.FreezeRecord{{
		Name: ref("prod"), ID: "weekend", Since: 5, User: "kim#2", Client: client, Reason: "rest",
		Window: gate.Window{Token: 9},
	}}
	retry := gate.Hold{Name: ref("lab/a"), Unrepaired: &gate.Unrepaired{Reason: "build 7", Failure: "exit 3", Until: 6}}
	conflict := gate.Conflict{Name: ref("prod/db"), Holders: []gate.Hold{retry}, Freezes: freezes}
	checkGolden(t, "level4_result",
		AppendResult(nil, &gate.Result{Freezes: freezes, Conflicts: []gate.Conflict{conflict}}))
	request := &gate.Request{Wants: wants, Nesting: gate.Nesting{Runs: "deploy\n", Through: "prod\n"}}
	checkGolden(t, "level4_request", encode(nil, request, requestFields))
	checkGolden(t, "level4_hold", encode(nil, &gate.Hold{Name: ref("lab/a"), Waited: time.Second}, holdFields))
	checkGolden(t, "level4_counters", encode(nil, &gate.Counters{HistorySince: 5}, countersFields))
	track := &gate.TrackRecord{
		Name: ref("lab/a"), Expect: time.Hour, ExpectedSince: 5, SucceededAt: 6, Failures: 2, LastFailure: "exit 3",
	}
	checkGolden(t, "level4_track_record", encode(nil, track, trackRecordFields))
	chunk := &gate.SpanChunk{Tree: "lab", Branch: "a", CutAt: 5, Capacity: 512, Data: "data", LastOrder: 7}
	checkGolden(t, "level4_span_chunk", encode(nil, chunk, spanChunkFields))
}

// checkGolden lets -update write a file only if it is missing.
func checkGolden(t *testing.T, name string, encoded []byte) {
	t.Helper()
	path := filepath.Join("testdata", name)
	if _, err := os.Stat(path); *update && err != nil {
		if err := os.WriteFile(path, encoded, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if string(encoded) != string(want) {
		t.Errorf("%s: encoded %x, the golden file has %x", name, encoded, want)
	}
}

func TestMessagesOfANewerBuildAreRefusedAsNewer(t *testing.T) {
	field := func(num protowire.Number, body ...byte) []byte {
		return protowire.AppendBytes(protowire.AppendTag([]byte{version}, num, protowire.BytesType), body)
	}
	for what, b := range map[string][]byte{
		"version":               {version + 1},
		"operation":             field(40),
		"field of the command":  field(12),
		"field of an operation": field(22, 1<<3|2, 1, 'r', 9<<3, 1),
		"value of an enum":      field(18, 2<<3|2, 2, 1<<3, 1, 4<<3, byte(gate.Shared)+1),
		"operation far beyond":  field(1 << 20),
	} {
		if _, err := DecodeCommand(b); !errors.Is(err, ErrNewer) {
			t.Errorf("%s: error is %v", what, err)
		}
	}
}

func TestDamagedCommandsAreRefused(t *testing.T) {
	command := func(body ...byte) []byte { return append([]byte{version}, body...) }
	operation := func(num protowire.Number, body ...byte) []byte {
		return protowire.AppendBytes(protowire.AppendTag([]byte{version}, num, protowire.BytesType), body)
	}
	for what, b := range map[string][]byte{
		"nothing":                  nil,
		"version zero":             {0},
		"no operation":             command(),
		"wrong wire type":          command(2<<3|2, 0),
		"length beyond the end":    command(17<<3&0x7f|2|0x80, 1, 9),
		"incomplete number":        command(2<<3, 0xff, 0xff),
		"field number zero":        command(0, 0),
		"number out of range":      operation(16, 3<<3, 0xff, 0xff, 0xff, 0xff, 0xff, 1),
		"release without a name":   operation(17, 2<<3|2, 0),
		"acquire without any name": operation(16),
	} {
		if _, err := DecodeCommand(b); !errors.Is(err, ErrMalformed) {
			t.Errorf("%s: error is %v", what, err)
		}
	}
	whole := AppendCommand(nil, sampleCommands()["acquire"])
	for n := range whole {
		if _, err := DecodeCommand(whole[:n]); !errors.Is(err, ErrMalformed) {
			t.Errorf("first %d of %d bytes: error is %v", n, len(whole), err)
		}
	}
}

func TestACommandThatWouldHaltEveryNodeIsNeverEncoded(t *testing.T) {
	for what, op := range map[string]gate.Op{
		"name without a kind": &gate.Break{Name: gate.Name{Text: "k"}, Token: 1},
		"acquire of nothing":  &gate.Acquire{Run: "r"},
		"release of nothing":  &gate.Release{Run: "r"},
		"no operation":        nil,
	} {
		t.Run(what, func(t *testing.T) {
			defer func() {
				if recover() == nil {
					t.Error("it was encoded")
				}
			}()
			AppendCommand(nil, &gate.Command{Op: op})
		})
	}
}

// A node decodes messages of clients and peers: a short message must not allocate much.
func TestDecodingAllocatesInProportionToItsInput(t *testing.T) {
	conflict := gate.Conflict{Holders: make([]gate.Hold, 10_000)}
	for i := range conflict.Holders {
		conflict.Holders[i].Name = key("k")
	}
	holders := AppendResult(nil, &gate.Result{Conflicts: []gate.Conflict{conflict}})
	claimed := protowire.AppendVarint(protowire.AppendTag([]byte{version}, 7, protowire.BytesType), 1<<31-1)

	for what, b := range map[string][]byte{"many small elements": holders, "false length": claimed} {
		got := testing.Benchmark(func(bench *testing.B) {
			bench.ReportAllocs()
			for range bench.N {
				_, _ = DecodeResult(b)
			}
		})
		most := int64(1024 + len(b)*int(reflect.TypeFor[gate.Hold]().Size()))
		if got.AllocedBytesPerOp() > most {
			t.Errorf("%s: %d bytes of input allocate %d, more than %d", what, len(b), got.AllocedBytesPerOp(), most)
		}
	}
}

// fuzzDecode checks that a decoder does not panic, returns one of the two errors, and that
// what it accepts survives encoding.
func fuzzDecode[T any](f *testing.F, decode func([]byte) (*T, error), encode func([]byte, *T) []byte) {
	f.Fuzz(func(t *testing.T, b []byte) {
		x, err := decode(b)
		if err != nil {
			if !errors.Is(err, ErrMalformed) && !errors.Is(err, ErrNewer) {
				t.Fatalf("error of neither kind: %v", err)
			}
			return
		}
		again, err := decode(encode(nil, x))
		if err != nil {
			t.Fatal(err)
		}
		wantEqual(t, again, x)
	})
}

func FuzzDecodeCommand(f *testing.F) {
	for _, x := range sampleCommands() {
		f.Add(AppendCommand(nil, x))
	}
	fuzzDecode(f, DecodeCommand, AppendCommand)
}

func FuzzDecodeResult(f *testing.F) {
	for _, x := range sampleResults() {
		f.Add(AppendResult(nil, x))
	}
	fuzzDecode(f, DecodeResult, AppendResult)
}

func FuzzDecodeBatch(f *testing.F) {
	f.Add(AppendBatch(nil, &Batch{Time: 1, Commands: [][]byte{{1}, {}, {2, 3}}}))
	fuzzDecode(f, DecodeBatch, AppendBatch)
}

func sampleClient() gate.Client {
	return gate.Client{Name: "deploy", Host: "build-7", PID: 4711, Address: "10.0.0.7"}
}

// sampleCommands has a command for every operation, with all fields set.
func sampleCommands() map[string]*gate.Command {
	session := gate.SessionID{Number: 12, Nonce: 0xfeed_beef_0123_4567}
	key, ref := key("nightly"), ref("prod/db/backup")
	inSession := func(op gate.Op) *gate.Command {
		return &gate.Command{Session: session, Seq: 300, Acked: 297, Done: []uint64{299}, Op: op}
	}
	return map[string]*gate.Command{
		"acquire": inSession(&gate.Acquire{
			Run:   "run-1",
			Wants: []gate.Want{{Name: ref, Mode: gate.Shared, Scope: gate.Tree}, {Name: gate.Name{Kind: gate.Reference, Text: "prod/web"}}},
			Limit: 5, Wait: 90 * time.Second, TTL: 15 * time.Second, Nonce: 0x8000_0000_0000_0001,
			Reason: "nightly backup", Client: sampleClient(), Resume: 41, Persistent: true,
		}),
		"acquire_key": {Op: &gate.Acquire{Run: "run-1", Wants: []gate.Want{{Name: key}}}},
		"release":     inSession(&gate.Release{Run: "run-1", Gives: []gate.Give{{Name: key, Token: 77}, {Name: ref}}}),
		"downgrade":   inSession(&gate.Downgrade{Run: "run-1", Name: ref, Token: 77, Mode: gate.Shared, Scope: gate.Tree, KeepMode: true, KeepScope: true}),
		"break": {Op: &gate.Break{
			Name: ref, Token: 77, Reason: "host is gone", Client: gate.Client{Name: "ann", Host: "admin-1", PID: 88},
		}},
		"open_session":  {Op: &gate.OpenSession{TTL: 10 * time.Second, LockDelay: time.Second, Client: sampleClient(), Nonce: 99}},
		"thaw":          {Op: &gate.Thaw{Now: true}},
		"note_backup":   {Op: &gate.NoteBackup{}},
		"raise_level":   {Op: &gate.RaiseLevel{Level: 1}},
		"close_session": {Session: session, Op: &gate.CloseSession{}},
		"release_run":   {Op: &gate.ReleaseRun{Run: "run-1"}},
		"start_term":    {Op: &gate.StartTerm{Term: 9, Leader: "n2", ClientURL: "http://127.0.0.1:7420"}},
		"expire": {Op: &gate.Expire{
			Term: 9, Seen: 3, Sessions: []uint64{12, 300}, Requests: []uint64{41}, Delays: []uint64{77, 1 << 40},
		}},
	}
}

func sampleHold() gate.Hold {
	client := sampleClient()
	return gate.Hold{
		Name: ref("prod/db"), Mode: gate.Shared, Scope: gate.Tree,
		Run: "run-1", Session: gate.SessionID{Number: 12, Nonce: 0xfeed_beef_0123_4567}, Token: 77,
		At: 1_767_225_600_000, Reason: "nightly backup", Client: &client, Limit: 3, Request: 40,
		Ended: gate.EndExpired, Delay: 5 * time.Second,
	}
}

// sampleResults has typical results, and one with all fields set.
func sampleResults() map[string]*gate.Result {
	key := key("nightly")
	session := gate.SessionID{Number: 12, Nonce: 0xfeed_beef_0123_4567}
	grant := gate.Grant{
		Name: key, Mode: gate.Shared, Scope: gate.Tree, Token: 78,
		Previous: &gate.Ending{Hold: &gate.Hold{Name: key, Run: "run-0"}, End: gate.EndExpired, Order: 3},
	}
	conflict := gate.Conflict{Name: key, Holders: []gate.Hold{sampleHold()}, Waiting: 2}
	return map[string]*gate.Result{
		"acquired": {Code: gate.Acquired, Run: "run-1", Session: session, Grants: []gate.Grant{{Name: key, Token: 78}}, At: 1_767_225_600_000, Limit: 1},
		"everything": {
			Code: gate.Broken, Run: "run-1", Session: session, Reentrant: true, Withdrawn: true,
			Grants: []gate.Grant{grant, {}}, Conflicts: []gate.Conflict{conflict, {}}, Missing: []gate.Name{key, {}},
			Cycle: []string{"a", "", "a"}, At: 1_767_225_600_000, Limit: 3, Request: 41, Position: 1, Waiting: 2,
			Wait: time.Minute, Waited: time.Second, TTL: time.Hour, LockDelay: time.Second, Count: 9,
		},
	}
}
