// Package coalesce lets periodic work fall on the same instants, so that an idle process wakes up
// once for all of it. Linux does the same with round_jiffies.
package coalesce
