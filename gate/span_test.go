package gate

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

const day = Wall(24 * 3600 * 1000)

func cycleAt(t *Table, session SessionID, op *Acquire, now Wall) {
	acquire := &Command{Session: session, Op: op}
	t.ApplyEntry([]*Command{acquire, releaseOf(acquire)}, now)
}

func countSpans(v *View, q SpanQuery) (count int) {
	for more := true; more; more = q.Before != 0 {
		var page []Span
		page, q.Before = v.Spans(q)
		count += len(page)
	}
	return count
}

// In the short form, the services lock fewer names with longer reasons, which fill as much memory.
func TestAMonthOfDeploysOutlastsBusyServices(t *testing.T) {
	const deploys = 100 * 20 * 30
	perDeploy, padding := 17, ""
	if testing.Short() {
		perDeploy, padding = 1, strings.Repeat("x", 400)
	}
	l := atLevel(t, MaxLevel)
	ci := l.apply(&OpenSession{TTL: time.Hour, Client: Client{Name: "deploy.sh", Host: "runner-17.ci.example.org"}},
		SessionOpened).Result.Session
	cycleAt(l.Table, ci, take("nightly", 0, "jobs/backup"), 2)
	for i := range deploys {
		now := 1_800_000_000_000 + Wall(i)*30*day/deploys
		deploy := take(fmt.Sprintf("%036d", i), 0, fmt.Sprint("prod/service-", i%100))
		deploy.Reason = strings.Repeat("r", 100)
		cycleAt(l.Table, ci, deploy, now)
		for j := range perDeploy {
			id := fmt.Sprint(i*perDeploy + j)
			for _, name := range []Name{ref("orders/" + id), {Key, "cart:" + id}} {
				cycleAt(l.Table, l.session, &Acquire{Run: id, Wants: []Want{{Name: name}}, Reason: padding}, now)
			}
		}
	}
	v := rebuild(l.Snapshot()).Snapshot()
	q := SpanQuery{Name: ref("prod"), Scope: Tree, Most: 2 * deploys}
	if since := v.SpansCompleteSince(q, 0); since != 1 || countSpans(v, q) != deploys {
		t.Errorf("%d deploys, complete since %d", countSpans(v, q), since)
	}
	if since := v.SpansCompleteSince(SpanQuery{Name: ref("orders"), Scope: Tree}, 0); since == 1 {
		t.Error("the busy tree claims to be complete")
	}
	cycleAt(l.Table, ci, take("again", 0, "jobs/backup"), 3)
	got := l.Snapshot().History(ref("jobs/backup"))
	if len(got) != 2 || got[0].Run != "again" || got[1].Run != "nightly" {
		t.Errorf("the nightly job has the history %v", got)
	}
	t.Logf("%d bytes, of which the deploys have %d", l.spans.Bytes(), l.spans.Bytes()-2*MaxSpanBytesOfTree)
}

func TestTheLongHistoryIsCompleteSinceItsLevelOrTheThaw(t *testing.T) {
	l, q := atLevel(t, 3), SpanQuery{Name: ref("a"), Most: 9}
	want := func(spans int, since Wall) {
		t.Helper()
		v := l.Snapshot()
		gotSince := v.SpansCompleteSince(q, 99)
		if gotSince != since || countSpans(v, q) != spans {
			t.Fatalf("%d spans since %d", countSpans(v, q), gotSince)
		}
	}
	cycleAt(l.Table, l.session, take("r", 0, "a"), 2)
	want(0, 0)
	l.Apply(&Command{Op: &RaiseLevel{Level: 4}}, 5)
	cycleAt(l.Table, l.session, take("r", 0, "a"), 6)
	want(1, 5)
	l.apply(&SetResource{Resource: Resource{Name: ref("backup")}}, Done)
	l.apply(take("r", 0, "backup"), Acquired)
	if err := l.JumpAndFreeze(Jump); err != nil {
		t.Fatal(err)
	}
	want(1, 99)
	l.Apply(&Command{Op: &Thaw{Now: true}}, 50)
	want(1, 50)
	if x := l.trackRecord(ref("backup")); x.Failures != 0 {
		t.Errorf("the job that took the backup has the record %+v", x)
	}
}

func TestWhatConcernsSuccessNeedsLevel4(t *testing.T) {
	for want, op := range map[string]Op{
		"until_success": &Acquire{Attributes: Attributes{UntilSuccess: true}},
		"unfinished":    &Release{Failure: "cancelled", Unfinished: true},
		"expect":        &SetResource{SetsExpect: true},
		"merge":         &SetResource{Merge: true},
	} {
		if level, feature := (&Command{Op: op}).Needs(); level != 4 || feature != want {
			t.Errorf("%s: %s needs level %d", want, feature, level)
		}
	}
}

// BenchmarkLongHistory reports the time of a cycle at level 4 as a multiple of that at level 3, which keeps no long
// history. The two take turns. As in a node, each entry is followed by a version for readers.
func BenchmarkLongHistory(b *testing.B) {
	for _, batch := range []int{1, 32} {
		b.Run(fmt.Sprint("batch=", batch), func(b *testing.B) {
			var turns [2]func()
			for i := range turns {
				t, id := filled(sizes[0])
				t.Apply(&Command{Op: &RaiseLevel{Level: uint32(3 + i)}}, 1)
				var acquires, releases []*Command
				for n := range batch {
					op := take(fmt.Sprintf("%026d", n), 0, fmt.Sprint("shop/", n))
					acquires = append(acquires, &Command{Session: id, Op: op})
					releases = append(releases, releaseOf(acquires[n]))
				}
				turns[i] = func() {
					for _, commands := range [][]*Command{acquires, releases} {
						t.ApplyEntry(commands, 1_800_000_000_000)
						t.Snapshot()
					}
				}
			}
			var took [2]time.Duration
			for b.Loop() {
				for i, turn := range turns {
					start := time.Now()
					turn()
					took[i] += time.Since(start)
				}
			}
			b.ReportMetric(float64(took[1])/float64(took[0]), "ratio")
			b.ReportMetric(float64(took[1]-took[0])/float64(b.N*batch), "more-ns/cycle")
		})
	}
}
