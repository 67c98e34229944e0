package attack

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"lockd/api"
)

// proof collects the checks with which an attack shows that its load reached the nodes. A cluster
// that survives an attack which never happened proves nothing. It is safe for concurrent use.
type proof struct {
	mu     sync.Mutex
	checks int
	failed []string
}

// check records one check. The format describes its failure.
func (p *proof) check(passed bool, format string, args ...any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.checks++
	if !passed {
		p.failed = append(p.failed, fmt.Sprintf(format, args...))
	}
}

func (p *proof) hasFailed() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.failed) > 0
}

// missing returns the first check that failed, which explains the later ones. It returns "" if there
// were checks and all passed.
func (p *proof) missing() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.checks == 0:
		return "it checks nothing"
	case len(p.failed) > 0:
		return p.failed[0]
	}
	return ""
}

// outcome is the code of a refusal, or the status of any other response.
type outcome string

const (
	succeeded  outcome = "200"
	created    outcome = "201"
	queued     outcome = "202"
	deadlock           = outcome(api.CodeDeadlock)
	forbidden          = outcome(api.CodeForbidden)
	notHeld            = outcome(api.CodeNotHeld)
	occupied           = outcome(api.CodeOccupied)
	overloaded         = outcome(api.CodeOverloaded)
)

func outcomeOf(status int, code string) outcome {
	if code != "" {
		return outcome(code)
	}
	return outcome(strconv.Itoa(status))
}

// tally counts responses by their outcome.
type tally map[outcome]int

func (t tally) add(other tally) {
	for o, n := range other {
		t[o] += n
	}
}

// expect checks that the responses to what include at least those in want.
func (p *proof) expect(what string, got, want tally) {
	enough := true
	for o, n := range want {
		enough = enough && got[o] >= n
	}
	p.check(enough, "%s got %v, want at least %v", what, got, want)
}

// await checks that measure reaches want. It waits for as long as measure keeps rising, so that a
// busy machine only takes longer.
func (a *attacker) await(what string, want int, measure func() int) {
	best, rose := measure(), time.Now()
	for best < want && !a.hasFailed() && time.Since(rose) < proofTime && wait(a.ctx, proofPoll) {
		if got := measure(); got > best {
			best, rose = got, time.Now()
		}
	}
	a.check(best >= want, "%s: %d, want at least %d", what, best, want)
}

// awaitCount checks that a counter of the attack reaches want.
func (a *attacker) awaitCount(what string, want int, counter *atomic.Int64) {
	a.await(what, want, func() int { return int(counter.Load()) })
}

// Series of a node's metrics. Each stands for the sum of all series that begin with it.
const (
	holds         = "lockd_table_holds "
	requests      = "lockd_table_requests "
	liveSessions  = "lockd_table_sessions "
	overloads     = "lockd_table_overloads_total "
	expiries      = "lockd_session_expiries_total "
	expiredHolds  = "lockd_expiries_total "
	waitingCalls  = "lockd_http_waiting "
	storedAnswers = "lockd_table_answers "
	term          = "lockd_term "
	connections   = "lockd_http_connections "
	shed          = `lockd_http_refused_total{limit="connections"}`
	openStreams   = "lockd_http_streams "
	eventStreams  = "lockd_http_event_streams "
)

// responses returns the series that counts a route's responses with a status.
func responses(route string, status int) string {
	return fmt.Sprintf(`lockd_http_requests_total{route=%q,status="%d"}`, route, status)
}

// refusals returns the series that counts a node's refusals with a code.
func refusals(code outcome) string { return fmt.Sprintf("lockd_refusals_total{code=%q}", code) }

// metrics returns a node's metrics. It asks as an ordinary client, because the attacker has used up
// its share. It returns "" if the node does not respond in time, or a check has already failed.
func (a *attacker) metrics(node int) string {
	client := newHTTP(ordinaryAddr)
	defer client.CloseIdleConnections()
	ctx, cancel := context.WithTimeout(a.ctx, proofTime)
	defer cancel()
	for !a.hasFailed() {
		status, text := send(ctx, client, http.MethodGet, a.nodes[node].URL+"/metrics", "")
		if status == http.StatusOK {
			return string(text)
		}
		if !wait(ctx, proofPoll) {
			a.check(false, "%s does not report its metrics", a.nodes[node].Name)
		}
	}
	return ""
}

func sumOf(metrics string, series []string) (sum int) {
	for line := range strings.Lines(metrics) {
		for _, prefix := range series {
			if !strings.HasPrefix(line, prefix) {
				continue
			}
			value, err := strconv.ParseFloat(strings.TrimSpace(line[strings.LastIndex(line, " "):]), 64)
			if err != nil {
				panic(err)
			}
			sum += int(value)
		}
	}
	return sum
}

// rise returns by how much the sum of a node's series has risen since the attack began.
func (a *attacker) rise(node int, series ...string) int {
	return sumOf(a.metrics(node), series) - sumOf(a.metricsBefore[node], series)
}

// awaitRise checks that the sum of a node's series rises to n above its value before the attack.
func (a *attacker) awaitRise(node, n int, series ...string) {
	what := fmt.Sprintf("the rise of %s at %s", strings.Join(series, "+"), a.nodes[node].Name)
	a.await(what, n, func() int { return a.rise(node, series...) })
}

// awaitGone checks that a gauge of a node falls back to its value before the attack, apart from what
// the ordinary clients use.
func (a *attacker) awaitGone(node int, gauge string) {
	what := fmt.Sprintf("the fall of %sat %s", gauge, a.nodes[node].Name)
	a.await(what, -ordinaryUse, func() int { return -a.rise(node, gauge) })
}
