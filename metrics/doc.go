// Package metrics measures a node for Prometheus, and keeps the last hour for the web page.
//
// No label comes from a client, so the number of series has a limit. Each help text says what the
// metric means and, in a last sentence that begins with "Worry", when to act. docs/METRICS.md is made
// from these texts. The HTTP API counts its own requests.
//
// Start reading at Recorder, which counts what happens. gauges.go reads the present state.
package metrics
