package clients

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	// loadSlack is added to the limits of the manual, for a machine that is busy with other tests.
	loadSlack = 5 * time.Second
	// ampleWait outlasts each fault: a client leaves a silent connection within 3.5 s, and an election is faster.
	ampleWait = 10 * time.Second
	// clockSlack covers clients that round a wait, or count it with a coarse clock.
	clockSlack = 50 * time.Millisecond
	// maxComplaints limits the output, because one defect usually hits many calls.
	maxComplaints = 8
)

// crowdCall is one call of lock, and its release.
type crowdCall struct {
	ref string
	// The program cancels the call after cancel, unless that is zero. It keeps a lock for hold.
	wait, cancel, hold time.Duration
	// mayBeOccupied is set if other calls can hold ref for all of the wait.
	mayBeOccupied bool

	releasingAt time.Duration
	done        chan struct{}
}

// limit returns how long the acquire may take. See "Time limits" in docs/CLIENTS.md.
func (c *crowdCall) limit() time.Duration {
	if c.cancel > 0 {
		return min(c.wait, c.cancel) + grace + loadSlack
	}
	return c.wait + grace + loadSlack
}

// crowdJudge checks the events of one program. Any goroutine may use it.
type crowdJudge struct {
	errorf func(format string, args ...any)

	mu sync.Mutex
	// starved returns how long the program has waited for a CPU in this round. No client can keep a limit meanwhile.
	starved func() time.Duration
	// calls is indexed by ID.
	calls []*crowdCall
	// holders and tokens contain the present holder and the last fencing token of each reference.
	holders    map[string]*crowdCall
	tokens     map[string]uint64
	events     map[string]int
	complaints int
}

func (j *crowdJudge) setStarved(starved func() time.Duration) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.starved = starved
}

func (j *crowdJudge) isInTime(took, limit time.Duration) bool {
	return took <= limit || took <= limit+j.starved() // starved reads many files
}

// allows reports whether the call may have that result after took.
func (j *crowdJudge) allows(c *crowdCall, event string, took time.Duration) bool {
	hasWaited := took >= c.wait-clockSlack
	switch event {
	case "held", "releasing", "released":
		return true
	case "cancelled":
		return c.cancel > 0
	case "occupied":
		return hasWaited && c.mayBeOccupied
	case "unavailable": // the manual promises 3 s beyond the wait
		mayRunOut := c.wait < ampleWait || j.starved() > loadSlack
		return mayRunOut && took >= c.wait+3*time.Second-clockSlack
	}
	return false
}

// register returns the line that starts a caller with these calls.
func (j *crowdJudge) register(calls []*crowdCall) string {
	j.mu.Lock()
	defer j.mu.Unlock()
	var texts []string
	for _, c := range calls {
		c.done = make(chan struct{})
		texts = append(texts, fmt.Sprintf("%d %s %d %d %d",
			len(j.calls), c.ref, c.wait.Milliseconds(), c.cancel.Milliseconds(), c.hold.Milliseconds()))
		j.calls = append(j.calls, c)
	}
	return strings.Join(texts, ";")
}

// observe checks a line of the program. That prints "held" and "releasing" under the lock, so their order is reliable.
func (j *crowdJudge) observe(line string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	var event string
	var id, ms int
	if _, err := fmt.Sscan(line, &event, &id, &ms); err != nil {
		j.errorf("the program printed %q: %v", line, err)
		return
	}
	c, took := j.calls[id], time.Duration(ms)*time.Millisecond
	require := func(isRight bool, problem string) {
		if isRight {
			return
		}
		j.complaints++
		if j.complaints <= maxComplaints {
			j.errorf("%s: %s with wait %v and cancel %v, after %v: %s", problem, c.ref, c.wait, c.cancel, took, line)
		}
	}
	j.events[event]++
	require(j.allows(c, event, took), "a wrong failure")
	switch event {
	case "held":
		token, _ := strconv.ParseUint(strings.Fields(line)[3], 10, 64) // zero fails below
		require(j.isInTime(took, c.limit()), "an overrun")
		require(j.holders[c.ref] == nil, "an overlap")
		require(token > j.tokens[c.ref], "a stale fencing token")
		j.holders[c.ref], j.tokens[c.ref] = c, token
	case "releasing":
		c.releasingAt = took
		delete(j.holders, c.ref)
	case "released":
		require(j.isInTime(took-c.releasingAt, ampleWait+loadSlack), "an overrun of the release")
		close(c.done)
	default:
		require(j.isInTime(took, c.limit()), "an overrun")
		close(c.done)
	}
}

// takeEvents returns how often each event has occurred since the last call.
func (j *crowdJudge) takeEvents() map[string]int {
	j.mu.Lock()
	defer j.mu.Unlock()
	events := j.events
	j.events = make(map[string]int)
	return events
}

// crowdUsage is what a program uses while no call is under way.
type crowdUsage map[string]int

// growthSamples is how many samples in a row must grow. Pools and compiled code grow at first, and then level off.
const growthSamples = 5

// checkGrowth fails if a resource grows by more than its allowance from each sample to the next. With a multiple
// of growthSamples, it compares the lowest samples of that many groups.
func (j *crowdJudge) checkGrowth(samples []crowdUsage, allowances crowdUsage) {
	for resource, allowance := range allowances {
		var lows []int
		for group := range slices.Chunk(samples, len(samples)/growthSamples) {
			lowest := slices.MinFunc(group, func(a, b crowdUsage) int { return a[resource] - b[resource] })
			lows = append(lows, lowest[resource])
		}
		keepsGrowing := true
		for i := 1; i < len(lows); i++ {
			keepsGrowing = keepsGrowing && lows[i] > lows[i-1]+allowance
		}
		if keepsGrowing {
			j.errorf("the use of %s keeps growing: %v", resource, lows)
		}
	}
}
