// Package clients runs the same scenarios against the clients for Go, Python, TypeScript and Java,
// with real clusters, and prints one table. "make clients" installs the tools and runs it.
//
// Each language has a driver in testdata. Its argument is a job in JSON. It takes the lock, prints
// "held TOKEN SLOT PREVIOUS", and works until it reads a line: "release", "throw" or "check". The driver
// prints "lost" as soon as the client reports that, and "released", "thrown", "cancelled" (after
// SIGINT), "refused CODE" or "failed" at the end. With workers, each of them takes the lock in a
// loop, and prints "in TOKEN" and "out TOKEN" while it holds it.
//
// With Console, the driver reads steps instead, which combine several clients and locks: see step.
//
// Start reading at scenarios.
//
// # The comparison
//
// "make compare-clients" runs the drivers of two builds through the same faults, and prints what got worse.
// Start reading at cells, and then at round.measure.
//
// # The crowd test
//
// TestCrowdSurvivesFaults runs many callers on one client, while it injects faults. "make clients" runs
// each fault once, and "make clients LENGTH=long" ten times. The flag -seed decides the calls and the order of the
// faults, but not the scheduling, so a failure may need several runs to recur.
//
// The programs in testdata/crowd only make calls and report them. Each line of their input starts a
// caller, and lists its calls, separated by semicolons. A call is "ID REF WAIT CANCEL HOLD", with times
// in milliseconds: see crowdCall. The program prints "EVENT ID MS DETAIL", where MS counts from the
// start of the call. The events are "held" with the fencing token, "releasing" and "released", or else
// "cancelled", "unavailable", "failed" or the code of a refusal. After the line "measure", it collects
// garbage and prints "usage HEAP_BYTES TASKS". Tasks are goroutines or tasks of asyncio.
package clients
