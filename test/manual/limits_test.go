package manual

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"lockd/api"
	"lockd/gate"
)

// count writes 1000000 as "1 000 000".
func count(n int) string {
	if n < 1000 {
		return strconv.Itoa(n)
	}
	return fmt.Sprintf("%s %03d", count(n/1000), n%1000)
}

func shared(what string, limit int) []string {
	return []string{what, count(limit), count(limit / gate.Share)}
}

func span(d time.Duration) string {
	if d%time.Hour == 0 {
		return fmt.Sprintf("%.0f h", d.Hours())
	}
	return fmt.Sprintf("%.0f s", d.Seconds())
}

func limitsOfFreezes() string {
	return "\n## Freezes\n\nBeyond these limits, the answer is `409 too_many_freezes`. A freeze can still be replaced.\n" +
		Table([][]string{
			{"freezes", "limit"},
			{"on one reference", count(gate.MaxFreezesOfName)},
			{"of one user, or without users of one address", count(gate.MaxFreezes / gate.Share)},
			{"in the cluster", count(gate.MaxFreezes)},
		}) +
		"\nA nested run passes the freezes that the nearest " + count(gate.MaxNesting) + " runs around it pass.\n" +
		limitsOfBuildNumbers()
}

func limitsOfBuildNumbers() string {
	return "\n## Build numbers\n\nBeyond these limits, the response is `409 too_many_build_numbers`. " +
		"A reference counts for the user\nwho first gave it a number, until that is reset.\n" +
		Table([][]string{
			{"references with a build number", "limit"},
			{"of one user, or without users of one address", count(gate.MaxBuildRecords / gate.Share)},
			{"in the cluster", count(gate.MaxBuildRecords)},
		})
}

func TestReferenceOfLimits(t *testing.T) {
	sections := []string{
		"\n## One request\n\nBeyond these limits, the answer is `400 invalid_request`, or `413 too_large` for the body.\n",
		Table([][]string{
			{"what", "limit"},
			{"length of a key or a reference", count(gate.MaxNameBytes) + " bytes"},
			{"segments of a reference", count(gate.MaxSegments)},
			{"length of a run id, and of a freeze's id", count(gate.MaxRunBytes) + " bytes"},
			{"length of a reason", count(gate.MaxReasonBytes) + " bytes"},
			{"length of a client's name, and of its host", count(gate.MaxClientBytes) + " bytes"},
			{"references in one acquire or release", count(gate.MaxWants)},
			{"references in `through` and `also_through` together", count(gate.MaxThrough)},
			{"length of `also_through`, with one more byte for each reference", count(gate.MaxThroughBytes) + " bytes"},
			{"`limit`", "1 to " + count(gate.MaxLimit)},
			{"`any`", "1 to the number of references in the request, or with `where` to " + count(gate.MaxWants)},
			{"labels of a resource, and conditions in `where`", count(gate.MaxLabels)},
			{"length of a label's key", count(gate.MaxKeyBytes) + " of `a-z0-9_-.`, the first a letter"},
			{"length of a label's value", count(gate.MaxValueBytes) + " bytes"},
			{"`ttl`", span(gate.MinTTL) + " to " + span(gate.MaxTTL)},
			{"`wait`", span(gate.MaxLongWait)},
			{"`min_hold`", span(gate.MaxWindow)},
			{"`hold_for`, `keep_on_failure`, a freeze's `for`", fmt.Sprintf("1 s to %d days", gate.MaxHoldFor/(24*time.Hour))},
			{"`lock_delay`", span(gate.MaxLockDelay)},
			{"`poll`", span(api.MaxPoll)},
			{"numbers in `done`", count(gate.MaxDone)},
			{"sessions in one keepalive", count(api.MaxKeepalives)},
			{"entries of one page of a list", count(api.MaxListed) + "; the default is " + count(api.DefaultListed)},
			{"`seconds` of a CPU profile", span(api.MaxProfileTime) + "; the default is " + span(api.DefaultProfileTime)},
			{"body", count(api.MaxBodyBytes>>10) + " KiB"},
		}),
		"\nA failure of more than " + count(gate.MaxFailureBytes) + " bytes is accepted, and cut to that length.\n",
		"\n## The lock table\n\nBeyond these limits, the answer is `429 overloaded`, and nothing changes.\n",
		Table([][]string{
			{"what", "in the cluster", "for one user, or without users for one address"},
			shared("holds", gate.MaxHolds),
			shared("sessions", gate.MaxSessions),
			shared("waiting requests", gate.MaxRequests),
			shared("waiting requests for one name", gate.MaxQueue),
		}),
		"\nA cluster stores " + count(gate.MaxResources) + " resources. Beyond that, the answer is `409 too_many_resources`.\n",
		limitsOfFreezes(),
		"\n## The search for a place in the queue\n\nA run that holds names and waits for more may have to go ahead " +
			"of others ([rule 5](../RULES.md#rule-5-order)). Beyond these limits, the answer is `429 overloaded`, too. " +
			"A lab of 64 devices and 1 000 waiting requests stays within them.\n",
		Table([][]string{
			{"what", "limit"},
			{"holds, and names of requests that must move, for one acquire", "about " + count(gate.MaxSearch)},
			{"runs that wait for each other in a chain", "about " + count(2000)}, // a test in gate checks it
		}),
		"\n## One session or stream\n\nBeyond these limits, the answer is `429 overloaded`, too.\n",
		Table([][]string{
			{"what", "limit"},
			{"answers of a session that its client has not acknowledged", count(gate.MaxAnswers)},
			{"commands of a session that wait, together with those answers", count(gate.MaxReplies)},
			{"unanswered requests of a stream", count(api.MaxStreamInFlight)},
			{"requests of a stream that wait for a lock", count(api.MaxStreamWaiting)},
		}),
		"\n## What the cluster remembers\n\nIt forgets the oldest first.\n",
		rememberedTable(),
	}
	Check(t, "limits.md", strings.Join(sections, ""))
}

func rememberedTable() string {
	return Table([][]string{
		{"what", "how many"},
		{"MiB of [long history](../lockctl/history.md#how-far-back-it-goes)", count(gate.MaxSpanBytes >> 20)},
		{"MiB of that for one tree", count(gate.MaxSpanBytesOfTree >> 20)},
		{"ended holds of one name, apart from the long history", count(gate.MaxHistory)},
		{"names whose last hold was released", count(gate.MaxHistories)},
		{"names whose last hold expired or was broken", count(gate.MaxHistories)},
		{"breaks", count(gate.MaxBreaks)},
		{"expired holds", count(gate.MaxExpiries)},
		{"removed requests whose callers have not been told", count(gate.MaxRemovals)},
	})
}
