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
package clients
