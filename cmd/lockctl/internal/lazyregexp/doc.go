// Package lazyregexp compiles a regular expression at its first use. Each job starts lockctl twice, and compiling
// all expressions at each start took 6 % of the CPU time of "lockctl run a -- true".
package lazyregexp
