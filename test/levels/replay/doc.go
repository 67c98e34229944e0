// Command replay prints the report of a levels.Replica. Its argument names the log, and stdin has the entries as
// one [][]byte in gob.
package main
