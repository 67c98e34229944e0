// Package logwriter writes log lines without ever blocking the caller.
//
// A full pipe behind standard error would otherwise block the node at its next log line. A Writer keeps
// the order of the lines. It drops lines when too many are waiting, and later reports how many.
package logwriter
