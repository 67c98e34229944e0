package attack

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"lockd/test/httpcall"
	"lockd/test/real"
)

// newHTTP returns an HTTP client that calls from the address. It accepts any certificate,
// because those of the tests have no authority.
func newHTTP(from string) *http.Client {
	dialer := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}
	return &http.Client{Transport: &http.Transport{
		DialContext: dialer.DialContext, MaxIdleConnsPerHost: 512, TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
	}}
}

// send sends a request and returns the status and the body of the answer. The status is 0 if
// there is no answer.
func send(ctx context.Context, client *http.Client, method, url, body string) (status int, answer []byte) {
	r := httpcall.Client{HTTP: client}.Do(ctx, method, url, body)
	return r.Status, r.Body
}

// wait returns after d, or when ctx ends. It reports whether ctx goes on.
func wait(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}

// ordinary are the clients that an attack must not harm, two for each node.
type ordinary struct {
	ctx     context.Context
	end     context.CancelFunc
	running sync.WaitGroup

	mu       sync.Mutex
	measured []measured
	// lost counts the sessions that ended although they were kept alive.
	lost int
	// refused counts the answers that made a client ask again, by status. Those without an answer
	// in time have the status 0.
	refused map[int]int
}

// measured is how long a client took for one cycle, from when it was due.
type measured struct {
	due  time.Time
	took time.Duration
}

func startOrdinary(nodes []*real.Node) *ordinary {
	o := &ordinary{refused: make(map[int]int)}
	o.ctx, o.end = context.WithCancel(context.Background())
	for _, n := range nodes {
		o.running.Go(func() { o.takeAndGiveBack(n) })
		o.running.Go(func() { o.keepAlive(n) })
	}
	return o
}

// stop ends the clients. What they have not finished counts as if they finished now.
func (o *ordinary) stop() {
	o.end()
	o.running.Wait()
}

// record adds a cycle that was due at a time and is over now.
func (o *ordinary) record(due time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.measured = append(o.measured, measured{due, time.Since(due)})
}

func (o *ordinary) countLost() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.lost++
}

func (o *ordinary) countRefused(status int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.refused[status]++
}

// cycles returns how many cycles are over.
func (o *ordinary) cycles() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.measured)
}

// between returns the p99 and the maximum of the cycles that were due between two times.
func (o *ordinary) between(from, to time.Time) (p99, longest time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	var all []time.Duration
	for _, m := range o.measured {
		if !m.due.Before(from) && m.due.Before(to) {
			all = append(all, m.took)
		}
	}
	if len(all) == 0 {
		return 0, 0
	}
	slices.Sort(all)
	return all[len(all)*99/100], all[len(all)-1]
}

// until repeats a request until the status of its answer is one of those wanted, or the clients
// end.
func (o *ordinary) until(client *http.Client, url, body string, wanted ...int) (status int, answer []byte) {
	for {
		ctx, cancel := context.WithTimeout(o.ctx, answerTime)
		status, answer = send(ctx, client, http.MethodPost, url, body)
		cancel()
		if slices.Contains(wanted, status) || o.ctx.Err() != nil {
			return status, answer
		}
		o.countRefused(status)
		wait(o.ctx, retryPause)
	}
}

// takeAndGiveBack takes a lock and gives it back every cycleEvery. The cycles that were due before
// one has ended count as if they had begun then and ended with it.
func (o *ordinary) takeAndGiveBack(n *real.Node) {
	client := newHTTP(ordinaryAddr)
	defer client.CloseIdleConnections()
	body := fmt.Sprintf(`{"key":"ordinary-%s","run_id":"ordinary-%[1]s"`, n.Name)
	for due := time.Now(); wait(o.ctx, time.Until(due)); {
		o.until(client, n.URL+"/v1/keys/acquire", body+`,"ttl":"10s"}`, http.StatusOK)
		o.until(client, n.URL+"/v1/keys/release", body+`}`, http.StatusOK, http.StatusConflict)
		for ended := time.Now(); due.Before(ended); due = due.Add(cycleEvery) {
			o.record(due)
		}
	}
}

// keepAlive keeps a session with a hold alive. The session is lost when the cluster says so, and
// when its TTL is over before a keepalive was acknowledged.
func (o *ordinary) keepAlive(n *real.Node) {
	client := newHTTP(ordinaryAddr)
	defer client.CloseIdleConnections()
	for o.ctx.Err() == nil {
		renewed := time.Now()
		_, answer := o.until(client, n.URL+"/v1/sessions", fmt.Sprintf(`{"ttl":%q}`, sessionTTL), http.StatusCreated)
		var session struct{ ID string }
		if json.Unmarshal(answer, &session) != nil || time.Since(renewed) > sessionTTL {
			continue
		}
		o.until(client, n.URL+"/v1/keys/acquire", fmt.Sprintf(`{"key":"kept-%s","run_id":%q,"session":%[2]q}`, n.Name, session.ID),
			http.StatusOK, http.StatusNotFound)
		for wait(o.ctx, keepEvery) {
			sent := time.Now()
			status, _ := o.until(client, n.URL+"/v1/sessions/"+session.ID+"/keepalive", "", http.StatusOK, http.StatusNotFound)
			if o.ctx.Err() == nil && status == http.StatusNotFound || time.Since(renewed) > sessionTTL {
				o.countLost()
				break
			}
			renewed = sent
		}
	}
}
